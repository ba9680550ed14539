"""What a limit may leave out, and the warning for a field without effect."""

import itertools
import json
import signal
from pathlib import Path

import pytest
from lib.decisions import decided, peek
from lib.nodes import Node, cluster, until


def declare(node: Node, name: str, fields: str) -> str:
    code, out, errors = node.run("limit", "apply", "-", stdin=f"limits: [{{name: {name}, {fields}}}]")
    assert code == 0, errors
    return str(out + errors)


@pytest.mark.parametrize(("fields", "burst"), [
    ("rate: 100/m", 100), ("rate: 120/2m", 120), ("rate: 0.5/s", 1), ("rate: 0", 1), ("burst: 7, rate: 100/m", 7),
    ("rate: 100/m, burst: 7", 7), ("rate: 9/s, in_flight: 2", 9), ("rate: 9/s, adapt: {per: Node}", 9)])
def test_the_burst_is_the_number_in_the_rate(shared_nodes: list[Node], fields: str, burst: int) -> None:
    name = "default-" + "".join(filter(str.isalnum, fields))
    declare(shared_nodes[0], name, fields)
    assert shared_nodes[0].get(f"/v1/limits/{name}")["burst"] == burst


def test_so_is_that_of_a_plan_a_key_a_pattern_and_an_override(shared_nodes: list[Node]) -> None:
    node = shared_nodes[0]
    declare(node, "default-terms", "per: key, rate: 1/h, plans: {gold: {rate: 2/h}}, keys: {a: gold, b: {rate: 3/h}},"
            " match: [{prefix: c, rate: 4/h}]")
    node.cli("override", "set", "default-terms", "--key", "d", "--rate", "5/h", "--reason", "test")
    assert [json.loads(node.cli("explain", "default-terms", "--key", key, "--json"))["terms"]["burst"] for key in "abcd"] == [2, 3, 4, 5]


def kind_of(node: Node, name: str, key: str = "ann") -> str:
    return str(node.get(f"/v1/explain/{name}?key={key}")["kind"])


@pytest.mark.parametrize(("fields", "kind"), [
    ("rate: 1/10s", "slow"), ("rate: 59/m, burst: 5", "slow"), ("rate: 60/m, burst: 5", "in-memory"),
    ("rate: 1/10s, keep_in_memory: true", "in-memory"), ("rate: 1/11s, keep_in_memory: true", "slow"),
    ("rate: 9/s, keys: {ann: {rate: 1/2s}}", "slow"), ("rate: 9/s, match: [{prefix: a, rate: 1/2s}]", "slow"),
    ("rate: 9/s, plans: {free: {rate: 1/2s}}, keys: {ann: free}", "slow"), ("rate: 1/2s, keys: {ann: {rate: 9/s}}", "in-memory")])
def test_a_limit_is_in_memory_only_from_one_a_second(shared_nodes: list[Node], fields: str, kind: str) -> None:
    name = "kind-" + "".join(filter(str.isalnum, fields))
    declare(shared_nodes[0], name, f"per: key, {fields}")
    assert kind_of(shared_nodes[0], name) == kind


@pytest.mark.parametrize(("fields", "mode", "kind"), [
    ("", "strict", "strict"), (", mode: strict", "strict", "strict"), (", mode: shared", "shared", "slow")])
def test_a_quota_is_strict_unless_it_says_shared(shared_nodes: list[Node], fields: str, mode: str, kind: str) -> None:
    node, name = shared_nodes[0], "quota-of" + "".join(filter(str.isalnum, fields))
    assert "warning" not in declare(node, name, f"per: key, window: month, burst: 1000{fields}")
    assert (node.get(f"/v1/limits/{name}")["mode"], kind_of(node, name)) == (mode, kind)

    printed = node.cli("limit", "get", name)
    assert f"mode: {mode}" in printed
    for text in (printed, json.dumps({"limits": [node.get(f"/v1/limits/{name}")]})):
        assert node.cli("limit", "apply", "-", "--diff", stdin=text) == "nothing to change\n"


@pytest.mark.parametrize("fields", ["regional: true", "in_flight: 2", "keep_keys: false, match: [{prefix: a, burst: 5}]"])
def test_a_quota_that_cannot_be_strict_stays_shared_with_a_warning(shared_nodes: list[Node], fields: str) -> None:
    node, name = shared_nodes[0], "inexact-" + "".join(filter(str.isalnum, fields))
    code, _, warned = node.run("limit", "apply", "-", stdin=f"limits: [{{name: {name}, per: key, window: month, burst: 1000, {fields}}}]")
    assert code == 0 and f"{name}: this quota cannot be strict" in warned, warned
    assert node.get(f"/v1/limits/{name}")["mode"] == "shared"
    assert node.cli("limit", "apply", "-", "--diff", stdin=node.cli("limit", "get", name)) == "nothing to change\n"


def test_a_crash_takes_no_quota_and_leaves_the_bill_exact() -> None:
    quota, rounds, keys = 100_000, 8, [f"customer-{number}" for number in range(24)]

    def serve_each() -> None:
        for key in keys:
            assert decided(survivor, {"limit": "calls", "key": key, "id": next(ids)})[0] == 200

    ids = map(str, itertools.count())
    with cluster(3, "--shards", "3", limits=f"limits: [{{name: calls, per: key, window: month, burst: {quota}}}]") as nodes:
        survivor = nodes[0]
        for _ in range(rounds):
            serve_each()
        leaders = [shard["leader"] for shard in survivor.get("/v1/shards")["shards"]]
        survivor, _, victim = sorted(nodes, key=lambda node: leaders.count(node.name))
        serve_each()
        victim.end(signal.SIGKILL)
        serve_each()

        assert {peek(survivor, "calls", f"unused-{number}")[1] for number in range(48)} == {quota}
        bill = json.loads(until(lambda: (done := survivor.run("usage", "calls", "--json"))[0] == 0 and done[1], "all shards answer"))
        assert bill["exact"], bill
        assert {one["key"]: (one["used"], one["remaining"]) for one in bill["keys"]} == dict.fromkeys(keys, (rounds + 2, quota - rounds - 2))


OLD_LIMITS = """limits:
  - {name: comments, per: key, rate: 1/10s}
  - {name: planned, per: key, rate: 9/s, plans: {free: {rate: 1/5s}}, keys: {ann: free}}
  - {name: by-hand, per: key, rate: 9/s}
  - {name: unaffected, per: key, rate: 100/m}
"""


def test_a_stored_limit_keeps_its_kind_until_it_is_applied_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def changed(text: str) -> dict:
        return {one["name"]: one["fields"] for one in json.loads(node.run("limit", "apply", "-", "--diff", "--json", stdin=text)[1])["changed"]}

    def kinds() -> set[str]:
        return {kind_of(node, name) for name in affected}

    def back_up_and_restore() -> None:
        node.cli("backup", str(tmp_path / "backup"))
        node.cli("restore", str(tmp_path / "backup"), "--replace", "--yes")

    affected = ("comments", "planned", "by-hand")
    monkeypatch.setenv("BRIGADE_TEST_VERSION", "14")
    with cluster(1, limits=OLD_LIMITS) as (node,):
        node.cli("override", "set", "by-hand", "--key", "ann", "--rate", "1/5s", "--reason", "test")
        assert (kinds(), changed(OLD_LIMITS)) == ({"in-memory"}, {})
        declare(node, "early", "per: key, rate: 1/10s, keep_in_memory: true")  # it needs no newer version

        node.end()
        monkeypatch.delenv("BRIGADE_TEST_VERSION")
        node.start()
        node.await_ready()
        until(lambda: changed(OLD_LIMITS), "the cluster's version rises")
        back_up_and_restore()
        assert kinds() == {"in-memory"}
        unset = {"overdraft": {"from": "free", "to": None}, "fairness": {"from": "proportional", "to": None}}
        assert changed(OLD_LIMITS) == {"unaffected": unset} | {name: {"keep_in_memory": {"from": "true", "to": None}, **unset} for name in affected}
        assert changed(node.cli("limit", "get")) == {}

        node.cli("limit", "apply", "-", stdin=OLD_LIMITS)
        assert (kinds(), changed(OLD_LIMITS), kind_of(node, "early")) == ({"slow"}, {}, "in-memory")
        assert "keep_in_memory" in node.cli("events")
        back_up_and_restore()
        assert (kinds(), changed(OLD_LIMITS)) == ({"slow"}, {})
        assert [decided(node, {"limit": "comments", "key": "bob"})[0] for _ in range(2)] == [200, 429]


def test_a_stored_limit_stays_proportional_until_it_is_applied_again(monkeypatch: pytest.MonkeyPatch) -> None:
    def policies() -> list[str]:
        return [node.get(f"/v1/buckets/{name}")["fairness"]["policy"] for name in ("stated", "unset")]

    limits = "limits: [{name: stated, rate: 100/s, fairness: proportional}, {name: unset, rate: 100/s}]"
    monkeypatch.setenv("BRIGADE_TEST_VERSION", "14")
    with cluster(1, limits=limits) as (node,):
        node.end()
        monkeypatch.delenv("BRIGADE_TEST_VERSION")
        node.start()
        node.await_ready()
        until(lambda: policies() == ["proportional", "proportional"], "the cluster's version rises")
        node.cli("limit", "apply", "-", stdin=limits)
        assert policies() == ["proportional", "default"]
        assert node.cli("events").count("fairness proportional") == 1


@pytest.mark.parametrize(("fields", "warns"), [
    ("queue: {max_waiting: 3}", True), ("per: key, queue: {max_wait: 1s, max_waiting: 3}", False),
    ("queue: {max_wait: 1s, max_waiting: 3}", False), ("per: key, queue: {max_wait: 1s}", False),
    ("per: key, in_flight: 2, queue: {max_wait: 1s, max_waiting: 3}", False)])
def test_max_waiting_without_effect_gets_a_warning(shared_nodes: list[Node], fields: str, warns: bool) -> None:
    name = "default-" + "".join(filter(str.isalnum, fields))
    assert ("`queue.max_waiting` has no effect" in declare(shared_nodes[0], name, f"rate: 5/s, {fields}")) == warns
