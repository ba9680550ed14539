"""In every language, any number of calls can wait on one connection, and the client's own shortage admits none of them."""

import contextlib
import re
import resource
import statistics
from collections.abc import Iterator
from typing import Any

import pytest
from lib.decisions import decided
from lib.faulty_relay import Relays
from lib.language_drivers import Driver
from lib.nodes import HOST, Node, ask, free_ports, until
from test_charged_once import CANCELLING
from test_waiting_calls import KEYS, PATIENT_MS, WIDTH, addresses, client, nodes, relays, waits_asked

__all__ = ["client", "nodes", "relays"]  # fixtures

LONG_MS = 5 * PATIENT_MS
QUEUE_FULL = {"decided": True, "admitted": False, "reason": "queue_full", "retry_after_ms": 1000}


@contextlib.contextmanager
def slots_taken(node: Node, keys: list[str], limit: str = "wait-one") -> Iterator[None]:
    taken = [decided(node, {"limit": limit, "key": key})[2]["reservation"] for key in keys]
    yield
    for reservation in taken:
        until(lambda reservation=reservation: ask(node, {"reservation": reservation}, "/v1/settle")[0] != 503, "the slot is freed")


@contextlib.contextmanager
def open_files(client: Driver, most: int) -> Iterator[None]:
    before = resource.prlimit(client.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(client.process.pid, resource.RLIMIT_NOFILE, (most, before[1]))
    try:
        yield
    finally:
        resource.prlimit(client.process.pid, resource.RLIMIT_NOFILE, before)


@pytest.fixture(autouse=True)
def _closing(client: Driver) -> Iterator[None]:
    """One test's connections must not count among the next one's files."""
    yield
    client.do("close")


def gauges(nodes: list[Node], name: str, limit: str) -> list[float]:
    return [float(found[1]) for node in nodes if (found := re.search(rf'\n{name}{{limit="{limit}"}} (\S+)', node.get("/metrics")))]


def waiting(nodes: list[Node], limit: str) -> float:
    return sum(gauges(nodes, "brigade_waiting_requests", limit))


def have_their_turn(*decisions: dict[str, Any]) -> bool:
    return all(one["decided"] and one["admitted"] for one in decisions)


def test_a_batch_beyond_the_open_files_runs_in_order_and_delays_no_other_key(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    key = next(KEYS)
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with open_files(client, 256):
        with slots_taken(nodes[0], [key]):
            client.do("begin_batch", limit="wait-one", keys=[key] * 400, wait_ms=LONG_MS)
            until(lambda: len(waits_asked(relays)) >= WIDTH, "the first calls wait at a node")
            assert have_their_turn(client.do("acquire", limit="wait-one", key=next(KEYS), wait_ms=PATIENT_MS))
            assert len(waits_asked(relays)) <= WIDTH + 1 + 2 * client.do("counts")["failovers"]
        batch = client.do("end_batch")
    assert have_their_turn(*batch["decisions"])
    passed = [index - place for place, index in enumerate(batch["order"])]
    if client.name in ("asyncio", "node"):
        assert max(passed) < WIDTH
    else:  # threads do not begin in the order in which they were started
        assert statistics.median(map(abs, passed)) < 40


def test_more_busy_keys_than_open_files_delay_no_other_key(client: Driver, nodes: list[Node]) -> None:
    keys = [next(KEYS) for _ in range(300)]
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
    with open_files(client, 256):
        with slots_taken(nodes[0], keys):
            client.do("begin_batch", limit="wait-one", keys=keys * 2, wait_ms=LONG_MS)
            other = {"key": next(KEYS), "wait_ms": PATIENT_MS}
            assert have_their_turn(*(client.do("acquire", limit="wait-turn", **other) for _ in range(2)))
            parts = [{"limit": limit, "key": other["key"]} for limit in ("wait-bill", "wait-turn")]
            both = client.do("acquire_all", parts=parts, wait_ms=PATIENT_MS)
            assert have_their_turn(both) and both["results"][0]["remaining"] == 999
            assert client.do("acquire", limit="wait-turn", cost=2, **other)["reason"] == "too_costly"
            assert client.do("acquire", limit="wait-one", key=(own := next(KEYS)))["admitted"]
            assert client.do("acquire", limit="wait-one", key=own, wait_ms=300)["reason"] == "no_slot"
            assert client.do("acquire", limit="nosuch", **other)["request_error"] == "ERR"
        assert have_their_turn(*client.do("end_batch")["decisions"])


@pytest.mark.parametrize("client", CANCELLING, indirect=True)
def test_sent_and_held_calls_can_be_cancelled_or_closed(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    busy, quiet = next(KEYS), next(KEYS)
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, undecided="admit")
    with slots_taken(nodes[0], [busy, quiet]):
        client.do("begin_batch", limit="wait-one", keys=[busy] * 10, wait_ms=LONG_MS)
        until(lambda: waiting(nodes, "wait-one") == 10, "the calls wait")
        for key in (busy, quiet):
            assert client.do("cancel", after_ms=200, limit="wait-one", key=key, wait_ms=LONG_MS)["cancelled"]
        until(lambda: waiting(nodes, "wait-one") == 10, "only the cancelled calls have left")
        client.do("close")
        assert {(one["decided"], one["admitted"]) for one in client.do("end_batch")["decisions"]} == {(False, False)}
        until(lambda: waiting(nodes, "wait-one") == 0, "all have left")


def test_a_wait_that_ends_in_the_client_is_refused(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    key = next(KEYS)
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, undecided="admit")
    with slots_taken(nodes[0], [key]):
        client.do("begin_batch", limit="wait-one", keys=[key] * WIDTH, wait_ms=LONG_MS)
        until(lambda: len(waits_asked(relays)) >= WIDTH, "the first calls wait at a node")
        assert client.do("acquire", limit="wait-one", key=key, wait_ms=1)["reason"] == "no_slot"
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_a_wait_that_ends_in_the_client_is_undecided_while_the_nodes_fail(client: Driver) -> None:
    client.do("open", nodes=[f"{HOST}:{port}" for port in free_ports(2)])
    client.do("begin_batch", limit="wait-rate", keys=["any"] * 20, wait_ms=2000)
    until(lambda: client.do("counts")["failovers"] > 2 * WIDTH, "a round has failed")
    decisions = [client.do("acquire", limit="wait-rate", key="any", wait_ms=1), *client.do("end_batch")["decisions"]]
    assert {(one["decided"], one["admitted"]) for one in decisions} == {(False, True)}


def test_a_client_without_files_refuses_only_calls_that_wait_and_blames_no_node(client: Driver, nodes: list[Node]) -> None:
    part = {"limit": "wait-rate", "key": next(KEYS)}
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS, undecided="admit")
    with open_files(client, 3):
        assert client.do("acquire", **part, wait_ms=200).items() >= QUEUE_FULL.items()
        assert client.do("acquire_all", parts=[part], wait_ms=200).items() >= {**QUEUE_FULL, "refused_by": "wait-rate"}.items()
        for answer in (client.do("acquire", **part), client.do("acquire_all", parts=[part]),
                       client.do("throttle", key="any", max_burst=1, count=1, period=1, quantity=1)):
            assert (answer["decided"], answer["admitted"]) == (False, True)
        client.do("begin_batch", limit="wait-rate", keys=[part["key"]] * 10, wait_ms=PATIENT_MS)
        assert client.do("counts").items() >= {"failovers": 0, "undecided": 3}.items()
    assert have_their_turn(*client.do("end_batch")["decisions"])
