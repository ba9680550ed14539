"""Regional limits on real nodes, as docs/shares.md describes them."""

import contextlib
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

import pytest
from lib.nodes import HOST, Node, Redis, ask, free_ports, running, until
from test_envoy_rules import call as call_envoy

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIMITS = re.search(r"## Several regions\n.*?```yaml\n(.*?)```", (ROOT / "docs/shares.md").read_text(), re.DOTALL)[1]


@contextlib.contextmanager
def regions(names, one_way_ms, *flags):
    """A node for each name, in that region, and the relay between all of them. Without a delay the nodes bypass it:
    founders open two connections for each message, which is too much for a relay that is short of CPU."""
    count = len(names)
    ports = free_ports(4 * count)
    fronts = ports[3 * count:] if one_way_ms else ports[:count]
    pairs = [f"{front}:{peer}" for front, peer in zip(fronts, ports, strict=False) if front != peer]
    seeds = ",".join(f"{HOST}:{port}" for port in fronts)
    relay = subprocess.Popen([sys.executable, ROOT / "bench/far_relay.py", str(one_way_ms), *pairs])
    try:
        with tempfile.TemporaryDirectory() as folder, running([
                Node(folder, f"{name}{i + 1}", seeds, ports[i:3 * count:count], "--region", name, "--regional-throttle",
                     "--advertise", f"{HOST}:{fronts[i]}", *flags) for i, name in enumerate(names)]) as nodes:
            until(lambda: nodes[0].run("limit", "apply", "-", stdin=LIMITS)[0] == 0, "the limits are applied")
            yield nodes, relay
    finally:
        relay.kill()
        relay.wait()


@pytest.fixture(scope="module")
def world():
    with regions(("us", "eu", "ap"), 50) as started:
        yield started


def advanced(node):
    return float(re.search(r'^brigade_regional_requests_total\{by="advance"\} (\S+)', node.get("/metrics"), re.MULTILINE)[1])


def warm(node, limit, key):
    """Asks until the node decides from an advance. Returns how many requests it admitted."""
    for admitted in range(1, 50):
        status, _, answer = ask(node, {"limit": limit, "key": key})
        assert status == 200, answer
        if answer["source"] == "borrowed":
            return admitted
        time.sleep(0.2)
    raise AssertionError(f"{node.name} got no advance of {limit}")


def bill(node, key):
    return next(row for row in node.get("/v1/usage/calls")["keys"] if row["key"] == key)


def test_a_cut_off_region_decides_and_the_bill_is_what_was_served(world, tmp_path):
    (us, _, ap), relay = world
    served = warm(ap, "calls", "acme")
    warm(ap, "pace", "acme")
    redis = Redis(ap.redis)
    until(lambda: (before := advanced(ap), redis.ask("CL.THROTTLE", "acme", "999", "1000", "60", lines=5)) and advanced(ap) > before,
          "CL.THROTTLE has an advance")
    assert "went to ap3 in ap" in us.cli("explain", "calls", "--key", "acme")
    assert bill(us, "acme")["advanced"] > 0
    assert "calls: some keys have advances" in us.run("backup", str(tmp_path / "backup"))[2]
    relay.send_signal(signal.SIGSTOP)
    try:
        for _ in range(3):
            assert ask(ap, {"all": [{"limit": "pace", "key": "acme"}, {"limit": "calls", "key": "acme"}]})[0] == 200
            assert redis.ask("CL.THROTTLE", "acme", "999", "1000", "60", lines=5)[1] == b":0\r\n"
            served += 1
    finally:
        relay.send_signal(signal.SIGCONT)
    ap.cli("drain")
    until(lambda: "advanced" not in bill(us, "acme"), "the advance is settled")
    ap.cli("drain", "--undo")
    ap.await_ready()
    row = bill(us, "acme")
    assert (row["used"], row["error"], row["remaining"]) == (served, 0, row["quota"] - served)


def test_a_key_that_cl_throttle_blocks_gets_no_advance(world):
    (us, eu, _), _ = world
    near, far, call = Redis(eu.redis), Redis(us.redis), ("CL.THROTTLE", "dart", "999", "1000", "60", "1")
    until(lambda: (before := advanced(eu), near.ask(*call, lines=5)) and advanced(eu) > before, "the key has an advance")
    far.ask(*call, "BLOCK", "60000", lines=5)
    until(lambda: near.ask(*call, lines=5)[1] == b":1\r\n", "the advance is recalled", within=5)
    for _ in range(12):
        assert near.ask(*call, lines=5)[1] == b":1\r\n"
        time.sleep(0.2)


def test_one_region_gets_all_that_another_holds(world):
    (us, eu, _), _ = world
    served = warm(eu, "calls", "bolt")
    assert ask(us, {"limit": "calls", "key": "bolt", "cost": 100_000 - served})[0] == 200
    assert ask(eu, {"limit": "calls", "key": "bolt"})[0] == 429


def test_a_raise_names_the_node_that_it_waits_for_and_a_block_does_not_wait(world):
    nodes, _ = world
    leader = nodes[0].get("/v1/explain/pace?key=cask")["decided_by"]["leader"]
    owner, holder, _ = sorted(nodes, key=lambda node: node.name != leader)
    warm(holder, "pace", "cask")
    holder.process.send_signal(signal.SIGSTOP)
    try:
        until(lambda: f"{holder.name} in {holder.name[:2]} holds tokens of pace" in owner.run(
            "override", "set", "pace", "--key", "cask", "--rate", "900/m", "--burst", "100", "--reason", "sale")[2], "a raise is refused")
        owner.cli("override", "set", "pace", "--key", "cask", "--block", "--reason", "abuse")
    finally:
        holder.process.send_signal(signal.SIGCONT)
    until(lambda: ask(holder, {"limit": "pace", "key": "cask"})[2].get("reason") == "blocked", "the holder refuses the key")


def test_an_envoy_rule_is_decided_from_an_advance(tmp_path):
    (tmp_path / "d.yaml").write_text("{domain: d, descriptors: [{key: user, rate_limit: {unit: minute, requests_per_unit: 1000}, "
                                     "metadata: {brigade: {regional: true}}}]}")
    with regions(("us", "eu", "ap"), 0, "--envoy", f"{HOST}:0", "--envoy-config", tmp_path) as ((us, _, _), _):
        until(lambda: call_envoy(us, "user", "acme").get("overallCode") == "OK" and advanced(us) > 0, "an advance decides")


def test_neighbours_share_one_advance_and_status_warns_of_two_regions():
    with regions(("us", "us", "eu"), 0) as (nodes, _):
        assert "warning: losing region us would stop shards 0, 1" in nodes[0].cli("status")
        served = sum(warm(node, "calls", "acme") for node in nodes[:2])
        assert sorted(advanced(node) > 0 for node in nodes[:2]) == [False, True]
        assert ask(nodes[1], {"limit": "calls", "key": "acme", "cost": 100_000 - served})[0] == 200
        code, _, complaint = nodes[0].run("limit", "apply", "-", stdin=LIMITS.replace("regional: true", "regional: true, mode: strict"))
        assert code != 0
        assert "regional: expected only without `mode: strict`" in complaint
