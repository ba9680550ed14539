"""A serverless function may be frozen for good once it has answered, so every middleware has settled by then."""

import asyncio
import contextlib
import itertools
import pathlib
import re
import signal
import subprocess
import threading
from collections.abc import AsyncIterator, Iterator

import pytest
from lib.audit_functions import ADAPTERS, Instance
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import would_admit
from lib.nodes import HOST, PATIENCE, Node, free_ports, until
from test_billing_shops import ENVIRONMENT, HERE, KEYS, PREFLIGHT, SHOPS, billed, exchange, folder, node, open_shop

__all__ = ["folder", "node"]  # fixtures

LIMITS = """limits:
  - {name: paid, per: key, window: year, burst: 1000000, mode: strict}
  - {name: running, per: key, in_flight: 1, hold: 10m}
  - {name: held, in_flight: 100}
"""
ROUTE = "/paid-reserved/running"
SERVLETS = ["tomcat", "jetty"]
SLOW = 0.3  # seconds that a settlement takes: far more than the default timeout
SILENCE_MS = 3000  # a timeout in half of which a busy machine delivers a report


@contextlib.contextmanager
def slowly(passes: threading.Event) -> Iterator[None]:
    """Commands that are still held at the end stay so."""
    passes.clear()
    timer = threading.Timer(SLOW, passes.set)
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
            with slowly(shop[1].settles):
                _, reply, text = exchange(shop, "GET", path, {"X-Api-Key": key})
            assert settled(shop[1]) >= before + 2 and reply.status == status and (text == "paid") == (status == 200), path
            until(lambda key=key, used=used: billed(node, "shop-used", key) == used and would_admit(node, "shop-busy", key), "it is settled")


@pytest.mark.parametrize("folder", [*SHOPS, "jetty"], indirect=True)
def test_in_lambda_a_handler_cannot_complete_its_response(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    """/early flushes its response, and in a servlet closes its stream, or with `text` its writer. Asynchronous servlets do so
    with the response of startAsync(), in another thread or after a dispatch."""
    paths = ["/early", "/async/early", "/dispatched/early"] if folder.name in SERVLETS else ["/early"]
    answers = (("GET", 200), ("GET", 204), ("GET", 304), ("HEAD", 200))
    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop") as shop:
        for path, (method, status), more in itertools.product(paths, answers, ("", "&text=1")):
            before, has_body = settled(shop[1]), (method, status) == ("GET", 200)
            with slowly(shop[1].settles):
                _, reply, text = exchange(shop, method, f"{path}?status={status}{more}", {"X-Api-Key": next(KEYS)})
            assert settled(shop[1]) >= before + (1 if method == "HEAD" else 2), (path, method, status, more)  # a HEAD takes no slot
            assert (reply.status, text) == (status, "paid" * has_body)
        before = settled(shop[1])
        with slowly(shop[1].settles):
            reply = exchange(shop, "HEAD", "/page?size=1000000", {"X-Api-Key": next(KEYS)})[1]
        assert settled(shop[1]) > before and reply.status == 200 and reply.getheader("Content-Length") in (None, "1000000")


@pytest.mark.parametrize("folder", SERVLETS, indirect=True)
def test_nor_can_a_redirect_or_an_error(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop") as shop:
        for then, status in (("redirect", 302), ("error", 404), ("throw", 500)):
            before = settled(shop[1])
            with slowly(shop[1].settles):
                reply = exchange(shop, "GET", f"/page?size=4&then={then}", {"X-Api-Key": next(KEYS)})[1]
            assert reply.status == status and settled(shop[1]) >= before + 2, then
            assert status != 302 or reply.getheader("Location", "").endswith("/health")


@pytest.mark.parametrize("folder", SERVLETS, indirect=True)
def test_nor_can_an_asynchronous_timeout(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop") as shop:
        for path, status, used in (("/async/forgotten", 500, 0), ("/async/rescued", 200, 30)):
            key, before = next(KEYS), settled(shop[1])
            with slowly(shop[1].settles):
                assert exchange(shop, "GET", path, {"X-Api-Key": key})[1].status == status and settled(shop[1]) >= before + 2, path
            until(lambda key=key, used=used: billed(node, "shop-used", key) == used, "it is billed")


@pytest.mark.parametrize("folder", SERVLETS, indirect=True)
def test_nor_can_a_preflight_on_trial(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    """Only shop-busy has a key. /stream writes until that fails."""
    paths = ["/stream?status=204", "/stream?status=200", "/early?status=204", "/async/early?status=200", "/early?status=200&text=1"]
    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop") as (port, relays):
        for path in paths:
            key, before = next(KEYS), settled(relays)
            with slowly(relays.settles):
                _, reply, text = exchange((port, relays), "OPTIONS", path, {**PREFLIGHT, "X-Visitor": key})
            assert settled(relays) > before and text == "" and f"status={reply.status}" in path, path


@pytest.mark.parametrize("folder", SERVLETS, indirect=True)
def test_nor_can_the_body_that_a_servlet_writes_for_a_head(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    """A container sends the headers once the body overflows its buffer. Tomcat holds them over HTTP/1.1, but not over HTTP/2."""
    version = "--http2-prior-knowledge" if folder.name == "tomcat" else "--http1.1"

    def ask(path: str, key: str, *flags: str) -> tuple[str, list[str], int]:
        reply = subprocess.check_output(["curl", "--silent", "--include", version, "--max-time", str(PATIENCE), *flags,
                                         "--header", f"X-Api-Key: {key}", f"{HOST}:{port}{path}"])
        head, _, body = reply.partition(b"\r\n\r\n")
        return head.decode().split()[1], re.findall(r"(?i)content-length: (\d+)", head.decode()), len(body)

    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop") as (port, relays):
        for path in ("/page?size=4", "/page?size=100000", "/page?size=100000&text=1", "/dispatched/page?size=100000"):
            key, before = next(KEYS), settled(relays)
            with slowly(relays.settles):
                status, length, _ = ask(path, key, "--head")
            assert settled(relays) > before and status == "200" and length in ([], [str(ask(path, next(KEYS))[2])]), path
            until(lambda key=key: billed(node, "shop-used", key) == 30, "it is billed")
        for then in ("reset", "resetBuffer", "error", "redirect", "throw"):
            path = f"/page?size=4&then={then}"
            assert ask(path, next(KEYS), "--head")[1] in ([], [str(ask(path, next(KEYS))[2])]), path


def test_nor_can_it_over_http2(node: Node, shared_nodes: list[Node]) -> None:
    """Node then sends headers as soon as they are written."""
    if not INSTALLED["node"]:
        pytest.skip(REASON)
    (port,) = free_ports(1)
    curl = ["curl", "--silent", "--include", "--http2-prior-knowledge", "--max-time", str(PATIENCE), "--header"]
    with contextlib.closing(Relays([shared_nodes[0].redis])) as relays, subprocess.Popen(
            ["node", HERE / "shop.js", "fastify", str(port), relays.addresses[0], str(int(1000 * PATIENCE))],
            env={**ENVIRONMENT, "ONLY": "", "HTTP2": "yes", "AWS_LAMBDA_FUNCTION_NAME": "shop"}) as shop:
        def get(path: str, *flags: str) -> str:
            command = [*curl, f"X-Api-Key: {next(KEYS)}", *flags, f"{HOST}:{port}{path}"]
            return subprocess.run(command, capture_output=True, text=True, check=False).stdout

        try:
            until(lambda: get("/health"), "it is up")
            for status, flags in ((200, []), (204, []), (304, []), (200, ["--head"])):
                before = settled(relays)
                with slowly(relays.settles):
                    text = get(f"/early?status={status}", *flags)
                assert settled(relays) >= before + (1 if flags else 2) and text.startswith(f"HTTP/2 {status}") and "x-early: yes" in text
                assert text.endswith("paid") == (status == 200 and not flags)
            before = settled(relays)
            with slowly(relays.settles):
                assert get("/page?size=1000000", "--head").startswith("HTTP/2 200") and settled(relays) > before
        finally:
            shop.kill()


@pytest.mark.parametrize("folder", ["go"], indirect=True)
def test_nor_can_the_body_that_it_writes_for_a_head(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    """Over HTTP/2, Go ends the response to a HEAD once the body overflows a buffer of 4 KB. /piped writes until that fails."""
    (port,) = free_ports(1)

    def head(path: str, key: str) -> str:
        return subprocess.check_output(["curl", "--silent", "--head", "--http2", "--insecure", "--max-time", str(PATIENCE),
                                        "--header", f"X-Api-Key: {key}", f"https://{HOST}:{port}{path}"], text=True)

    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop", HTTP2_PORT=str(port)) as (_, relays):
        for path in ("/page?size=4", "/page?size=5000", "/page?size=5000&copy=1", "/page?size=1000000", "/piped"):
            before = settled(relays)
            with slowly(relays.settles):
                text = head(path, next(KEYS))
            assert settled(relays) > before and text.startswith("HTTP/2 200") and "content-type: text/plain" in text, path
            assert re.findall(r"content-length: (\d+)", text) == (["4"] if path == "/page?size=4" else []), path
        key = next(KEYS)
        relays.arm("lost")
        with slowly(relays.reports):
            head("/page?size=5000", key)
        assert any(b"BRIGADE.USED" in one.command and key.encode() in one.command for one in relays.exchanges)


def test_in_lambda_a_response_ends_after_the_pending_reports(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    def is_reported(key: str) -> bool:
        reports = b"".join(one.command for one in shop[1].exchanges if b"BRIGADE.USED" in one.command and key.encode() in one.command)
        return b"shop-used" in reports and b"shop-fixed" in reports

    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop") as shop:
        for fault in ("dropped", "lost", "down"):
            key = next(KEYS)
            if fault == "down":  # nobody can take the report, so the next request delivers it
                shop[1].is_down = True
                assert exchange(shop, "GET", "/answer?status=200&used=30", {"X-Api-Key": key})[1].status == 200
                shop[1].is_down = False
            else:
                shop[1].arm(fault)
            with slowly(shop[1].reports):
                _, reply, text = exchange(shop, "GET", "/answer?status=200&used=30", {"X-Api-Key": next(KEYS) if fault == "down" else key})
            assert (reply.status, text) == (200, "paid") and is_reported(key), fault
            until(lambda key=key: billed(node, "shop-used", key) == 30 and would_admit(node, "shop-busy", key), "it is billed")


def test_in_lambda_a_report_does_not_wait_for_a_silent_node(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    """The node has decided, and its answer never comes. Another one takes the report, and frees the slot."""
    with open_shop(folder, shared_nodes, SILENCE_MS, AWS_LAMBDA_FUNCTION_NAME="shop") as shop:
        key, fault = next(KEYS), shop[1].arm("frozen late")
        assert exchange(shop, "GET", "/answer?status=200&used=30", {"X-Api-Key": key})[1].status == 200
        shop[1].is_down = True  # as good as frozen
        until(lambda: billed(node, "shop-used", key) == 30 and would_admit(node, "shop-busy", key), "it is billed")
        fault.release()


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


def test_in_node_a_held_answer_cannot_change(relays: Relays, shared_nodes: list[Node]) -> None:
    until(lambda: would_admit(shared_nodes[0], "held"), "it is served")
    subprocess.run(["node", HERE.parent / "held_responses.js", relays.addresses[0]], check=True, timeout=5 * PATIENCE)
    assert settled(relays) > 0


@pytest.mark.parametrize("folder", ["fastapi"], indirect=True)
def test_nor_can_a_timeout_take_it_back(folder: pathlib.Path, node: Node, shared_nodes: list[Node]) -> None:
    with open_shop(folder, shared_nodes, int(1000 * PATIENCE), AWS_LAMBDA_FUNCTION_NAME="shop") as shop, slowly(shop[1].settles):
        assert exchange(shop, "GET", "/hurried/", {"X-Api-Key": next(KEYS)})[2] == "paid" and settled(shop[1]) >= 2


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
                with slowly(relays.settles):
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


@pytest.mark.parametrize("adapter", ADAPTERS)
def test_an_adapter_returns_after_the_report_of_an_undecided_call(relays: Relays, shared_nodes: list[Node], adapter: str,
                                                                  monkeypatch: pytest.MonkeyPatch) -> None:
    async def last_call(key: str) -> None:
        async with function(adapter, relays) as instance:
            relays.arm("lost")
            with slowly(relays.reports):
                assert "ratelimit" not in (await instance.invoke("GET", target(key)))["headers"]

    monkeypatch.setenv("TIMEOUT_MS", str(int(1000 * PATIENCE)))
    asyncio.run(last_call(key := next(KEYS)))
    until(lambda: billed(shared_nodes[0], "paid", key) == 2 and would_admit(shared_nodes[0], "running", key), "it is billed")


def test_mangum_keeps_the_reports_of_undecided_calls_for_later_requests(relays: Relays, shared_nodes: list[Node]) -> None:
    async def outlast(key: str) -> None:
        async with function("mangum", relays) as instance:
            relays.is_down = True
            assert (await instance.invoke("GET", target(key)))["statusCode"] == 200
            relays.is_down = False
            while billed(shared_nodes[0], "paid", key) != 2:
                await instance.invoke("GET", target(next(KEYS)))

    asyncio.run(outlast(next(KEYS)))
