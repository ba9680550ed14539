"""In every language, the rules of a limit's queue also hold for the calls that wait in the client."""

import asyncio
import collections
import concurrent.futures
import contextlib
import itertools
import re
import socket
import sys
import threading
from collections.abc import Iterator

import pytest
from lib import language_drivers
from lib.decisions import decided, peek
from lib.faulty_relay import Relays
from lib.language_drivers import ROOT, Driver
from lib.nodes import HOST, PATIENCE, Node, Redis, ask, until
from test_many_waits import LONG_MS, QUEUE_FULL, gauges, have_their_turn, slots_taken, waiting
from test_waiting_calls import KEYS, PATIENT_MS, WIDTH, addresses, client, nodes, relays, waits_asked

sys.path.insert(0, str(ROOT / "clients/python"))

import brigade

__all__ = ["client", "nodes", "relays"]  # fixtures

HOUR_MS = 3600_000


def outlook(node: Node, limit: str, key: str, *options: str) -> list[int]:
    return [int(line[1:]) for line in Redis(node.redis).ask("BRIGADE.PEEK", limit, "QUEUE", "KEY", key, *options, lines=5)[1:]]


def exempt(node: Node, limit: str, key: str) -> None:
    node.cli("override", "set", limit, "--key", key, "--exempt", "--reason", "ends the waits")


def admitted_keys(relays: Relays) -> list[str]:
    asked = (one.command.decode().split() for one in relays.exchanges.copy() if b"ACQUIREALL" in one.command and one.answer.split()[1] == b":1")
    return [words[words.index("KEY") + 2] for words in asked]


def declare(nodes: list[Node], name: str, terms: str) -> None:
    nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{name: {name}, {terms}}}]")
    for node in nodes:
        until(lambda node=node: ask(node, {"limit": name, "cost": 0})[0] in (200, 400), f"{node.name} knows {name}")


@pytest.fixture
def workers(client: Driver) -> Iterator[list[Driver]]:
    """Three processes in the client's language."""
    others = [language_drivers.start(client.name) for _ in range(2)]
    yield [client, *others]
    for one in [client, *others]:
        one.do("close")
    for one in others:
        one.end()


def test_a_node_withdraws_a_request_after_its_stay(nodes: list[Node]) -> None:
    for node, key in zip(nodes, KEYS, strict=False):
        redis, words = Redis(node.redis), ["wait-one", "KEY", key, "WAIT", str(LONG_MS), "STAY", "50"]
        with slots_taken(node, [key]):
            for command in ("BRIGADE.ACQUIRE", "BRIGADE.ACQUIREALL"):
                assert b"".join(redis.ask(command, *words, lines=6)) == b"*5\r\n:0\r\n:0\r\n:-1\r\n$4\r\nnone\r\n$-1\r\n"
        assert redis.ask("BRIGADE.ACQUIRE", *words[:-1], str(PATIENT_MS), lines=1)[1] == b":1\r\n"
    for option in ("AGE", "STAY"):
        assert Redis(nodes[0].redis).ask("BRIGADE.ACQUIRE", *words[:3], option, "-1", lines=0)[0].startswith(f"-ERR {option}: expected".encode())


def test_a_peek_tells_the_terms_of_a_queue(nodes: list[Node]) -> None:
    for node, key in zip(nodes, KEYS, strict=False):
        assert outlook(node, "wait-ten", key) == [1, 0, 0, 600_000, 0]
        for limit in ("wait-ten", "wait-one", "wait-rate", "wait-bill"):
            decided(node, {"limit": limit, "key": key})
        assert outlook(node, "wait-ten", key) == [0, 0, 0, 600_000, 10]
        assert outlook(node, "wait-one", key) == [0, 0, 0, 600_000, 1000]
        assert outlook(node, "wait-rate", key, "COST", "1001") == [0, 0, 0, 600_000, 0]
        assert outlook(node, "wait-rate", key, "COST", "1000")[1:3] == pytest.approx([86_400e3, 86_400e9], rel=0.01)
        assert outlook(node, "wait-bill", key, "COST", "1000")[::2] == [0, 0, 0], "a quota has no pace"
    for words in (["nosuch", "QUEUE"], ["wait-one", "QUEUE"], ["wait-one", "QUEUE", "KEY", "any", "WAIT", "1"]):
        assert Redis(nodes[0].redis).ask("BRIGADE.PEEK", *words, lines=0)[0].startswith(b"-ERR")


def test_time_in_the_client_counts_towards_max_wait(client: Driver, nodes: list[Node]) -> None:
    """If each call got a whole max_wait at a node, they would take longer than the test's patience."""
    key = next(KEYS)
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], [key], "wait-brief"):
        client.do("begin_batch", limit="wait-brief", keys=[key] * 2 * WIDTH * int(PATIENCE), wait_ms=LONG_MS)
        batch = client.do("end_batch")
    assert {one["reason"] for one in batch["decisions"]} == {"no_slot"} and batch["ms"] < PATIENT_MS


def test_time_in_the_client_counts_towards_the_max_wait_of_several_limits(client: Driver, nodes: list[Node]) -> None:
    key = next(KEYS)
    parts = [{"limit": "wait-rate", "key": key}, {"limit": "wait-brief", "key": key}]
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], [key], "wait-brief"):
        for _ in range(2 * WIDTH * int(PATIENCE)):
            client.do("begin_all", parts=parts, wait_ms=LONG_MS)
        last = client.do("acquire_all", parts=parts, wait_ms=LONG_MS)
    assert last["reason"] == "no_slot" and last["ms"] < PATIENT_MS


def test_the_views_show_the_held_calls_of_all_workers(workers: list[Driver], nodes: list[Node]) -> None:
    declare(nodes, limit := f"shown-{workers[0].name}", "per: key, rate: 1/s, burst: 1, queue: {max_wait: 10m}")
    for worker, address in zip(workers, addresses(nodes), strict=True):
        worker.do("open", nodes=[address], timeout_ms=PATIENT_MS)
        worker.do("begin_batch", limit=limit, keys=["one"] * 100, wait_ms=600_000)
    until(lambda: 200 < waiting(nodes, limit) <= 300 and min(gauges(nodes, "brigade_longest_wait_seconds", limit)) > 2, "the metrics show them")
    until(lambda: re.search(r"\nwaiting +2\d\d requests, the longest for \d", nodes[0].cli("explain", limit)), "explain shows them")
    exempt(nodes[0], limit, "one")
    assert all(have_their_turn(*worker.do("end_batch")["decisions"]) for worker in workers)
    until(lambda: waiting(nodes, limit) == 0, "none is left")


@pytest.mark.parametrize("spread", [False, True], ids=["one owner", "spread"])
@pytest.mark.parametrize("apart", [False, True], ids=["at one node", "at three nodes"])
def test_hopeless_calls_of_several_workers_are_refused_at_once(workers: list[Driver], nodes: list[Node], apart: bool, spread: bool) -> None:
    """Each worker's calls alone would fit into their wait. Together, about half do."""
    limit = f"hopeless-{workers[0].name}-{apart}-{spread}"
    declare(nodes, limit, f"rate: 60/m, burst: 6, spread: {str(spread).lower()}, queue: {{max_wait: 10m}}")
    for worker, address in zip(workers, addresses(nodes) if apart else addresses(nodes)[:1] * 3, strict=True):
        worker.do("open", nodes=[address], timeout_ms=PATIENT_MS)
        worker.do("begin_batch", limit=limit, keys=[""] * 200, wait_ms=300_000)
    until(lambda: all(one > 1 for one in gauges(nodes, "brigade_longest_wait_seconds", limit)[:3 if apart else 1]) and waiting(nodes, limit) < 330,
          "the hopeless calls have left")
    nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{name: {limit}, rate: 900/s, spread: {str(spread).lower()}, queue: {{max_wait: 10m}}}}]")
    decisions = [one for worker in workers for one in worker.do("end_batch")["decisions"]]
    assert sum(one["admitted"] for one in decisions) >= 295, "no call is refused that could have had its turn"
    assert {one["reason"] for one in decisions if not one["admitted"]} == {"empty"}


def test_max_waiting_bounds_the_calls_of_several_workers(workers: list[Driver], nodes: list[Node]) -> None:
    declare(nodes, limit := f"full-{workers[0].name}", "rate: 50/s, burst: 1, max_pause: 10m, queue: {max_wait: 1h, max_waiting: 20}")
    until(lambda: ask(nodes[0], {"limit": limit, "for_ms": 600_000}, "/v1/pause")[0] == 200, "the limit is paused")
    for worker in workers:
        worker.do("open", nodes=addresses(nodes)[:1], timeout_ms=PATIENT_MS)
        worker.do("begin_batch", limit=limit, keys=[""] * 18, wait_ms=HOUR_MS)
    until(lambda: gauges(nodes, "brigade_longest_wait_seconds", limit)[0] > 3, "the calls have waited for a while")
    let_in = waiting(nodes, limit)
    assert 20 <= let_in <= 20 + len(workers) * WIDTH  # a held call is not counted during its first try
    nodes[0].cli("unban", limit)
    reasons = collections.Counter(one.get("reason") or None for worker in workers for one in worker.do("end_batch")["decisions"])
    assert reasons == {None: let_in, "queue_full": 54 - let_in}


def test_max_waiting_of_slots_holds_for_workers_at_several_nodes(workers: list[Driver], nodes: list[Node]) -> None:
    declare(nodes, limit := f"pool-{workers[0].name}", "per: key, in_flight: 1, hold: 10m, queue: {max_wait: 10m, max_waiting: 30}")
    with slots_taken(nodes[0], ["one"], limit):
        for worker, address in zip(workers, addresses(nodes), strict=True):
            worker.do("open", nodes=[address], timeout_ms=PATIENT_MS)
            worker.do("begin_batch", limit=limit, keys=["one"] * 25, wait_ms=600_000)
        until(lambda: min(gauges(nodes, "brigade_longest_wait_seconds", limit)) > 3, "the calls have waited for a while")
        let_in = waiting(nodes, limit)
        assert 30 <= let_in <= 30 + len(workers) * WIDTH
        until(lambda: any(one.get("slots", {}).get("waiting") == let_in for one in nodes[0].get("/v1/status")["limits"]), "the slots' view counts them")
        gauge = re.compile(rf'\nbrigade_slots{{limit="{limit}",kind="waiting"}} (\S+)')
        until(lambda: sum(float(one) for node in nodes for one in gauge.findall(node.get("/metrics"))) == let_in, "and so does their gauge")
    reasons = collections.Counter(one.get("reason") or None for worker in workers for one in worker.do("end_batch")["decisions"])
    assert reasons == {None: let_in, "queue_full": 75 - let_in}


@pytest.mark.parametrize("spread", ["true", "false"])
def test_a_retry_time_counts_held_calls(client: Driver, nodes: list[Node], spread: str) -> None:
    declare(nodes, limit := f"backlog-{spread}-{client.name}", f"rate: 1/s, burst: 3, spread: {spread}, queue: {{max_wait: 1h}}")
    client.do("open", nodes=addresses(nodes)[:1], timeout_ms=PATIENT_MS)
    client.do("begin_batch", limit=limit, keys=[""] * 300, wait_ms=HOUR_MS)
    for node in nodes:
        until(lambda node=node: 200_000 < ask(node, {"limit": limit})[2].get("retry_after_ms", 0) < 310_000, "it is told the batch's end")
    declare(nodes, limit, f"rate: 900/s, spread: {spread}, queue: {{max_wait: 1h}}")
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_a_batch_gets_the_whole_burst_of_a_spread_limit(client: Driver, nodes: list[Node]) -> None:
    declare(nodes, limit := f"burst-{client.name}", "rate: 10/s, burst: 300, spread: true, queue: {max_wait: 10m}")
    until(lambda: all(peek(node, limit)[1] > 280 for node in nodes), "the shares are full")
    client.do("open", nodes=addresses(nodes)[:1], timeout_ms=PATIENT_MS)
    client.do("begin_batch", limit=limit, keys=[""] * 270, wait_ms=5000)
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_a_declared_max_waiting_counts_held_calls(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    part = {"limit": "wait-ten", "key": next(KEYS)}
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], [part["key"]], "wait-ten"):
        client.do("begin_batch", limit="wait-ten", keys=[part["key"]] * 10, wait_ms=LONG_MS)
        until(lambda: len(waits_asked(relays)) >= WIDTH, "the first calls wait at a node")
        until(lambda: client.do("acquire", **part, wait_ms=2000).items() >= QUEUE_FULL.items(), "the eleventh call is refused")
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_a_call_beyond_max_waiting_names_the_full_limit(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    key = next(KEYS)
    parts = [{"limit": "wait-rate", "key": key}, {"limit": "wait-ten", "key": key}]
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], [key], "wait-ten"):
        for _ in range(10):
            client.do("begin_all", parts=parts, wait_ms=LONG_MS)
        until(lambda: len(waits_asked(relays)) >= WIDTH, "the first calls wait at a node")

        def surplus() -> dict | None:
            client.do("begin_all", parts=parts, wait_ms=LONG_MS)  # the next call may overtake a thread that starts, and take its place
            one = client.do("acquire_all", parts=parts, wait_ms=2000)
            return one if one["reason"] == "queue_full" else None

        refusal = until(surplus, "a further call is refused")
        client.do("close")
    assert refusal["refused_by"] == "wait-ten" and [one.get("reason") for one in refusal["results"]] == [None, "queue_full"]


def test_a_tenants_backlog_is_not_capped_by_a_shared_limit(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    shared = f"shared-{client.name}"
    nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{name: {shared}, rate: 1/m, burst: 1, queue: {{max_wait: 10m, max_waiting: 5}}}}]")
    for node in nodes:
        until(lambda node=node: decided(node, {"limit": shared})[0] == 429, "the shared limit is empty")
    parts = [{"limit": "wait-rate", "key": next(KEYS)}, {"limit": shared}]
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    for _ in range(2 * WIDTH):
        client.do("begin_all", parts=parts, wait_ms=600_000)
    until(lambda: waiting(nodes, shared) == 2 * WIDTH, "all calls wait")
    assert client.do("acquire_all", parts=parts, wait_ms=1000)["reason"] == "empty"
    client.do("close")


def test_tenants_with_backlogs_take_turns_at_a_shared_limit(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    own, shared, keys = f"own-{client.name}", f"turns-{client.name}", [next(KEYS) for _ in range(3)]
    nodes[0].cli("limit", "apply", "-", stdin=f"""limits:
      - {{name: {own}, per: key, rate: 100/s, burst: 100, queue: {{max_wait: 10m}}}}
      - {{name: {shared}, rate: 5/s, burst: 1, max_pause: 1m, queue: {{max_wait: 10m}}}}""")
    until(lambda: ask(nodes[0], {"limit": shared, "for_ms": 60_000}, "/v1/pause")[0] == 200, "the shared limit is paused")
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    for sent, key in enumerate(keys):
        for _ in range(WIDTH):
            client.do("begin_all", parts=[{"limit": own, "key": key}, {"limit": shared}], wait_ms=LONG_MS)
        until(lambda sent=sent: len(waits_asked(relays)) > sent, "the tenant's first call is sent")
    nodes[0].cli("unban", shared)
    until(lambda: len(admitted_keys(relays)) == WIDTH * len(keys), "all have had their turn")
    assert max(len(list(row)) for _, row in itertools.groupby(admitted_keys(relays))) < WIDTH - 1
    assert len(set(admitted_keys(relays)[:WIDTH])) == len(keys)


@pytest.mark.parametrize("wait_ms", [550_000, HOUR_MS], ids=["its own wait", "max_wait"])
def test_a_hopeless_call_does_not_wait_for_the_front(client: Driver, relays: Relays, nodes: list[Node], wait_ms: int) -> None:
    part = {"limit": "wait-minute", "key": next(KEYS)}
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    assert have_their_turn(client.do("acquire", **part))
    client.do("begin_batch", limit="wait-minute", keys=[part["key"]] * 30, wait_ms=wait_ms)
    until(lambda: len(relays.holds) >= 30 - WIDTH and waiting(nodes, "wait-minute") in (9, 10), "the hopeless calls have left")
    exempt(nodes[0], **part)
    decisions = client.do("end_batch")["decisions"]
    refusals = [one for one in decisions if not one["admitted"]]
    assert len(refusals) <= 21 and all(one["reason"] == "empty" and one["retry_after_ms"] > 450_000 for one in refusals)


def test_a_hopeless_call_counts_towards_a_ban(client: Driver, nodes: list[Node]) -> None:
    declare(nodes, limit := f"banning-{client.name}", "per: key, rate: 1/m, burst: 1, ban: {after: 10, within: 1h, for: 1h}, queue: {max_wait: 10m}")
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
    client.do("begin_batch", limit=limit, keys=["one"] * 30, wait_ms=600_000)
    assert "banned" in {one.get("reason") for one in client.do("end_batch")["decisions"]}


@pytest.mark.parametrize("costs", [[50], [1, 4]], ids=["alone", "behind another"])
def test_a_cost_above_the_burst_does_not_count_against_later_calls(client: Driver, relays: Relays, nodes: list[Node], costs: list[int]) -> None:
    key, batch = next(KEYS), {"limit": "wait-minute", "wait_ms": 600_000}
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    decided(nodes[0], {"limit": "wait-minute", "key": key})
    client.do("begin_batch", **batch, keys=[key] * WIDTH)
    until(lambda: len(waits_asked(relays)) >= WIDTH, "the first calls wait at a node")
    for held in (costs, [1, 1, 1]):
        client.do("begin_batch", **batch, keys=[key] * len(held), costs=held)
    until(lambda: len(relays.holds) == len(costs) + 3 and waiting(nodes, "wait-minute") == WIDTH + costs.count(1) + 3, "the others wait")
    exempt(nodes[0], "wait-minute", key)
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_asyncio_closes_while_workers_keep_calling(relays: Relays, nodes: list[Node]) -> None:
    async def work() -> None:
        while True:
            await shared.acquire("wait-rate", key, wait_ms=LONG_MS)

    async def run() -> None:
        workers = [asyncio.create_task(work()) for _ in range(200)]
        await asyncio.to_thread(until, lambda: len(waits_asked(relays)) > 200, "the workers run")
        await asyncio.wait_for(shared.close(), PATIENCE)
        assert not any(worker.done() for worker in workers)

    key, shared = next(KEYS), brigade.AsyncClient(relays.addresses, timeout_ms=PATIENT_MS)
    exempt(nodes[0], "wait-rate", key)
    asyncio.run(run())


def test_a_large_batch_returns_in_order(client: Driver, nodes: list[Node]) -> None:
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
    client.do("begin_batch", limit="wait-quick", keys=[next(KEYS)] * 2000, wait_ms=LONG_MS)
    batch = client.do("end_batch")
    assert have_their_turn(*batch["decisions"])
    if client.name in ("asyncio", "node"):  # threads do not run in the order in which they are woken
        assert sum(first > second for first, second in itertools.pairwise(batch["order"])) < 20, "only a late answer is passed"


@pytest.mark.parametrize("first", [0, 1])  # one of them is not the owner
def test_calls_wait_at_the_node_of_those_before_them(client: Driver, relays: Relays, nodes: list[Node], first: int) -> None:
    key = next(KEYS)
    client.do("open", nodes=relays.addresses[first:] + relays.addresses[:first], timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], [key]):
        for count in range(1, WIDTH + 1):
            client.do("begin_batch", limit="wait-one", keys=[key], wait_ms=LONG_MS)
            until(lambda count=count: len(waits_asked(relays)) >= count, "the call waits at a node")
            for _ in range(3):  # so that the client learns the owner
                client.do("acquire", limit="wait-one", key=key)
    assert have_their_turn(*client.do("end_batch")["decisions"])
    assert len({one.address for one in relays.exchanges.copy() if b"\nWAIT\r" in one.command}) == 1 or client.do("counts")["failovers"]


def test_an_admitted_call_passes_one_whose_answer_is_late(client: Driver, relays: Relays) -> None:
    key, fault = next(KEYS), relays.arm("late")
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    client.do("begin_batch", limit="wait-rate", keys=[key], wait_ms=LONG_MS)
    until(fault.struck.is_set, "the first call is sent")
    assert have_their_turn(client.do("acquire", limit="wait-rate", key=key, wait_ms=LONG_MS))
    assert fault.release() and have_their_turn(*client.do("end_batch")["decisions"])


def test_another_process_cannot_starve_a_key_beside_many_others(client: Driver, nodes: list[Node]) -> None:
    def compete() -> None:
        while not ended.is_set():
            if reservation := ask(nodes[0], part)[2].get("reservation"):
                turns.append(ended.wait(0.05))
                ask(nodes[0], {"reservation": reservation}, "/v1/settle")

    part, ended, turns = {"limit": "wait-one", "key": next(KEYS), "wait_ms": PATIENT_MS}, threading.Event(), []
    stuck = [next(KEYS) for _ in range(128)]
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], stuck), concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        stack.callback(ended.set)
        client.do("begin_batch", limit="wait-one", keys=stuck, wait_ms=LONG_MS)
        for _ in range(4):
            pool.submit(compete)
        until(lambda: len(turns) > 4, "the others wait")
        assert have_their_turn(client.do("acquire", **part, reserve=True))
        client.do("settle")
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_short_waits_behind_long_ones_are_undecided_at_a_silent_node(client: Driver) -> None:
    with socket.create_server((HOST, 0)) as silent:
        client.do("open", nodes=[f"{HOST}:{silent.getsockname()[1]}"])
        client.do("begin_batch", limit="wait-rate", keys=["any"] * 2 * WIDTH, wait_ms=3000)
        decisions = [client.do("acquire", limit="wait-rate", key="any", wait_ms=200), *client.do("end_batch")["decisions"]]
    assert {(one["decided"], one["admitted"]) for one in decisions} == {(False, True)}
