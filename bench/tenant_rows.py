"""Row 49: fifty tenants share a rate through a rolling restart, and two of them have a backlog."""
import argparse
import asyncio
import random
import sys
import time
from typing import NamedTuple

from keyed_rows import alone
from measure import CannotRun, Line, above
from servers import HOST, ROOT, Bench, Node, await_true

sys.path.append(str(ROOT / "clients/python"))

from brigade.aio import AsyncClient

ROW = 49
SECONDS = 40
TENANTS, BUSY, BACKLOG = 50, 2, 1000
RATE = 50  # of all; the backlogs outlast the run
QUIET_RATE = 0.4  # of each other tenant
QUIET_WAIT_MS, BUSY_WAIT_MS = 5000, 300_000
LIMITS = [{"name": "tenant", "per": "key", "rate": "30/s", "burst": 10, "queue": {"max_wait": "5m"}},
          {"name": "shared", "rate": f"{RATE}/s", "burst": RATE, "queue": {"max_wait": "5m"}}]


class Call(NamedTuple):
    admitted: bool
    asked: float
    answered: float


async def call(client: AsyncClient, tenant: int, wait_ms: int, delay: float) -> Call:
    await asyncio.sleep(delay)
    asked = time.monotonic()
    turn = await client.acquire_all([{"limit": "tenant", "key": str(tenant)}, {"limit": "shared"}], wait_ms=wait_ms)
    return Call(turn.admitted, asked, time.monotonic())


def restart_each(nodes: list[Node], seconds: float) -> None:
    for node in nodes:
        time.sleep(seconds / 6)
        node.stop()
        node.start()
        await_true(node.ready, f"{node.name} was not ready again")


async def play(nodes: list[Node], seconds: float, backlog: int) -> list[Line]:
    addresses = [f"{HOST}:{node.redis}" for node in nodes]
    dice, ramp = random.Random(1), seconds / 10
    async with (AsyncClient(addresses, undecided="refuse", timeout_ms=2000) as workers,
                AsyncClient(addresses, undecided="refuse", timeout_ms=2000) as site):
        jobs = [asyncio.create_task(call(workers, tenant, BUSY_WAIT_MS, ramp * number / backlog))
                for number in range(backlog) for tenant in range(BUSY)]
        await asyncio.sleep(ramp)
        begun = time.monotonic()
        calls = asyncio.gather(*(call(site, tenant, QUIET_WAIT_MS, dice.uniform(0, seconds))
                                 for tenant in range(BUSY, TENANTS) for _ in range(max(1, round(QUIET_RATE * seconds)))))
        await asyncio.to_thread(restart_each, nodes, seconds)
        quiet = await calls
        busy = [job.result() for job in jobs if job.done()]
        for job in jobs:
            job.cancel()
        await asyncio.gather(*jobs, return_exceptions=True)
    waits = [one.answered - one.asked for one in quiet if one.admitted]
    if not waits:
        raise CannotRun("no quiet tenant was served")
    used = sum(one.admitted and begun <= one.answered < begun + seconds for one in [*quiet, *busy])
    return [above(ROW, "calls of the quiet tenants that were served", 100 * len(waits) / len(quiet), "%", 99),
            above(ROW, "use of the shared rate", 100 * used / (RATE * seconds), "%", 95),
            alone(ROW, "longest wait of a quiet tenant", 1000 * max(waits), "ms"),
            alone(ROW, "jobs of the backlogs that were refused", sum(not one.admitted for one in busy), "")]


def row_49(options: argparse.Namespace) -> list[Line]:
    with Bench() as bench:
        nodes = bench.cluster(3)
        for node in nodes:
            node.apply(LIMITS)
        return asyncio.run(play(nodes, SECONDS / options.scale, max(1, options.scaled(BACKLOG))))
