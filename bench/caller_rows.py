"""Row 50: what a decision costs the application's own process, beside the library that it would use with Redis."""
import argparse
import asyncio
import contextlib
import functools
import os
import random
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable

from measure import Line, NotHere, alternate, less, median
from servers import HOST, ROOT, Bench, tool

sys.path.append(str(ROOT / "clients/python"))

import brigade

LIBRARIES = ROOT / "build/tools"
PYTHON_CALLS, NODE_CALLS = 1600, 6400
CALLERS = (1, 32)
Run = Callable[[], float]  # returns the microseconds of CPU for each call


def new_keys(count: int) -> list[str]:
    return [f"user:{random.randrange(10**12)}" for _ in range(count)]


def is_admitted(answer: brigade.Decision | bool) -> bool:
    return answer if isinstance(answer, bool) else answer.decided and answer.admitted


def blocking(ask: Callable[[str], brigade.Decision | bool], calls: int) -> float:
    keys, begun = new_keys(calls), time.process_time()
    assert all(is_admitted(ask(key)) for key in keys)
    return 1e6 * (time.process_time() - begun) / calls


def awaiting(runner: asyncio.Runner, ask: Callable[[str], Awaitable[brigade.Decision | bool]], calls: int, callers: int) -> float:
    async def work() -> None:
        for key in keys:
            assert is_admitted(await ask(key))

    async def all_callers() -> None:
        await asyncio.gather(*(work() for _ in range(callers)))

    keys, begun = iter(new_keys(calls)), time.process_time()
    runner.run(all_callers())
    return 1e6 * (time.process_time() - begun) / calls


def in_node(side: str, addresses: str, calls: int, callers: int) -> float:
    command = [tool("node", "nodejs"), str(ROOT / "bench/caller.js"), side, addresses, str(callers), str(calls)]
    return float(subprocess.check_output(command, env={**os.environ, "NODE_PATH": str(LIBRARIES / "node_modules")}))


def compared(options: argparse.Namespace, what: str, ours: Run, theirs: Run) -> Line:
    own, peer = map(median, alternate(options.runs, ours, theirs))
    line: Line = less(50, what, own, peer, "us", 1)
    return line


def python_lines(options: argparse.Namespace, nodes: str, redis: str) -> list[Line]:
    sys.path.append(str(LIBRARIES / "python"))
    import limits.aio.strategies

    calls, rate = options.scaled(PYTHON_CALLS), limits.parse("100/minute")
    with contextlib.closing(brigade.Client(nodes, timeout_ms=30_000)) as client:
        limiter = limits.strategies.FixedWindowRateLimiter(limits.storage.storage_from_string(f"redis://{redis}"))
        asks = functools.partial(client.acquire, "minute"), functools.partial(limiter.hit, rate)
        lines = [compared(options, "Python, threads, 1 at once: CPU of the caller, beside `limits`",
                          *(functools.partial(blocking, ask, calls) for ask in asks))]
    with asyncio.Runner() as runner:
        storage = limits.storage.storage_from_string(f"async+redis://{redis}", implementation="redispy")
        awaited = (functools.partial(brigade.AsyncClient(nodes, timeout_ms=30_000).acquire, "minute"),
                   functools.partial(limits.aio.strategies.FixedWindowRateLimiter(storage).hit, rate))
        return lines + [compared(options, f"Python, asyncio, {callers} at once: CPU of the caller, beside `limits`",
                                 *(functools.partial(awaiting, runner, ask, calls, callers) for ask in awaited)) for callers in CALLERS]


def row_50(options: argparse.Namespace) -> list[Line]:
    """Each request has a new key of a 100/m limit, at three nodes or at one Redis."""
    if not all((LIBRARIES / name).exists() for name in ("python", "node_modules")):
        raise NotHere("it needs the libraries of `scripts/setup frameworks`")
    with Bench() as bench:
        cluster = bench.cluster(3)
        cluster[0].apply([{"name": "minute", "per": "key", "rate": "100/m", "burst": 100}])
        nodes, redis = ",".join(f"{HOST}:{node.redis}" for node in cluster), f"{HOST}:{bench.redis().port}"
        calls = options.scaled(NODE_CALLS)
        return python_lines(options, nodes, redis) + [
            compared(options, f"Node, {callers} at once: CPU of the caller, beside rate-limiter-flexible",
                     functools.partial(in_node, "brigade", nodes, calls, callers), functools.partial(in_node, "redis", redis, calls, callers))
            for callers in CALLERS]
