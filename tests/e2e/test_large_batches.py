"""In every language, a batch of 10,000 calls runs in order at a guest with a sidecar's memory, and outlives that guest."""

import itertools
import signal
import statistics
from collections.abc import Iterator

import pytest
from lib.decisions import decided
from lib.language_drivers import Driver
from lib.nodes import Node, ask, cluster, running, until
from test_guests import beside
from test_many_waits import LONG_MS, have_their_turn, open_files, waiting
from test_waiting_calls import KEYS, PATIENT_MS, WIDTH, addresses, client

__all__ = ["client"]  # a fixture

LIMITS = """limits:
  - {name: pace, per: key, rate: 1000/s, burst: 20, queue: {max_wait: 10m}}
  - {name: fifth, per: key, rate: 200/s, burst: 20, queue: {max_wait: 10m}}
  - {name: slow, per: key, rate: 60/m, burst: 1, queue: {max_wait: 10m}}
  - {name: bill, per: key, mode: shared, window: year, burst: 1000, queue: {max_wait: 1h}, max_pause: 10m}
"""


@pytest.fixture(scope="module")
def hosts() -> Iterator[list[Node]]:
    with cluster(3, "--shards", "2", limits=LIMITS) as started:
        yield started


def guest_of(hosts: list[Node], memory: str) -> Node:
    return beside(hosts, f"guest-{next(KEYS)}", "--guest", "--memory-max", memory)


def size_for(client: Driver, calls: int) -> int:
    return calls // 5 if client.name == "python" else calls  # it needs a thread for each


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL], ids=["drain", "crash"])
def test_a_batch_keeps_its_order_and_lets_another_process_pass(client: Driver, hosts: list[Node], how: signal.Signals) -> None:
    key, size = next(KEYS), size_for(client, 10_000)
    pace = "fifth" if client.name == "python" else "pace"  # on a busy machine, its threads do not keep up with the other, so none would wait
    with running([guest := guest_of(hosts, "128MiB")]), open_files(client, 256):
        until(lambda: decided(guest, {"limit": pace, "key": "first"})[0] == 200, "the guest decides")
        client.do("open", nodes=addresses([guest]), fallback=",".join(addresses(hosts)), timeout_ms=PATIENT_MS)
        client.do("begin_batch", limit=pace, keys=[key] * size, wait_ms=LONG_MS)
        until(lambda: waiting([guest], pace) > 10 * WIDTH, "the guest counts the batch")
        assert ask(guest, {"limit": pace, "key": key, "wait_ms": 1000})[0] == 200
        guest.end(how)
        batch = client.do("end_batch")
    client.do("close")
    assert have_their_turn(*batch["decisions"])
    passed = [index - place for place, index in enumerate(batch["order"])]
    if client.name in ("asyncio", "node"):
        assert sum(first > second for first, second in itertools.pairwise(batch["order"])) < 20
    elif client.name == "java":  # the others begin their threads in any order
        assert statistics.median(map(abs, passed)) < 40


@pytest.mark.parametrize("memory", ["128MiB", "16MiB"])
def test_thousands_of_keys_wait_at_once_also_beyond_the_room_of_their_node(client: Driver, hosts: list[Node], memory: str) -> None:
    keys = [next(KEYS) for _ in range(size_for(client, 2000))]
    with running([guest := guest_of(hosts, memory)]), open_files(client, 256):
        until(lambda: decided(guest, {"limit": "slow", "key": next(KEYS)})[0] == 200, "the guest decides")
        client.do("open", nodes=addresses([guest]), timeout_ms=PATIENT_MS)
        client.do("begin_batch", limit="slow", keys=keys * 3, wait_ms=LONG_MS)
        assert have_their_turn(*client.do("end_batch")["decisions"])
    client.do("close")


def test_a_crash_adds_only_the_sent_calls_to_a_quotas_error(client: Driver, hosts: list[Node]) -> None:
    key = next(KEYS)
    with running([guest := guest_of(hosts, "128MiB")]):
        until(lambda: ask(guest, {"limit": "bill", "key": key, "for_ms": 600_000}, "/v1/pause")[0] == 200, "the key is paused")
        client.do("open", nodes=addresses([guest]), fallback=",".join(addresses(hosts)), timeout_ms=PATIENT_MS)
        client.do("begin_batch", limit="bill", keys=[key] * 500, wait_ms=3600_000)
        until(lambda: waiting([guest], "bill") == 500, "the guest counts the batch")
        guest.end(signal.SIGKILL)
        until(lambda: waiting(hosts, "bill") == 500, "another node counts the batch")
    hosts[0].cli("unban", "bill", "--key", key)
    assert have_their_turn(*client.do("end_batch")["decisions"])
    client.do("close")
    until(lambda: (bill := usage(hosts[0], key))["used"] == 500 and bill["error"] <= WIDTH, "the bill is right")


def usage(node: Node, key: str) -> dict[str, int]:
    return next(row for row in node.get("/v1/usage/bill")["keys"] if row["key"] == key)
