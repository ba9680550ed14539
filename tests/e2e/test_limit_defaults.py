"""What a limit may leave out, and the warning for a field without effect."""

import json
from pathlib import Path

import pytest
from lib.decisions import decided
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
        assert changed(OLD_LIMITS) == {name: {"keep_in_memory": {"from": "true", "to": None}} for name in affected}
        assert changed(node.cli("limit", "get")) == {}

        node.cli("limit", "apply", "-", stdin=OLD_LIMITS)
        assert (kinds(), changed(OLD_LIMITS), kind_of(node, "early")) == ({"slow"}, {}, "in-memory")
        assert "keep_in_memory" in node.cli("events")
        back_up_and_restore()
        assert (kinds(), changed(OLD_LIMITS)) == ({"slow"}, {})
        assert [decided(node, {"limit": "comments", "key": "bob"})[0] for _ in range(2)] == [200, 429]


@pytest.mark.parametrize(("fields", "warns"), [
    ("queue: {max_waiting: 3}", True), ("per: key, queue: {max_wait: 1s, max_waiting: 3}", False),
    ("queue: {max_wait: 1s, max_waiting: 3}", False), ("per: key, queue: {max_wait: 1s}", False),
    ("per: key, in_flight: 2, queue: {max_wait: 1s, max_waiting: 3}", False)])
def test_max_waiting_without_effect_gets_a_warning(shared_nodes: list[Node], fields: str, warns: bool) -> None:
    name = "default-" + "".join(filter(str.isalnum, fields))
    assert ("`queue.max_waiting` has no effect" in declare(shared_nodes[0], name, f"rate: 5/s, {fields}")) == warns
