"""A large batch of waiting calls in asyncio costs each call the same work, and its own load does not make it give up a node."""

import asyncio
import contextlib
import gc
import pathlib
import signal
import sys
import time
from collections.abc import Iterator
from typing import Any
from unittest import mock

import pytest
from lib.decisions import peek
from lib.nodes import PATIENCE, Node, cluster, until
from test_waiting_calls import KEYS, addresses

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "clients/python"))

from brigade import AsyncClient
from brigade._channel import DECIDING_MAX, Channel, Errand, Host
from brigade._requests import OPENING, Ask, Charge
from brigade._waiting_call import WaitingCall

LONG_MS = 600_000
BATCH = 12 * DECIDING_MAX


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, "--shards", "1", limits="limits: [{name: mail, per: key, rate: 1/h, burst: 1, queue: {max_wait: 1s}}]") as (started,):
        until(lambda: peek(started, "mail", "first")[0], "the node serves")
        yield started


def connect(node: Node, timeout_ms: float = 1000 * PATIENCE) -> Any:
    return AsyncClient(addresses([node]), undecided="refuse", timeout_ms=timeout_ms)


def batch_of(client: Any, wait_ms: float = LONG_MS) -> list[asyncio.Task[Any]]:
    return [asyncio.create_task(client.acquire("mail", next(KEYS), wait_ms=wait_ms)) for _ in range(BATCH)]


def begun_calls() -> int:
    return sum(type(one) is WaitingCall for one in gc.get_objects())


@contextlib.contextmanager
def frozen(node: Node) -> Iterator[None]:
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


def test_a_batch_begins_bit_by_bit_and_leaves_no_garbage(node: Node) -> None:
    async def run() -> None:
        async with connect(node) as client:
            before, batch = begun_calls(), batch_of(client)
            await asyncio.sleep(0)
            assert begun_calls() - before == DECIDING_MAX
            assert all(one.admitted for one in await asyncio.gather(*batch))
            assert begun_calls() == before

    gc.disable()
    try:
        asyncio.run(run())
    finally:
        gc.enable()


def test_a_later_call_does_not_overtake_the_batch(node: Node) -> None:
    async def run() -> None:
        async with connect(node) as client:
            key, batch = next(KEYS), batch_of(client)
            earlier = asyncio.create_task(client.acquire("mail", key, wait_ms=LONG_MS))
            await batch[BATCH // 2]
            assert not (await client.acquire("mail", key, wait_ms=LONG_MS)).admitted and (await earlier).admitted

    asyncio.run(run())


@pytest.mark.parametrize("how", ["close", "cancel", "silence"])
def test_calls_that_have_not_begun_end_like_the_others(node: Node, how: str) -> None:
    async def run() -> None:
        async with connect(node, 80 if how == "silence" else 1000 * PATIENCE) as client:
            with frozen(node):
                batch = batch_of(client, 100 if how == "silence" else LONG_MS)
                await asyncio.sleep(0)
                if how == "close":
                    await client.close()
                for task in batch if how == "cancel" else ():
                    task.cancel()
                await asyncio.wait_for(asyncio.wait(batch), PATIENCE)
            assert all(task.cancelled() if how == "cancel" else not (task.result().decided or task.result().admitted) for task in batch)
            assert (await client.acquire("mail", next(KEYS), wait_ms=LONG_MS)).admitted

    asyncio.run(run())


@pytest.mark.parametrize("wait_ms", [0, LONG_MS])
def test_a_connection_opens_although_each_turn_of_the_loop_is_long(node: Node, wait_ms: int) -> None:
    async def run() -> None:
        loop, late = asyncio.get_running_loop(), 0.0
        async with connect(node, 1000 * OPENING) as client:
            with mock.patch.object(loop, "time", lambda: time.monotonic() + late):
                call = asyncio.create_task(client.acquire("mail", next(KEYS), wait_ms=wait_ms))
                for _ in range(4):
                    late += OPENING
                    await asyncio.sleep(0)
                assert (await call).admitted and client.counts.failovers == 0

    asyncio.run(run())


def test_only_the_first_unsent_calls_watch_their_node() -> None:
    """As when all the calls of a node that has crashed come to the next one at once."""
    channel = Channel(mock.Mock(token=None, is_fallback=False), Host(contextlib.nullcontext(), mock.Mock, lambda _: mock.Mock(), mock.Mock()))
    ask, ends = Ask(None, [], 1.0, 1.0, charge=Charge(False, None, False, False)), time.monotonic() + LONG_MS / 1000
    events = [mock.Mock() for _ in range(2 * DECIDING_MAX)]
    calls = [channel.exchange(Errand(list, event, lambda _: None), ask, ends, 1.0) for event in events]
    assert [next(call).seconds < PATIENCE for call in calls] == [True] * DECIDING_MAX + [False] * DECIDING_MAX
    calls[0].close()
    assert [event.set.called for event in events[DECIDING_MAX:]] == [True] + [False] * (DECIDING_MAX - 1)
    assert next(calls[DECIDING_MAX]).seconds < PATIENCE
