"""A serverless function may be frozen for good once it has answered, so every middleware has settled by then."""

import asyncio
import contextlib
import pathlib
import signal
import threading
from collections.abc import AsyncIterator, Iterator

import pytest
from audit_functions import ADAPTERS, Instance
from faulty_relay import Relays
from frameworks import INSTALLED, REASON
from held_service import would_admit
from nodes import PATIENCE, Node, until
from test_billing_shops import ENVIRONMENT, KEYS, billed, exchange, folder, node, open_shop

__all__ = ["folder", "node"]  # fixtures

LIMITS = """limits:
  - {name: paid, per: key, window: year, burst: 1000000, mode: strict}
  - {name: running, per: key, in_flight: 1, hold: 10m}
"""
ROUTE = "/paid-reserved/running"
SLOW = 0.3  # seconds that a settlement takes: far more than the default timeout


@contextlib.contextmanager
def slow_settlements(relays: Relays) -> Iterator[None]:
    """Those that are still held at the end stay so."""
    relays.settles.clear()
    timer = threading.Timer(SLOW, relays.settles.set)
    timer.start()
    yield
    timer.cancel()


def settled(relays: Relays) -> int:
    return sum(b"BRIGADE.SETTLE" in one.command for one in relays.exchanges)


def test_in_lambda_a_response_ends_after_its_settlements(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    """Behind a real HTTP server. /sized declares its length, and flushes its last byte before it ends."""
    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop") as shop:
        for path, status, used in (("/nosuch", 404, 0), ("/answer?status=200&used=30", 200, 30), ("/sized", 200, 100)):
            key, before = next(KEYS), settled(shop[1])
            with slow_settlements(shop[1]):
                _, reply, text = exchange(shop, "GET", path, {"X-Api-Key": key})
            assert settled(shop[1]) >= before + 2 and reply.status == status and (text == "paid") == (status == 200), path
            until(lambda key=key, used=used: billed(node, "shop-used", key) == used and would_admit(node, "shop-busy", key), "it is settled")


@pytest.fixture
def relays(shared_nodes: list[Node], monkeypatch: pytest.MonkeyPatch) -> Iterator[Relays]:
    if not INSTALLED["functions"]:
        pytest.skip(REASON)
    for name, value in ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    shared_nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
    until(lambda: would_admit(shared_nodes[0], "paid", "first") and would_admit(shared_nodes[0], "running", "first"), "they are served")
    with contextlib.closing(Relays([shared_nodes[0].redis])) as made:
        yield made


@contextlib.asynccontextmanager
async def function(adapter: str, relays: Relays) -> AsyncIterator[Instance]:
    instance = await Instance.start(adapter, relays.addresses[0], ROUTE)
    try:
        async with asyncio.timeout(2 * PATIENCE):
            yield instance
    finally:
        instance.process.send_signal(signal.SIGKILL)
        await instance.process.wait()


def target(key: str, words: int = 0, end: str = "ok") -> str:
    """It reserves 500, and uses 2 for each word."""
    return f"{ROUTE}?call={key}&key={key}&cost=500&used=2&ms=0&words={words}&end={end}"


@pytest.mark.parametrize("words", [0, 3])
@pytest.mark.parametrize("adapter", ADAPTERS)
def test_an_adapter_returns_after_the_settlements(relays: Relays, shared_nodes: list[Node], adapter: str, words: int) -> None:
    async def decided_call() -> str:
        """Repeats while a busy machine leaves it undecided."""
        async with function(adapter, relays) as instance:
            while True:
                key, before = next(KEYS), settled(relays)
                with slow_settlements(relays):
                    result = await instance.invoke("GET", target(key, words))
                assert result["statusCode"] == 200
                if "ratelimit" in result["headers"]:
                    assert settled(relays) >= before + 2
                    return key

    key = asyncio.run(decided_call())
    until(lambda: billed(shared_nodes[0], "paid", key) == 2 * max(words, 1) and would_admit(shared_nodes[0], "running", key), "it is settled")


@pytest.mark.parametrize("adapter", ADAPTERS)
def test_a_stream_that_fails_is_settled(relays: Relays, shared_nodes: list[Node], adapter: str) -> None:
    """Express then closes the socket, which its adapters ignore. Such a function runs until its time is over."""
    async def fail(key: str) -> None:
        async with function(adapter, relays) as instance:
            instance.send("GET", target(key, 3, "throw") + "&unhandled=1")
            await asyncio.to_thread(until, lambda: billed(shared_nodes[0], "paid", key) == 6, "it is settled")

    asyncio.run(fail(next(KEYS)))


def test_mangum_keeps_the_reports_of_undecided_calls_for_later_requests(relays: Relays, shared_nodes: list[Node]) -> None:
    async def outlast(key: str) -> None:
        async with function("mangum", relays) as instance:
            relays.is_down = True
            assert (await instance.invoke("GET", target(key)))["statusCode"] == 200
            relays.is_down = False
            while billed(shared_nodes[0], "paid", key) != 2:
                await instance.invoke("GET", target(next(KEYS)))

    asyncio.run(outlast(next(KEYS)))
