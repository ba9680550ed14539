"""Pauses over both protocols, refusals that tell their end, and the views of waiting requests, on three real nodes."""

import contextlib
import http.client
import json
import re
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest
from lib.nodes import PATIENCE, Redis, ask, cluster, until

LIMITS = """
limits:
  - {name: partner, rate: 100/s, burst: 100, max_pause: 1h, queue: {max_wait: 1h}}
  - {name: accounts, per: key, rate: 100/s, burst: 100, max_pause: 1h, keys: {own: {exempt: true}}}
  - {name: blocks, per: key, rate: 100/s, burst: 100}
  - {name: scarce, rate: 1/3m, burst: 1, queue: {max_wait: 1h}}
  - {name: narrow, rate: 1/10m, burst: 1, queue: {max_wait: 1h, max_waiting: 1}}
  - {name: slow, rate: 1/3s, burst: 1, queue: {max_wait: 1h}}
  - {name: shared, rate: 10/s, burst: 30, spread: true, queue: {max_wait: 1h}}
  - {name: hasty, rate: 1/h, burst: 1}
  - {name: second, rate: 1/h, burst: 1}
  - {name: roomy, rate: 100/s, burst: 100}
"""
HOUR_MS = 3_600_000


@pytest.fixture(scope="module")
def nodes() -> Iterator[Any]:
    with cluster(3, "--shards", "2", limits=LIMITS) as started:
        yield started


def decided(node: Any, body: dict[str, Any], path: str = "/v1/acquire") -> Any:
    """A new limit, or a new leader, may give no decision at first."""
    return until(lambda: (reply := ask(node, body, path))[0] != 503 and reply, "a decision")


def say(node: Any, *words: str) -> bytes:
    return bytes(Redis(node.redis).ask(*words, lines=0)[0])


def metric(node: Any, sample: str) -> float:
    found = re.search(rf"^{re.escape(sample)} (\S+)$", node.get("/metrics"), re.MULTILINE)
    assert found, sample
    return float(found[1])


def explained(node: Any, *words: str) -> Any:
    return json.loads(node.run("explain", *words, "--json")[1])


@contextlib.contextmanager
def waiters(nodes: Any, limit: str, count: int) -> Iterator[list[http.client.HTTPConnection]]:
    links = [http.client.HTTPConnection(nodes[i % len(nodes)].http, timeout=PATIENCE) for i in range(count)]
    with contextlib.ExitStack() as stack:
        for link in links:
            stack.enter_context(contextlib.closing(link))
            link.request("POST", "/v1/acquire", json.dumps({"limit": limit, "wait_ms": HOUR_MS}))
        until(lambda: explained(nodes[0], limit).get("waiting", {}).get("requests") == count, "all of them wait")
        yield links


def test_a_pause_holds_at_every_node_until_it_is_lifted(nodes: Any) -> None:
    status, _, told = decided(nodes[0], {"limit": "partner", "for_ms": 100 * HOUR_MS}, "/v1/pause")
    assert status == 200 and HOUR_MS / 2 < told["paused_ms"] <= HOUR_MS
    for node in nodes:
        assert int(say(node, "BRIGADE.PAUSE", "partner", "1")[1:]) > HOUR_MS / 2
        status, headers, refusal = decided(node, {"limit": "partner"})
        assert (status, refusal["reason"]) == (429, "paused") and refusal["retry_after_ms"] > HOUR_MS / 2
        assert headers["RateLimit"].endswith(f"t={headers['Retry-After']}")
    with pytest.raises(urllib.error.HTTPError) as checked:
        urllib.request.urlopen(f"http://{nodes[1].http}/v1/check/partner", timeout=PATIENCE)
    with checked.value as reply:
        assert (reply.code, reply.headers["Brigade-Reason"]) == (429, "paused")
    assert "paused by a client" in nodes[1].run("acquire", "partner")[1]
    assert re.search(r"has paused the limit.*\npause ends ", nodes[2].cli("explain", "partner"), re.DOTALL)
    until(lambda: re.search(r"partner +\(whole limit\).* pause", nodes[1].cli("bans", "partner")), "the pause is listed")
    for node in nodes:
        for view in ("status", "top"):
            assert re.search(r"partner .*paused until [\d:]+ UTC", node.cli(view))
    with waiters(nodes, "partner", 3) as links:
        assert " UTC, 3 waiting" in nodes[0].cli("status")
        assert nodes[2].cli("unban", "partner").strip() == "pause of partner is lifted"
        assert [link.getresponse().status for link in links] == [200] * 3
    assert "partner has no pause" in nodes[0].run("unban", "partner")[2]
    decided(nodes[0], {"limit": "partner", "for_ms": 200}, "/v1/pause")
    until(lambda: "paused" not in nodes[1].cli("status"), "a pause that has ended is not shown")


def test_a_pause_of_a_key_leaves_the_others_alone(nodes: Any) -> None:
    assert decided(nodes[0], {"limit": "accounts", "key": "own", "for_ms": HOUR_MS}, "/v1/pause")[2] == {"paused_ms": 0}
    assert int(say(nodes[1], "BRIGADE.PAUSE", "accounts", str(HOUR_MS), "KEY", "acme")[1:]) > HOUR_MS / 2
    assert decided(nodes[2], {"limit": "accounts", "key": "acme"})[2]["reason"] == "paused"
    assert decided(nodes[2], {"limit": "accounts", "key": "other"})[0] == 200
    until(lambda: re.search(r"accounts +acme .* pause", nodes[0].cli("bans")), "the pause is listed")
    assert "--key" in nodes[0].run("unban", "accounts")[2]
    assert nodes[0].cli("unban", "accounts", "--key", "acme").strip() == "pause of the key acme in accounts is lifted"


def test_a_wrong_pause_says_what_to_do(nodes: Any) -> None:
    for limit, key, status, hint in (("roomy", "", 400, "max_pause"), ("accounts", "", 400, "per: key"),
                                     ("partner", "k", 400, "per: key"), ("nosuch", "", 404, "limit apply")):
        reply = ask(nodes[0], {"limit": limit, "key": key, "for_ms": 1}, "/v1/pause")
        assert reply[0] == status and hint in reply[2]["error"]["message"]
        error = say(nodes[0], "BRIGADE.PAUSE", limit, "1", *(("KEY", key) if key else ()))
        assert error.startswith(b"-ERR") and hint.encode() in error


def test_a_timed_block_tells_its_end(nodes: Any) -> None:
    nodes[0].cli("override", "set", "blocks", "--key", "acme", "--block", "--for", "1h", "--reason", "429")
    for node in nodes:
        status, headers, refusal = decided(node, {"limit": "blocks", "key": "acme"})
        assert (status, refusal["reason"]) == (429, "blocked") and HOUR_MS / 2 < refusal["retry_after_ms"] <= HOUR_MS + 1000
        assert int(headers["Retry-After"]) > 1800
    assert explained(nodes[1], "blocks", "--key", "acme")["state"] == "blocked"


def test_a_full_queue_refuses(nodes: Any) -> None:
    assert decided(nodes[0], {"limit": "narrow"})[0] == 200
    with waiters(nodes, "narrow", 1):
        status, headers, refusal = ask(nodes[0], {"limit": "narrow", "wait_ms": HOUR_MS})
        assert (status, refusal["reason"]) == (429, "queue_full") and refusal["retry_after_ms"] > 0 and headers["Retry-After"]


def test_waiting_requests_are_shown(nodes: Any) -> None:
    gauge = 'brigade_waiting_requests{limit="scarce"}'
    assert decided(nodes[0], {"limit": "scarce"})[0] == 200
    with waiters(nodes, "scarce", 17):
        until(lambda: [metric(node, gauge) for node in nodes] == [6, 6, 5], "each node counts its own")
        assert metric(nodes[0], 'brigade_longest_wait_seconds{limit="scarce"}') > 0
        assert re.search(r"\nwaiting +17 requests, the longest for \d", nodes[1].cli("explain", "scarce"))
        top = nodes[2].cli("top", "--once")
        assert "17 requests wait" in top.splitlines()[0] and re.search(r"WAITING +LONGEST", top)
        assert re.search(r"\nscarce .* +17 +\d+[sm]", top)
    until(lambda: not any(metric(node, gauge) for node in nodes), "those that left are not counted")
    assert "WAITING" not in nodes[2].cli("top", "--once")


@pytest.mark.parametrize(("limit", "cost"), [("slow", 1), ("shared", 25)])
def test_a_wait_is_no_slow_decision(nodes: Any, limit: str, cost: int) -> None:
    def sums() -> tuple[float, float]:
        return (metric(nodes[1], f'brigade_wait_seconds_sum{{limit="{limit}"}}'),
                metric(nodes[1], 'brigade_decision_seconds_sum{door="redis"}'))

    waits, decisions = sums()
    for _ in range(3):
        reply = Redis(nodes[1].redis).ask("BRIGADE.ACQUIRE", limit, "COST", str(cost), "WAIT", str(HOUR_MS), lines=1)
        assert reply[1] == b":1\r\n"
    assert sums()[0] - waits > sums()[1] - decisions


def test_a_wait_without_a_queue_is_logged_once(nodes: Any) -> None:
    def warned(node: Any) -> list[str]:
        return re.findall(r"(\w+): a request that asked to wait was refused .* queue", node.said())

    assert decided(nodes[0], {"limit": "hasty", "wait_ms": 1000})[0] == 200
    assert decided(nodes[0], {"limit": "second"})[0] == 200
    for node in nodes:
        assert decided(node, {"limit": "hasty"})[0] == 429 and not warned(node)
        for _ in range(3):
            assert decided(node, {"limit": "hasty", "wait_ms": 1000})[0] == 429
        assert decided(node, {"all": [{"limit": name, "wait_ms": 1000} for name in ("roomy", "second")]})[0] == 429
        until(lambda node=node: warned(node) == ["hasty", "second"], "one warning for each limit that refused")
