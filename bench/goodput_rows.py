"""Row 34: decisions a second from half to ten times the capacity of three nodes, beside one Redis with the script."""

import argparse
import concurrent.futures
import pathlib
import sys
import time
from collections.abc import Sequence

import flood
from envoy_rows import limits as has_rules
from keyed_load import ScriptedRedis, metric
from measure import Line, above, below, resident_bytes, told
from servers import HOST, ROOT, Bench, Node, await_true, free_ports

sys.path.append(str(ROOT / "clients/python"))
from brigade import Client

ROW = 34
LOADS = (0.5, 1, 2, 10)
SECONDS = 4
UNLIMITED = 1e9
# Connections and their depth: for the capacity, and for the loads.
SHAPES = {"pipelines": ((6, 100), (300, 500)), "connections": ((300, 1), (3000, 1))}
KINDS = {
    "throttle": flood.redis("CL.THROTTLE {key} 99 100 60"),
    "paid": flood.redis("BRIGADE.ACQUIREALL pace AND calls EACH KEY {key}", b"*7\r\n"),
    "slots": flood.redis("BRIGADE.ACQUIRE jobs KEY {key}", settles=True),
    # Slots whose settlements wait in a pipeline pile up. With many keys, nearly each then needs a higher mark in the log.
    "slots100": flood.redis("BRIGADE.ACQUIRE large KEY {key}", settles=True, keys=100),
    "http": flood.http("calls"),
    "envoy": flood.envoy("edge", "client"),
}
LIMITS = [
    {"name": "pace", "per": "key", "rate": "5000/s", "burst": 5000},
    {"name": "calls", "per": "key", "window": "month", "burst": 1_000_000, "mode": "strict"},
    {"name": "jobs", "per": "key", "in_flight": 100},
    {"name": "large", "per": "key", "in_flight": 10_000},
]
RULES = "domain: edge\ndescriptors: [{key: client, rate_limit: {unit: minute, requests_per_unit: 100}}]\n"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--floods", nargs="+", choices=KINDS, default=list(KINDS), help="requests of row 34")
    parser.add_argument("--shapes", nargs="+", choices=SHAPES, default=list(SHAPES), help="clients of row 34")


def modest_client(ports: Sequence[int], seconds: float) -> list[float]:
    """Makes 50 strict calls a second with default settings. Returns when the undecided ones ended, and last the number of all."""
    client = Client([f"{HOST}:{port}" for port in ports])
    began, calls, undecided = time.monotonic(), 0, []
    while time.monotonic() - began < seconds:
        calls += 1
        if not client.acquire("calls", f"modest:{calls}").decided:
            undecided.append(time.monotonic() - began)
        time.sleep(0.02)
    return [*undecided, calls]


def capacity_of(ports: Sequence[int], kind: flood.Kind, shape: str) -> float:
    with flood.Flood(ports, kind, *SHAPES[shape][0]) as clients:
        clients.offer(UNLIMITED, 1)
        return clients.offer(UNLIMITED, 2)


def goodputs(ports: Sequence[int], kind: flood.Kind, shape: str, capacity: float, seconds: float) -> list[float]:
    """Returns the capacity, and then the decisions a second at each of LOADS."""
    with flood.Flood(ports, kind, *SHAPES[shape][1]) as clients:
        return [capacity, *(clients.offer(load * capacity, seconds) for load in LOADS)]


def flood_nodes(nodes: Sequence[Node], ports: Sequence[int], name: str, shape: str, of_redis: Sequence[float],
                seconds: float) -> list[Line]:
    def total(pattern: str) -> float:
        return sum(metric(node, pattern) for node in nodes)

    what, redis_ports = f"{name}, {shape}", [node.redis for node in nodes]
    # An HTTP connection has one request under way at a time, so a few of them cannot show the capacity.
    capacity = capacity_of(ports, KINDS[name], "connections" if name == "http" else shape)
    terms = total(r"brigade_raft_term\S*")
    with concurrent.futures.ProcessPoolExecutor(1) as pool:
        modest = pool.submit(modest_client, redis_ports, seconds * len(LOADS))
        _, *ours = goodputs(ports, KINDS[name], shape, capacity, seconds)
        *undecided, calls = modest.result()
    *afterwards, _ = modest_client(redis_ports, min(3, seconds))
    uncertain = total(r'brigade_decisions_total\S*result="uncertain"\S*') / total(r"brigade_decisions_total\S*")
    best = max(capacity, *ours)
    least = min(one / min(load * capacity, best) for load, one in zip(LOADS, ours, strict=True) if load >= 1)
    return [
        told(ROW, f"{what}: capacity", capacity, of_redis[0], "/s", 0),
        *(told(ROW, f"{what}: at {load:g}x", one, theirs, "/s", 0)
          for load, one, theirs in zip(LOADS, ours, of_redis[1:], strict=True)),
        above(ROW, f"{what}: least goodput from 1x on, of the best or the offer", 100 * least, "%", 80),
        above(ROW, f"{what}: decided for a modest client", 100 - 100 * len(undecided) / calls, "%", 99),
        below(ROW, f"{what}: uncertain", 100 * uncertain, "%", 0.1),
        below(ROW, f"{what}: new terms", (total(r"brigade_raft_term\S*") - terms) / len(nodes), "", 0.5),
        below(ROW, f"{what}: last undecided call afterwards", max(afterwards, default=0), "s", 2),
        below(ROW, f"{what}: largest node", max(resident_bytes(node.pid) for node in nodes) / 2**20, "MiB", 512),
    ]


def measure(name: str, shape: str, of_redis: Sequence[float], folder: str | None, seconds: float) -> list[Line]:
    with Bench(folder) as bench:
        rules = pathlib.Path(bench.folder, "rules")
        rules.mkdir()
        (rules / "edge.yaml").write_text(RULES)
        envoy_ports = free_ports(3)
        nodes = bench.cluster(3, "--bms-term", "0s", "--envoy-config", str(rules),
                              own=lambda i: ("--envoy", f"{HOST}:{envoy_ports[i]}"))
        nodes[0].apply(LIMITS)
        await_true(lambda: all(map(has_rules, envoy_ports)), "Envoy's rules were not loaded")
        ports = envoy_ports if name == "envoy" else [node.http if name == "http" else node.redis for node in nodes]
        return flood_nodes(nodes, ports, name, shape, of_redis, seconds)


def row_34(options: argparse.Namespace) -> list[Line]:
    lines = []
    seconds = 0.5 if options.smoke else SECONDS
    for shape in options.shapes:
        with Bench() as bench:
            redis = ScriptedRedis(bench)
            script = flood.redis(f"EVALSHA {redis.one} 1 {{key}} 99 100 60 1")
            of_redis = goodputs([redis.port], script, shape, capacity_of([redis.port], script, shape), seconds)
        for name in options.floods:
            lines += measure(name, shape, of_redis, options.disk, seconds)
    return lines
