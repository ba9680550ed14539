"""Rows 39 and 40: the CPU time of the client packages, and what a client sees when its node dies."""
import argparse
import functools
import random
import statistics
import sys
import time
from typing import Any

from keyed_rows import alone
from measure import Line, alternate, cpu_seconds, told
from servers import HOST, ROOT, Bench, Node, await_true

sys.path += [str(ROOT / "clients/python"), str(ROOT / "tests/e2e")]

import brigade

CLIENTS = {"python": "Python, threads", "asyncio": "Python, asyncio", "node": "Node", "go": "Go", "java": "Java"}
REQUESTS = 10_000
WARM_UP = 3000  # requests: the client learns the owners, and Node compiles its hot functions
FAILOVER_S = 3
FAILOVER_KEYS = 100


def client_cpu(options: argparse.Namespace, client: Any, nodes: list[Node], callers: int, routes: bool) -> tuple[float, float]:
    """Returns the microseconds of the client and of all nodes for each request."""
    def ask(count: int) -> float:
        keys = [f"user:{random.randrange(1_000_000):012}" for _ in range(count)]
        return float(client.do("each", limit="second", keys=keys, workers=callers)["cpu_s"])

    def nodes_cpu() -> float:
        return float(sum(cpu_seconds(node.pid) for node in nodes))

    client.do("open", nodes=[f"{HOST}:{node.redis}" for node in nodes], timeout_ms=30_000, route_keys=routes)
    ask(options.scaled(WARM_UP))
    before, requests = nodes_cpu(), options.scaled(REQUESTS)
    own = ask(requests)
    # CPU time is counted in ticks, and a smoke run may use less than one.
    return 1e6 * max(0.01, own) / requests, 1e6 * max(0.01, nodes_cpu() - before) / requests


def client_lines(options: argparse.Namespace, client: Any, nodes: list[Node]) -> list[Line]:
    lines = []
    for callers in (1,) if client.name == "python" else (1, 32):
        routed, not_routed = alternate(options.runs, *(functools.partial(client_cpu, options, client, nodes, callers, routes)
                                                       for routes in (True, False)))
        lines += [told(39, f"{CLIENTS[client.name]}, {callers} at once: CPU of the {whose}, with routing and without",
                       statistics.median(run[i] for run in routed), statistics.median(run[i] for run in not_routed), "us", None)
                  for i, whose in enumerate(("client", "nodes"))]
    return lines


def row_39(options: argparse.Namespace) -> list[Line]:
    """Nearly every request has a new key of a 100/s limit. A smoke run builds no client."""
    from lib import language_drivers  # not at the top: it changes this process's PATH and signal handlers

    if not options.smoke:
        language_drivers.build()
    lines = []
    with Bench() as bench:
        nodes = bench.cluster(3)
        nodes[0].apply([{"name": "second", "per": "key", "rate": "100/s", "burst": 100}])
        for name in ["python", "asyncio"] if options.smoke else CLIENTS:
            if not language_drivers.is_installed(name):
                print(f"row 39 of the {name} client is skipped: scripts/setup installs what it needs", file=sys.stderr, flush=True)
                continue
            client = language_drivers.start(name)
            try:
                lines += client_lines(options, client, nodes)
            finally:
                client.end()
    return lines


def calls(client: brigade.Client, when: str, seconds: float) -> list[Line]:
    waits_ms: list[float] = []
    undecided = 0
    end = time.monotonic() + seconds
    while (begun := time.monotonic()) < end:
        undecided += not client.acquire("api", str(len(waits_ms) % FAILOVER_KEYS)).decided
        waits_ms.append(1000 * (time.monotonic() - begun))
        time.sleep(0.002)
    return [alone(40, f"{when}: calls", len(waits_ms), ""), alone(40, f"{when}: undecided", undecided, ""),
            alone(40, f"{when}: median", statistics.median(waits_ms), "ms"), alone(40, f"{when}: slowest", max(waits_ms), "ms")]


def row_40(options: argparse.Namespace) -> list[Line]:
    """The Python client with default settings, before and after a node that it asks is killed."""
    with Bench() as bench:
        nodes = {f"{HOST}:{node.redis}": node for node in bench.cluster(3)}
        next(iter(nodes.values())).apply([{"name": "api", "per": "key", "rate": "1000/s", "burst": 1000}])
        client = brigade.Client(list(nodes))
        await_true(lambda: client.acquire("api", "first").decided, "nothing was decided")
        before = calls(client, "before the kill", FAILOVER_S / options.scale)
        while not (decision := client.acquire("api", "first")).decided:
            pass
        nodes[decision.node].kill()
        return before + calls(client, "after the kill", FAILOVER_S / options.scale)
