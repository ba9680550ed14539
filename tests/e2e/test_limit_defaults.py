"""What a limit may leave out, and the warning for a field without effect."""

import json

import pytest
from lib.nodes import Node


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


@pytest.mark.parametrize(("fields", "warns"), [
    ("queue: {max_waiting: 3}", True), ("per: key, queue: {max_wait: 1s, max_waiting: 3}", True),
    ("queue: {max_wait: 1s, max_waiting: 3}", False), ("per: key, queue: {max_wait: 1s}", False),
    ("per: key, in_flight: 2, queue: {max_wait: 1s, max_waiting: 3}", False)])
def test_max_waiting_without_effect_gets_a_warning(shared_nodes: list[Node], fields: str, warns: bool) -> None:
    name = "default-" + "".join(filter(str.isalnum, fields))
    assert ("`queue.max_waiting` has no effect" in declare(shared_nodes[0], name, f"rate: 5/s, {fields}")) == warns
