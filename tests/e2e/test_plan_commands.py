"""`plan set`, `plan clear` and `explain --key` reach every limit of a customer."""

import json
import pathlib
import signal
import subprocess
from typing import Any

import pytest
from lib.nodes import BRIGADE, cluster, until

LIMITS = """limits:
  - {name: calls, per: key, window: month, burst: 100, plans: {gold: {burst: 5000}, free: {burst: 10}}}
  - {name: eu/rate, per: key, rate: 1/m, burst: 5, plans: {gold: {rate: 9/m, burst: 50}}}
  - {name: plain, per: key, rate: 1/m, burst: 7}
  - {name: whole, rate: 1/m, burst: 7}
"""
KEY = "a&layer=block %41/é"


def bursts(node: Any, key: str = KEY, *more: str) -> dict[str, float]:
    return {one["limit"]: one["terms"]["burst"] for one in json.loads(node.cli("explain", "--key", key, "--json", *more))["limits"]}


def test_one_command_changes_all_limits_and_says_what_it_leaves() -> None:
    with cluster(3, limits=LIMITS) as (first, second, _):
        first.cli("acquire", "calls", "--key", KEY, "--cost", "70")
        for _ in range(2):
            assert "has the plan gold in calls, eu/rate\n" in first.cli("plan", "set", KEY, "gold")
        assert bursts(second) == {"calls": 5000, "eu/rate": 50, "plain": 7}
        assert "4930" in second.cli("explain", "--key", KEY).replace(",", "")
        assert "plan gold" in first.cli("events")

        first.cli("override", "set", "calls", "--key", KEY, "--block", "--reason", "unpaid")
        code, said, warned = first.run("plan", "set", KEY, "free")
        assert code == 0 and said.endswith("has the plan free in calls\n")
        assert "calls: the key keeps its layer `block`" in warned
        assert "eu/rate: the key keeps the plan gold" in warned

        assert "cleared in calls, eu/rate" in second.cli("plan", "clear", KEY)
        assert "had no plan to clear" in second.cli("plan", "clear", KEY)
        assert bursts(first) == {"calls": None, "eu/rate": 5, "plain": 7}

        code, _, warned = first.run("plan", "set", KEY, "nosuch")
        assert code == 1 and "no limit has a plan named nosuch" in warned
        assert first.run("plan", "set", "", "gold")[0] == first.run("explain")[0] == 2


def test_a_command_that_a_crash_cuts_short_can_be_repeated() -> None:
    names = [f"l{number:03}" for number in range(210)]
    limits = "limits:\n" + "".join(f"  - {{name: {name}, per: key, window: day, burst: 1, plans: {{gold: {{burst: 9}}}}}}\n" for name in names)
    with cluster(3, limits=limits) as (first, second, _):
        with subprocess.Popen([BRIGADE, "plan", "set", "acme", "gold", "--node", first.http], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            until(lambda: "acme" in second.cli("override", "list"), "the first limit is changed")
            first.end(signal.SIGKILL)
        until(lambda: second.run("plan", "set", "acme", "gold")[0] == 0, "the command succeeds again")
        assert sorted(one["limit"] for one in json.loads(second.cli("override", "list", "--json"))["overrides"]) == names
        code, said, warned = second.run("explain", "--key", "acme", "--json")
        assert code == 0 and len(json.loads(said)["limits"]) == 200 and "10 more limits are not shown" in warned


def test_a_user_reaches_only_its_limits_and_keys(tmp_path: pathlib.Path) -> None:
    users, token = tmp_path / "users.yaml", tmp_path / "token"
    users.write_text("anonymous: [operate]\nusers:\n")
    token.write_text(subprocess.run([BRIGADE, "user", "new", "eu", users, "--may", "operate", "--limits", "eu/*", "--keys", "eu:*"],
                                    capture_output=True, text=True, check=True).stdout)
    token.chmod(0o600)
    own = ("--token-file", str(token))
    with cluster(1, "--users", str(users), limits=LIMITS) as (node,):
        assert node.cli("plan", "set", "eu:1", "gold", *own).endswith(" in eu/rate\n")
        assert bursts(node, "eu:1") == {"calls": 100, "eu/rate": 50, "plain": 7}
        assert bursts(node, "eu:1", *own) == {"eu/rate": 50}
        assert "no limit has a plan named free" in node.run("plan", "set", "eu:1", "free", *own)[2]
        for words in (("plan", "set", "us:1", "gold"), ("plan", "clear", "us:1"), ("explain", "--key", "us:1")):
            assert node.run(*words, *own)[0] == 2
        assert [one["author"] for one in json.loads(node.cli("override", "list", "--json"))["overrides"]] == ["eu"]


def test_a_time_beyond_the_nodes_bound_is_refused_as_it_was_written() -> None:
    with cluster(1, limits=LIMITS) as (node,):
        for words in (["block", "acme", "--reason", "unpaid"], ["plan", "set", "acme", "gold"],
                      ["override", "set", "calls", "--key", "hooli", "--burst", "5", "--reason", "trial"]):
            node.cli(*words, "--for", "366d")
            code, _, warned = node.run(*words, "--for", "367d")
            assert code == 2 and "--for: expected at most 366d, got 367d" in warned
        assert "--wait: expected at most 1h" in node.run("acquire", "whole", "--wait", "61m")[2]


def cpu_for_a_customer(terms: str, count: int, times: int) -> int:
    """In ticks: what a node with so many limits spends on these commands."""
    limits = "limits:\n" + "".join(f"  - {{name: l{i}, per: key, {terms}}}\n" for i in range(count))
    with cluster(1, limits=limits) as (node,):
        def ticks() -> int:
            return sum(map(int, pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().split()[13:15]))

        before = ticks()
        for words in (["plan", "set", "acme", "gold"], ["block", "acme", "--reason", "unpaid"], ["unblock", "acme"], ["plan", "clear", "acme"]) * times:
            assert len(json.loads(node.cli(*words, "--json", "--timeout", "100s"))["limits"]) == count
        return ticks() - before


@pytest.mark.parametrize("terms", ["window: month, burst: 1, plans: {gold: {burst: 9}}", "in_flight: 4, adapt: {min: 2}, plans: {gold: {in_flight: 9}}"])
def test_the_work_for_a_customer_grows_only_as_the_limits_do(terms: str) -> None:
    assert cpu_for_a_customer(terms, 2000, 1) < 2.5 * cpu_for_a_customer(terms, 100, 20)
