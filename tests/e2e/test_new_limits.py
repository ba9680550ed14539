"""A limit that is added knows the plans and blocks that customers have in the others."""

import signal
import subprocess

from lib.nodes import BRIGADE, cluster, until

CALLS = "{name: calls, per: key, window: month, burst: 100, plans: {gold: {burst: 5000}, free: {burst: 10}}}"
PACE = "{name: pace, per: key, rate: 1/m, burst: 5, plans: {gold: {rate: 9/m, burst: 50}, free: {rate: 1/m, burst: 1}}}"
EXPORTS = "{name: exports, per: key, window: month, burst: 2, plans: {gold: {burst: 500}, free: {burst: 1}}}"
LOGIN = "{name: login, per: key, rate: 5/h}"


def file_of(*limits):
    return f"limits: [{', '.join(limits)}]"


def apply(node, *limits):
    """Returns the warnings."""
    code, _, warned = node.run("limit", "apply", "-", stdin=file_of(*limits))
    assert code == 0, warned
    return warned


def customers(node, limit):
    return {one.pop("key"): {name: value for name, value in one.items() if name != "limit"} for one in node.get(f"/v1/plans?limit={limit}")["plans"]}


def override(node, limit, key, *words):
    node.cli("override", "set", limit, "--key", key, *words, "--reason", "why")


def test_plans_come_with_their_days_ends_trials_and_blocks():
    with cluster(3, "--shards", "4", limits=file_of(CALLS, PACE)) as (node, other, _):
        node.cli("plan", "import", "-", stdin="key,plan\n" + "".join(f"{key},gold\n" for key in ("leaves", "down", "unpaid", *range(5000))))
        node.cli("plan", "set", "acme", "gold", "--starts-on", "17", "--time-zone", "Europe/Berlin")
        node.cli("plan", "clear", "leaves", "--at-period-end")
        node.cli("plan", "set", "down", "free", "--at-period-end")
        node.cli("plan", "set", "tries", "gold", "--for", "14d")
        node.cli("block", "unpaid", "--reason", "no card", "--for", "1d")
        assert apply(other, EXPORTS, LOGIN) == ""
        assert customers(node, "exports") == customers(node, "calls") and len(customers(node, "calls")) == 5005
        assert customers(node, "login") == {"unpaid": {"blocked": True}}
        blocks = [node.get(f"/v1/overrides/{limit}?key=unpaid") for limit in ("calls", "login")]
        assert len({(one["reason"], one["expires_ms"]) for one in blocks}) == 1


def test_what_holds_in_one_limit_does_not_spread():
    with cluster(1, limits=file_of(CALLS, PACE)) as (node,):
        override(node, "calls", "noisy", "--block")
        node.cli("plan", "set", "tries", "gold", "--for", "14d")
        node.cli("override", "clear", "pace", "--key", "tries", "--layer", "timed")
        apply(node, CALLS, PACE, LOGIN)
        assert customers(node, "pace") == customers(node, "login") == {}


def test_a_key_whose_plans_differ_gets_a_warning_and_no_guess():
    with cluster(1, limits=file_of(CALLS, PACE.replace("5,", "5, keys: {listed: gold},"))) as (node,):
        node.cli("plan", "set", "mixed", "gold")
        override(node, "pace", "mixed", "--plan", "free")
        assert "exports: the key listed and 1 more get no plan here" in apply(node, EXPORTS)
        assert customers(node, "exports") == {} and apply(node, EXPORTS) == ""


def test_a_repeat_completes_the_plans_and_a_limit_that_gains_a_plan_gets_its_customers():
    with cluster(1, limits=file_of(CALLS, PACE, LOGIN)) as (node,):
        node.cli("plan", "set", "acme", "gold")
        node.cli("override", "clear", "pace", "--key", "acme", "--layer", "plan")
        apply(node, CALLS, PACE, LOGIN.replace("5/h", "5/h, plans: {gold: {rate: 50/h}}"))
        assert customers(node, "pace") == customers(node, "login") == {"acme": {"plan": "gold"}}


def test_the_node_completes_a_copy_that_a_lost_quorum_has_interrupted():
    with cluster(3, "--shards", "4", limits=file_of(CALLS)) as nodes:
        nodes[0].cli("plan", "import", "-", stdin="key,plan\n" + "".join(f"{key},gold\n" for key in range(20_000)))
        nodes[0].cli("block", "unpaid", "--reason", "no card")
        with subprocess.Popen([BRIGADE, "limit", "apply", "-", "--node", nodes[0].http, "--timeout", "2m"], stdin=subprocess.PIPE, text=True) as command:
            command.stdin.write(file_of(EXPORTS))
            command.stdin.close()
            until(lambda: nodes[0].run("limit", "get", "exports")[0] == 0, "the limit is declared")
            for node in nodes[1:]:
                node.process.send_signal(signal.SIGSTOP)
        for node in nodes[1:]:
            node.process.send_signal(signal.SIGCONT)

        def listed(limit):
            return nodes[0].run("health", "--cluster")[0] == 0 and customers(nodes[0], limit)
        wanted = until(lambda: listed("calls"), "the cluster is back")
        until(lambda: listed("exports") == wanted, "the copy is complete")


def test_a_user_copies_nothing_from_a_limit_that_it_may_not_see(tmp_path):
    users = tmp_path / "users.yaml"
    users.write_text("anonymous: [operate]\nusers:\n")
    token = tmp_path / "token"
    token.write_text(subprocess.run([BRIGADE, "user", "new", "team", users, "--may", "operate", "--limits", "exports"],
                                    capture_output=True, text=True, check=True).stdout)
    with cluster(1, "--users", users, limits=file_of(CALLS)) as (node,):
        node.cli("plan", "set", "acme", "gold")
        node.cli("block", "unpaid", "--reason", "no card")
        assert node.run("limit", "apply", "-", "--token-file", token, stdin=file_of(EXPORTS))[::2] == (0, "")
        assert customers(node, "exports") == {}


def test_a_limit_from_the_file_of_a_starting_node_gets_them_too(tmp_path):
    file = tmp_path / "limits.yaml"
    file.write_text(file_of(CALLS))
    with cluster(1, "--limits", file) as (node,):
        until(lambda: node.run("plan", "set", "acme", "gold")[0] == 0 and "--limits: declared" in node.said(), "the limit is declared")
        assert node.end() == 0
        file.write_text(file_of(CALLS, PACE))
        node.start()
        node.await_ready()
        until(lambda: customers(node, "pace") == {"acme": {"plan": "gold"}}, "the new limit has the customer")
