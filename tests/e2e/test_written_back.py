"""A program can read an override or a limit, change it, and write it back."""

import pytest
from lib.nodes import cluster
from test_layers import call, names

DAY_MS = 86_400_000
LIMITS = """limits:
  - {name: pace, per: key, rate: 1/m, burst: 5, in_flight: 2, plans: {gold: {rate: 9/m, burst: 9}}, keys: {a: gold},
     match: [{prefix: b, exempt: true}], ban: {after: 2, within: 1m, for: 1h}}
  - {name: calls, per: key, window: month, time_zone: Asia/Tokyo, burst: 1000, keys: {a: {burst: 7}, b: {rate: 0}}}
  - {name: api, rate: 1000/s, burst: 1000}
  - {name: orders, in_flight: 50, adapt: {min: 2}}
"""
RATE, TIMED = {"rate": "5/m", "burst": 50}, {"for_ms": DAY_MS}


@pytest.fixture(scope="module")
def node():
    with cluster(1, "--shards", "1", limits=LIMITS) as (node,):
        yield node


def put(node, target, body):
    status, reply = call(node, "PUT", f"overrides/{target}", {"reason": "why"} | body)
    assert status == 200, (body, reply)
    return reply


def get(node, target):
    return node.get(f"/v1/overrides/{target}")


@pytest.mark.parametrize(("target", "terms"), [
    ("pace?key=rate", RATE), ("pace?key=plan", {"plan": "gold"}), ("pace?key=slots", {"in_flight": 9}),
    ("pace?key=::2", {"exempt": True}), ("calls?key=quota", {"burst": 5000}), ("calls?key=block", {"block": True}),
    ("api/n1", {"min": 10}), ("orders", {"pin": 10})])
def test_an_override_is_extended_and_then_made_permanent(node, target, terms):
    reply = put(node, target, terms | TIMED)
    first = get(node, target) | {"layer": None, "layers": None}
    put(node, target, reply)
    for change in ({"expires_ms": reply["expires_ms"] + DAY_MS}, {"expires_ms": 0}):
        put(node, target, get(node, target) | change)
        assert get(node, target) | {"layer": None, "layers": None} == first | change


def test_changed_terms_come_into_force_whatever_layer_was_read(node):
    target = "pace?key=changed"
    put(node, target, RATE)
    for change in ({"rate": "7/m", "burst": 70}, {"rate": "0", "burst": 0}):
        put(node, target, get(node, target) | change)
        assert get(node, target).items() >= change.items()


def test_other_terms_do_not_lift_the_block_that_was_read(node):
    target = "pace?key=barred"
    put(node, target, {"block": True})
    assert [one["layer"] for one in put(node, target, get(node, target) | RATE)["layers"]] == ["block", "override"]


def test_a_copy_must_not_name_another_subject_and_nobody_chooses_a_window(node):
    put(node, "calls?key=first", {"burst": 5})
    read = get(node, "calls?key=first")
    for target, body, field in (("calls?key=second", read, "key"), ("pace?key=first", read, "limit"),
                                ("calls?key=first", {"burst": 5, "window": "day", "reason": "why"}, "window")):
        status, reply = call(node, "PUT", f"overrides/{target}", body)
        assert status == 400 and f"'{field}'" in reply["error"]["message"]
    del read["limit"], read["key"]
    assert put(node, "pace?key=second", read)["burst"] == 5


def test_other_layers_stay(node):
    target = "pace?key=layered"
    put(node, target, {"plan": "gold"})
    put(node, target, RATE)
    put(node, target, {"plan": "gold", "layer": "timed"} | TIMED)
    assert names(put(node, target, get(node, target))["layers"]) == ["timed", "override", "plan"]
    put(node, target, {"block": True})
    lowest = put(node, target, {"plan": "gold", "layer": "plan"})
    assert names(put(node, target, lowest)["layers"]) == ["block", "timed", "override", "plan"]


def test_layers_of_any_shape_are_ignored(node):
    for layers in (None, 1, "a", [], [1], [[]], [{}], {"layer": "override"}):
        assert put(node, "pace?key=odd", RATE | {"layer": "override", "layers": layers})["burst"] == 50


def test_limits_are_written_back_unchanged(node):
    declared = node.get("/v1/limits")
    for target in ("limits", *(f"limits/{limit['name']}" for limit in declared["limits"])):
        assert call(node, "PUT", target, node.get(f"/v1/{target}"))[0] == 200
    node.cli("limit", "apply", "-", stdin=node.cli("limit", "get"))
    assert node.get("/v1/limits") == declared
