"""In every language, the rules of a limit's queue also hold for the calls that wait in the client."""

import asyncio
import concurrent.futures
import contextlib
import itertools
import socket
import statistics
import sys
import threading
import time
from collections.abc import Iterator
from unittest import mock

import pytest
from lib.decisions import decided
from lib.faulty_relay import Relays
from lib.language_drivers import ROOT, Driver
from lib.nodes import HOST, PATIENCE, Node, Redis, ask, until
from test_charged_once import BURST, CANCELLING, left
from test_many_waits import LONG_MS, QUEUE_FULL, SEATS, have_their_turn, slots_taken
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


def screenings(relays: Relays) -> int:
    return sum(b"\nQUEUE\r" in command for command in relays.commands.copy())


@contextlib.contextmanager
def screened(relays: Relays) -> Iterator[None]:
    """Leaves the client some time to act on the answer."""
    before = screenings(relays)
    yield
    until(lambda: screenings(relays) > before, "the client screens the new calls")
    time.sleep(0.2)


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


def test_time_in_the_client_counts_towards_max_wait(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    key = next(KEYS)
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], [key], "wait-brief"):
        client.do("begin_batch", limit="wait-brief", keys=[key] * 200, wait_ms=LONG_MS)
        assert {one["reason"] for one in client.do("end_batch")["decisions"]} == {"no_slot"}
    assert sum(wait > 1000 for wait in waits_asked(relays)) < 100


def test_time_in_the_client_counts_towards_the_max_wait_of_several_limits(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    """If each call got a whole max_wait at a node, they would take longer than the test's patience."""
    def refusals() -> int:
        return sum(b"no_slot" in one.answer for one in relays.exchanges.copy() if b"ACQUIREALL" in one.command)

    key, count = next(KEYS), 2 * WIDTH * int(PATIENCE)
    parts = [{"limit": "wait-rate", "key": key}, {"limit": "wait-brief", "key": key}]
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], [key], "wait-brief"):
        for _ in range(count):
            client.do("begin_all", parts=parts, wait_ms=LONG_MS)
        until(lambda: refusals() >= count, "all are refused")
        # A call that leaves a stalled node is refused there too, and asks the next one twice (protocol 16.3).
        assert refusals() <= count + 2 * client.do("counts")["failovers"]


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
    with screened(relays):
        for _ in range(3 * WIDTH):
            client.do("begin_all", parts=parts, wait_ms=LONG_MS)
    assert client.do("acquire_all", parts=parts, wait_ms=1000)["reason"] == "empty"
    client.do("close")


def test_tenants_without_seats_keep_their_order_in_a_shared_queue(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    shared = f"ordered-{client.name}"
    nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{name: {shared}, rate: 40/s, burst: 1, max_pause: 1m, queue: {{max_wait: 10m}}}}]")
    until(lambda: ask(nodes[0], {"limit": shared, "for_ms": 60_000}, "/v1/pause")[0] == 200, "the shared limit is paused")
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    # The second wave arrives only when its tenants' first calls have ended. The last two get no seat at all.
    first, *others = [[next(KEYS) for _ in range(SEATS // 2)] for _ in range(4)]
    waves = [first, first[:SEATS // 4], *others]
    for wave, sent in zip(waves, [SEATS // 2, 0, SEATS, 0, 0], strict=True):
        with contextlib.nullcontext() if sent else screened(relays):
            for key in wave:
                client.do("begin_all", parts=[{"limit": "wait-rate", "key": key}, {"limit": shared}], wait_ms=LONG_MS)
            until(lambda sent=sent: len(waits_asked(relays)) >= sent, "the calls with seats are sent")
    nodes[0].cli("unban", shared)
    until(lambda: len(admitted_keys(relays)) == sum(map(len, waves)), "all have had their turn")
    turns = {key: iter([turn for turn, one in enumerate(admitted_keys(relays)) if one == key]) for key in admitted_keys(relays)}
    quartiles = [statistics.quantiles(next(turns[key]) for key in wave) for wave in waves]
    quartiles.append(quartiles.pop(1))
    assert all(earlier[-1] < later[0] for earlier, later in itertools.pairwise(quartiles))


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
    until(lambda: waits_asked(relays).count(0) >= 10, "the hopeless calls have had their last try")
    exempt(nodes[0], **part)
    decisions = client.do("end_batch")["decisions"]
    refusals = [one for one in decisions if not one["admitted"]]
    assert len(refusals) <= 21 and all(one["reason"] == "empty" and one["retry_after_ms"] > 450_000 for one in refusals)


def test_a_limit_that_is_short_for_a_while_does_not_cut_the_wait_for_several(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    key = next(KEYS)
    parts = [{"limit": "wait-never", "key": key}, {"limit": "wait-rate", "key": key}]
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    decided(nodes[0], {**parts[0], "cost": 10})
    faults = []
    for _ in range(WIDTH):
        faults.append(relays.arm("late"))
        client.do("begin_all", parts=parts, wait_ms=600_000)
        until(faults[-1].struck.is_set, "the call keeps its seat")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with screened(relays):
            held = pool.submit(client.do, "acquire_all", parts=parts, wait_ms=600_000)
        exempt(nodes[0], "wait-never", key)
        assert all(fault.release() for fault in faults) and have_their_turn(held.result())


@pytest.mark.parametrize("costs", [[50], [1, 4]], ids=["alone", "behind another"])
def test_a_cost_above_the_burst_does_not_count_against_later_calls(client: Driver, relays: Relays, nodes: list[Node], costs: list[int]) -> None:
    key, batch = next(KEYS), {"limit": "wait-minute", "wait_ms": 600_000}
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    decided(nodes[0], {"limit": "wait-minute", "key": key})
    client.do("begin_batch", **batch, keys=[key] * WIDTH)
    until(lambda: len(waits_asked(relays)) >= WIDTH, "the first calls wait at a node")
    for held in (costs, [1, 1, 1]):
        with screened(relays):
            client.do("begin_batch", **batch, keys=[key] * len(held), costs=held)
    exempt(nodes[0], "wait-minute", key)
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_asyncio_closes_while_workers_keep_calling(relays: Relays, nodes: list[Node]) -> None:
    async def work() -> None:
        while True:
            await shared.acquire("wait-rate", key, wait_ms=LONG_MS)

    async def run() -> None:
        workers = [asyncio.create_task(work()) for _ in range(200)]
        await asyncio.to_thread(until, lambda: screenings(relays), "calls are held")
        await asyncio.wait_for(shared.close(), PATIENCE)
        assert not any(worker.done() for worker in workers)

    key, shared = next(KEYS), brigade.AsyncClient(relays.addresses, timeout_ms=PATIENT_MS)
    exempt(nodes[0], "wait-rate", key)
    asyncio.run(run())


def test_asyncio_screens_again_after_all_tasks_were_cancelled(relays: Relays, nodes: list[Node]) -> None:
    async def run() -> None:
        async with brigade.AsyncClient(relays.addresses, timeout_ms=PATIENT_MS) as shared:
            for cancels_at_once in (True, False):
                calls = [asyncio.create_task(shared.acquire("wait-one", key, wait_ms=LONG_MS)) for _ in range(2 * WIDTH)]
                await (asyncio.sleep(0) if cancels_at_once else asyncio.to_thread(until, lambda: screenings(relays), "the client screens"))
                for task in asyncio.all_tasks() - {asyncio.current_task()}:
                    task.cancel()
                await asyncio.wait(calls)

    with slots_taken(nodes[0], [key := next(KEYS)]):
        asyncio.run(run())


def test_python_screens_again_after_it_had_no_thread_left(relays: Relays, nodes: list[Node]) -> None:
    def start(thread: threading.Thread) -> None:
        if threading.current_thread() is threading.main_thread():
            raise RuntimeError("can't start new thread")
        real_start(thread)

    key, real_start = next(KEYS), threading.Thread.start
    decided(nodes[0], {"limit": "wait-one", "key": key})
    with brigade.Client(relays.addresses, timeout_ms=PATIENT_MS) as shared, concurrent.futures.ThreadPoolExecutor(WIDTH + 1) as pool:
        try:
            for _ in range(WIDTH):
                pool.submit(shared.acquire, "wait-one", key, wait_ms=LONG_MS)
            until(lambda: len(waits_asked(relays)) >= WIDTH, "the first calls wait at a node")
            with mock.patch.object(threading.Thread, "start", start):
                assert not any(shared.acquire("wait-one", key, wait_ms=50).admitted for _ in range(3))
            with screened(relays):
                pool.submit(shared.acquire, "wait-one", key, wait_ms=LONG_MS)
        finally:
            exempt(nodes[0], "wait-one", key)


def test_an_old_node_serves_all_held_calls(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    key, relays.rejects_queue = next(KEYS), True
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], [key], "wait-ten"):
        client.do("begin_batch", limit="wait-ten", keys=[key] * 20, wait_ms=LONG_MS)
        until(lambda: screenings(relays), "the client asks for the terms")
    assert have_their_turn(*client.do("end_batch")["decisions"])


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


@pytest.mark.parametrize("client", CANCELLING, indirect=True)
def test_a_call_that_is_cancelled_behind_a_late_answer_is_not_billed(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    key, fault = next(KEYS), relays.arm("late")
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    client.do("begin_batch", limit="wait-bill", keys=[key], wait_ms=LONG_MS)
    until(fault.struck.is_set, "the first call is sent")
    is_cancelled = client.do("cancel", after_ms=40, limit="wait-bill", key=key, wait_ms=LONG_MS)["cancelled"]
    assert fault.release() and have_their_turn(*client.do("end_batch")["decisions"])
    client.do("close")
    until(lambda: left(nodes[0], "wait-bill", key) == BURST - 2 + is_cancelled, "only the calls that returned are billed")


def test_another_process_cannot_starve_a_key_without_a_seat(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    def compete() -> None:
        while not ended.is_set():
            ask(nodes[0], part)

    keys, part, ended = [next(KEYS) for _ in range(SEATS)], {"limit": "wait-turn", "key": next(KEYS), "wait_ms": PATIENT_MS}, threading.Event()
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], keys), concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        stack.callback(ended.set)
        client.do("begin_batch", limit="wait-one", keys=keys, wait_ms=LONG_MS)
        until(lambda: len(waits_asked(relays)) >= SEATS, "all seats are taken")
        for _ in range(2):
            pool.submit(compete)
        until(lambda: outlook(nodes[0], "wait-turn", str(part["key"]))[1] > 1100, "the others wait")
        assert have_their_turn(client.do("acquire", **part))
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_short_waits_behind_long_ones_are_undecided_at_a_silent_node(client: Driver) -> None:
    with socket.create_server((HOST, 0)) as silent:
        client.do("open", nodes=[f"{HOST}:{silent.getsockname()[1]}"])
        client.do("begin_batch", limit="wait-rate", keys=["any"] * 2 * WIDTH, wait_ms=3000)
        decisions = [client.do("acquire", limit="wait-rate", key="any", wait_ms=200), *client.do("end_batch")["decisions"]]
    assert {(one["decided"], one["admitted"]) for one in decisions} == {(False, True)}
