"""Row 33: how long a customer waits for a decision when the nodes are in three regions."""
import argparse
import os
import pathlib
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from measure import Line
from redis_rows import Client
from servers import HOST, Bench, Node, Server, await_true, free_ports

ONE_WAY_MS = 50
CUSTOMERS = 30  # in each region
EVERY_S = 2
SECONDS = 60
LIMITS: dict[str, dict[str, str | int]] = {"100/m": {"rate": "100/m", "burst": 100},
                                          "a monthly quota": {"mode": "shared", "window": "month", "burst": 100_000}}


def far_nodes(bench: Bench) -> list[Node]:
    ports = free_ports(12)
    fronts, peers = ports[9:], ports[:3]
    relay = [sys.executable, os.fspath(pathlib.Path(__file__).with_name("far_relay.py")), str(ONE_WAY_MS)]
    bench.servers.append(Server(bench.folder, "relay", [*relay, *(f"{front}:{peer}" for front, peer in zip(fronts, peers, strict=True))]))
    seeds = ",".join(f"{HOST}:{port}" for port in fronts)
    nodes = [Node(bench.folder, region, seeds, ports[i:9:3], "--region", region, "--advertise", f"{HOST}:{fronts[i]}")
             for i, region in enumerate(("us", "eu", "ap"))]
    bench.servers += nodes
    await_true(lambda: all(node.ready() for node in nodes), "the nodes were not ready")
    return nodes


def waits_ms(node: Node, limit: str, customer: int, seconds: int) -> list[float]:
    client, waits = Client(node.redis), []
    time.sleep(EVERY_S * customer / CUSTOMERS)
    for _ in range(seconds // EVERY_S):
        begun = time.monotonic()
        client.ask("BRIGADE.ACQUIRE", limit, "KEY", f"{node.name}-{customer}")
        waits.append(time.monotonic() - begun)
        time.sleep(max(0, EVERY_S - waits[-1]))
    return [1000 * wait for wait in waits]


def row_33(options: argparse.Namespace) -> list[Line]:
    """Each limit is declared with and without `regional`, and both get the same requests at the same time."""
    names = {(title, regional): f"limit{i}-{regional}" for i, title in enumerate(LIMITS) for regional in (True, False)}
    with Bench(options.disk) as bench, ThreadPoolExecutor(3 * CUSTOMERS * len(names)) as pool:
        nodes = far_nodes(bench)
        nodes[0].apply([{"name": name, "per": "key", "regional": regional, **LIMITS[title]} for (title, regional), name in names.items()])
        seconds = max(2 * EVERY_S, options.scaled(SECONDS))
        runs = {which: [pool.submit(waits_ms, node, name, customer, seconds) for node in nodes for customer in range(CUSTOMERS)]
                for which, name in names.items()}
        waits = {which: [wait for run in all_runs for wait in run.result()] for which, all_runs in runs.items()}
    lines = []
    for title in LIMITS:
        ours, theirs = (100 * statistics.mean(wait < ONE_WAY_MS for wait in waits[title, regional]) for regional in (True, False))
        lines.append(Line(33, f"decisions of {title} within {ONE_WAY_MS} ms, with `regional` and without", ours, theirs, "%",
                          ours / theirs, "90 %", ours >= 90))
    return lines
