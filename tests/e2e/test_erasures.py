"""No change erases a limit's bills or plans unless its request says so, by whatever way it comes."""

import json
import pathlib
import signal
import urllib.error
import urllib.request

import pytest
from lib.decisions import decided
from lib.nodes import HOST, PATIENCE, cluster, until

CALLS = "{name: calls, per: key, window: month, burst: 100, mode: strict, plans: {pro: {burst: 10000}}}"
PACE = "{name: pace, per: key, rate: 1/h, burst: 5, plans: {pro: {rate: 9/h, burst: 50}}}"
SITE = "{name: site, rate: 5/s}"
ERASING_EDITS = {
    "per": "{name: calls, window: month, burst: 100}",
    "rate": "{name: calls, per: key, rate: 100/d, plans: {pro: {rate: 10000/d}}}",
    "sliding": "{name: calls, per: key, window: sliding, rate: 100/d, plans: {pro: {rate: 10000/d}}}",
    "window": CALLS.replace("month", "week"),
    "starts_on": CALLS.replace("month", "month, starts_on: 15"),
    "time_zone": CALLS.replace("month", "month, time_zone: Asia/Tokyo"),
    "per of plans": "{name: pace, rate: 1/h, burst: 5}",
}


def file_of(*limits):
    return f"limits: [{', '.join(limits)}]"


def status_of(node, method, path, body=None):
    request = urllib.request.Request(f"http://{node.http}/v1/{path}", body.encode() if isinstance(body, str) else body, method=method)
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE) as reply:
            return reply.status
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.code


def bill_acme(node):
    node.cli("plan", "set", "acme", "pro")
    assert decided(node, {"limit": "calls", "key": "acme", "cost": 700})[0] == 200


def state(node):
    """The limits, the plans and the bill."""
    use = until(lambda: node.get("/v1/explain/calls?key=acme").get("use"), "the use is told")
    return node.cli("limit", "get"), node.cli("plan", "list"), use["used"]


@pytest.fixture(scope="module")
def shop():
    with cluster(1, "--shards", "2", limits=file_of(CALLS, PACE, SITE)) as (node,):
        bill_acme(node)
        yield node


@pytest.mark.parametrize("edit", ERASING_EDITS)
def test_an_edit_is_refused_whole(shop, edit):
    before, file = state(shop), file_of("{name: added, rate: 1/s}", ERASING_EDITS[edit])
    for more in ((), ("--json",)):
        code, said, warned = shop.run("limit", "apply", "-", *more, stdin=file)
        assert code == 1 and " erase" in warned and "--yes" in warned
        assert not more or json.loads(said)["error"]["code"] == "conflict"
    assert " erase" in shop.run("limit", "apply", "-", "--diff", stdin=file)[1]
    assert status_of(shop, "PUT", "limits", file) == 409
    assert state(shop) == before


def test_a_script_deletes_prunes_and_replaces_nothing(shop, tmp_path):
    backup = tmp_path / "backup"
    shop.cli("backup", backup)
    assert decided(shop, {"limit": "calls", "key": "acme"})[0] == 200
    before = state(shop)
    for words in (("limit", "delete", "calls"), ("limit", "apply", "-", "--prune"), ("restore", backup, "--replace")):
        for more in ((), ("--json",)):
            code, _, warned = shop.run(*words, *more, stdin=file_of(SITE))
            assert code == 1 and "calls erases the plan of 1 key and the use of 1 key" in warned, words
    with urllib.request.urlopen(f"http://{shop.http}/v1/backup", timeout=PATIENCE) as reply:
        page = reply.read()
    for method, path, body in (("DELETE", "limits/calls", None), ("DELETE", "limits/pace", None), ("PUT", "limits?prune=true", file_of(SITE)),
                               ("PUT", "limits/calls", '{"rate":"1/s"}'), ("POST", "restore?step=begin&replace=true", page)):
        assert status_of(shop, method, path, body) == 409, path
    assert status_of(shop, "DELETE", "limits/calls?erase=perhaps") == 400
    assert state(shop) == before


def test_changes_that_erase_nothing_need_no_yes_and_the_others_work_with_it():
    with cluster(1, "--shards", "2", limits=file_of(CALLS, PACE, SITE)) as (node,):
        bill_acme(node)
        node.cli("limit", "apply", "-", "--prune", stdin=file_of(CALLS.replace("100,", "200,"), PACE.replace("rate: 1/h", "window: day")))
        assert state(node)[2] == 700
        node.cli("limit", "apply", "-", "--yes", "--json", stdin=file_of(ERASING_EDITS["window"]))
        assert node.get("/v1/limits/calls")["window"] == "week"
        assert status_of(node, "DELETE", "limits/pace?erase=true") == 200
        node.cli("limit", "apply", "-", stdin=file_of(ERASING_EDITS["window"].replace("strict", "strict, protect: true")))
        assert status_of(node, "PUT", "limits?erase=true", file_of(CALLS)) == 409
        node.cli("limit", "apply", "-", stdin=file_of(ERASING_EDITS["window"]))
        node.cli("limit", "delete", "calls", "--yes")
        assert node.get("/v1/limits")["limits"] == []


def test_a_node_that_has_just_started_guards_the_limits_that_it_does_not_know_yet():
    with cluster(3, "--shards", "2", "--replicas", "3", limits=file_of(SITE)) as nodes:
        nodes[2].end(signal.SIGKILL)
        until(lambda: nodes[0].run("limit", "apply", "-", stdin=file_of(CALLS))[0] == 0, "the others have the quota")
        bill_acme(nodes[0])
        before = state(nodes[0])
        nodes[2].start()

        def answer():
            try:
                status = status_of(nodes[2], "PUT", "limits/calls", '{"rate":"1/s"}')
            except OSError:
                return None
            return status != 503 and status
        assert until(answer, "the node answers") == 409
        assert state(nodes[0]) == before


def test_an_edited_limits_file_costs_only_the_limit_that_would_lose_its_bills(tmp_path: pathlib.Path):
    file = tmp_path / "limits.yaml"
    file.write_text(file_of(CALLS, SITE))
    with cluster(1, "--shards", "2", "--limits", file) as (node,):
        until(lambda: "--limits: declared" in node.said(), "the limits are declared")
        bill_acme(node)
        file.write_text(file_of(ERASING_EDITS["per"], SITE.replace("5/s", "7/s")))
        for _ in range(2):
            assert node.end() == 0
            node.start()
            node.await_ready()
            until(lambda: "To complete the change, run `brigade limit apply FILE --yes`" in node.cli("status"), "status names the command")
            assert node.get("/v1/limits/site")["rate"] == "7/s" and state(node)[2] == 700
        node.cli("limit", "apply", file, "--yes")
        assert "skipped_changes" not in node.get("/v1/status")


def test_so_does_a_file_that_drops_a_plan_which_a_customer_has(tmp_path: pathlib.Path):
    file = tmp_path / "limits.yaml"
    file.write_text(file_of(CALLS, SITE))
    with cluster(1, "--shards", "2", "--limits", file) as (node,):
        until(lambda: "--limits: declared" in node.said(), "the limits are declared")
        bill_acme(node)
        assert node.end() == 0
        file.write_text(file_of(CALLS.replace("pro:", "max:"), SITE.replace("5/s", "7/s")))
        node.start()
        node.await_ready()
        (skipped,) = until(lambda: node.get("/v1/status").get("skipped_changes"), "the change is skipped")
        assert "would lose the plan pro" in skipped["reason"] and "nothing was changed" not in skipped["reason"]
        assert node.get("/v1/limits/site")["rate"] == "7/s"


def test_an_edited_envoy_rule_keeps_its_bills_and_the_other_rules_apply(tmp_path: pathlib.Path):
    def write_rules(unit, others):
        (tmp_path / ".next").write_text(f"""domain: d
descriptors:
  - {{key: user, rate_limit: {{unit: {unit}, requests_per_unit: 1000}}}}
  - {{key: team, rate_limit: {{unit: day, requests_per_unit: {others}}}}}
""")
        (tmp_path / ".next").rename(tmp_path / "d.yaml")
        until(lambda: f"burst: {others}" in node.run("limit", "get", "envoy/d/team")[1], "the rules are applied")

    with cluster(1, "--shards", "2", "--envoy", f"{HOST}:0", "--envoy-config", tmp_path) as (node,):
        write_rules("month", 5)
        assert decided(node, {"limit": "envoy/d/user", "key": "acme", "cost": 700})[0] == 200
        write_rules("hour", 6)
        until(lambda: "`brigade limit delete envoy/d/user --yes`" in node.cli("status"), "status names the command")
        write_rules("month", 7)
        assert "skipped_changes" not in node.get("/v1/status")
        assert node.get("/v1/explain/envoy%2Fd%2Fuser?key=acme")["use"]["used"] == 700
