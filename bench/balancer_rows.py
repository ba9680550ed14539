"""Row 44: three application servers behind a balancer, in one trouble after another. A farm with gates, one with ceilings alone and
one for each rival run at the same time, and get the same arrivals."""
import argparse
import math
import os
import resource
import subprocess
from collections.abc import Sequence
from dataclasses import replace

from balancer_visits import DEADLINE, Phase, Stream, percent, visit_all
from balancers import installed, start_balancer
from keyed_rows import alone
from measure import Line
from servers import HOST, ROOT, Bench, Node, Server, answers, await_true, free_ports

ROW = 44
SERVERS, POOL, QUERY, PARTNER = 3, 2, 0.1, 0.2
CAPACITY = SERVERS * POOL / QUERY
MAXCONNS = (7, 12, 20)  # 6 requests at once fill a healthy server
LIMITERS = ("Brigade", "without a gate", "`least_conn`", *(f"`maxconn {most}`" for most in MAXCONNS), "central bucket")
SLOWDOWN = 4


def mixed(load: float, balancer: int = 0) -> list[Stream]:
    return [Stream(0.2 * load * CAPACITY, True, balancer), Stream(0.8 * load * CAPACITY, False, balancer)]


def scene(name: str, streams: Sequence[Stream], slow_servers: int = 0, partner: float = PARTNER) -> Phase:
    queries = "".join(f"&query{i}={QUERY * (SLOWDOWN if i < slow_servers else 1)}s" for i in range(SERVERS))
    return Phase(name, 30, streams, f"/orders?partner={partner}s{queries}")


CALM = replace(scene("calm, from 5 s after each trouble", mixed(0.6)), seconds=5)
UNSCORED = replace(CALM, name="")
ONE_SLOW = scene("one server is slow", mixed(0.6), slow_servers=1)
ALL_SLOW = scene("all servers lose capacity", mixed(0.6), slow_servers=SERVERS)
SLOW_PARTNER = scene("a partner is slow", mixed(0.6), partner=1)
OVERLOAD = scene("overload", mixed(1.6))
TWO_BALANCERS = scene("overload through two balancers", [*mixed(0.8), *mixed(0.8, 1)])
BATCH_BALANCER = scene("a second balancer brings batch work", [Stream(0.8 * CAPACITY, True, 0), Stream(0.8 * CAPACITY, False, 1)])
HEAVY_CUSTOMER = scene("ordinary customers, beside a heavy one", [*mixed(0.6), *(replace(one, customer="heavy", is_scored=False) for one in mixed(1))])
CACHE_HITS = scene("cache hits, beside a full pool",
                   [*(replace(one, is_cached=True) for one in mixed(0.4)), *(replace(one, is_scored=False) for one in mixed(1.6))])
TROUBLES = (ONE_SLOW, SLOW_PARTNER, ALL_SLOW, OVERLOAD, TWO_BALANCERS, BATCH_BALANCER, HEAVY_CUSTOMER, CACHE_HITS)
PHASES = (replace(UNSCORED, seconds=15), *(phase for trouble in TROUBLES for phase in (trouble, UNSCORED, CALM)))


def build_server() -> str:
    program = str(ROOT / "build/bench_web_server")
    subprocess.run([installed("go", "languages"), "build", "-o", program, "."], cwd=ROOT / "bench/web_server", check=True,
                   env={**os.environ, "GOPROXY": "off", "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"})
    return program


def start_farms(bench: Bench) -> list[list[int]]:
    """Returns the ports of two balancers for each of LIMITERS."""
    program = build_server()
    nodes: list[Node] = bench.cluster(SERVERS)
    classes = {"priorities": {"batch": 0.5}}
    nodes[0].apply([*({"name": name, "adapt": {"per": "node"}, **classes} for name in ("gated", "site")),
                    {"name": "central", "rate": f"{0.95 * CAPACITY:.0f}/s", "burst": CAPACITY * DEADLINE / 2, "spread": False, **classes}])

    def farm(limit: str = "", maxconn: int = 0) -> list[int]:
        ports = free_ports(SERVERS)
        servers = [bench.start(Server(bench.folder, f"server{port}", [
            program, f"-listen={HOST}:{port}", f"-node={HOST}:{nodes[i].redis}", f"-limit={limit}", f"-gate={limit == 'gated'}",
            f"-pool={POOL}", f"-query=query{i}"]))
            for i, port in enumerate(ports)]
        await_true(lambda: all(server.alive() for server in servers) and all(map(answers, ports)), "the servers did not listen")
        return [start_balancer(bench, ports, maxconn) for _ in range(2)]

    return [farm("gated"), farm("site"), farm(), *(farm(maxconn=most) for most in MAXCONNS), farm("central")]


def row_44(options: argparse.Namespace) -> list[Line]:
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))  # each waiting visitor has a connection
    phases = [replace(phase, seconds=phase.seconds / options.scale) for phase in PHASES]
    with Bench() as bench:
        visits = visit_all(start_farms(bench), phases, stalls_max=math.inf if options.smoke else 2)
    important = [visit for visit in visits if visit.is_important]
    return [alone(ROW, f"{phase.name}: {limiter}, {which}", percent([visit.in_time[i] for visit in some if visit.phase == phase.name]), "%")
            for phase in (*TROUBLES, CALM) for i, limiter in enumerate(LIMITERS) for which, some in (("all", visits), ("important", important))]
