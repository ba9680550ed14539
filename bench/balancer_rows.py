"""Row 44: five application servers behind nginx, of which one runs short of CPU and one gets slow. Four such farms run at the same time
and get the same arrivals: with ceilings, with fixed buckets, with a central bucket, and without a limiter."""
import argparse
import asyncio
import contextlib
import itertools
import os
import pathlib
import re
import shutil
import signal
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass, replace

from balancer_visits import DEADLINE, Phase, Visit, percent, read_visits, settled_after, visit_all
from cpu_quota import cpu_quota
from keyed_rows import alone
from measure import Line, NotHere, below
from servers import HOST, ROOT, Bench, Node, Server, answers, await_true, free_ports

ROW = 44
LIMITERS = ("ceilings", "fixed buckets", "central bucket", "no limiter")
SERVERS, WORKERS, WORK = 5, 3, 0.2
CAPACITY = SERVERS * WORKERS / WORK
TROUBLED = {"cpu": 0, "slow": 2}  # the servers' numbers
# Only the server that will be short of CPU computes. The others wait for as long, so that twenty fit on a small machine.
CPU, QUOTA, SLOWDOWN = 0.01, 0.04, 4
CALM = 0.6 * CAPACITY
PHASES = (Phase("warm-up", 4, CALM), Phase("calm", 6, CALM), Phase("one is short of CPU", 17, CALM, "cpu"),
          Phase("its CPU is back", 18, CALM), Phase("one is slow", 17, CALM, "slow"), Phase("it is fast again", 18, CALM),
          Phase("1.5 times the capacity", 10, 1.5 * CAPACITY))


def bucket(name: str, rate: float) -> dict[str, object]:
    """Its burst can be served in half of the deadline."""
    return {"name": name, "rate": f"{60 * rate:.0f}/m", "burst": round(rate * DEADLINE / 2)}


@dataclass
class Farm:
    servers: list[Server]
    ports: list[int]
    front: int
    log: pathlib.Path


def installed(name: str, need: str) -> str:
    if found := shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin"):
        return found
    raise NotHere(f"{name} is missing: scripts/setup {need}")


def build_server() -> str:
    program = str(ROOT / "build/bench_web_server")
    subprocess.run([installed("go", "languages"), "build", "-o", program, "."], cwd=ROOT / "bench/web_server", check=True,
                   env={**os.environ, "GOPROXY": "off", "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"})
    return program


def start_balancer(bench: Bench, folder: pathlib.Path, servers: Sequence[int]) -> int:
    """With the recipe of docs/balancers.md. Returns its port."""
    port: int = free_ports(1)[0]
    recipe = (ROOT / "docs/balancers.md").read_text().split("```nginx\n")[1].split("```")[0]
    recipe = re.sub(r"  server 10\.0\.0\.1:8080( .*\n)(  server .*\n)*",
                    lambda found: "".join(f"  server {HOST}:{server}{found[1]}" for server in servers), recipe)
    temporary = "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {folder}/nginx.pid; error_log stderr crit;\nevents {{ worker_connections 1000; }}\n"
        f"http {{\nlog_format tries '$uri|$upstream_addr|$upstream_status'; access_log {folder}/visits.log tries;\n"
        f"{temporary}{recipe.replace('listen 80;', f'listen {HOST}:{port};')}}}\n")
    nginx = bench.start(Server(folder, "nginx", [installed("nginx", "nginx"), "-e", "stderr", "-p", str(folder), "-c", "nginx.conf"]))
    await_true(lambda: nginx.alive() and answers(port), "nginx did not listen")
    return port


def start_farm(bench: Bench, program: str, name: str, limits: Sequence[tuple[Node, str]]) -> Farm:
    """`limits` has each server's node and limit."""
    folder = pathlib.Path(bench.folder, name)
    folder.mkdir()
    ports = free_ports(SERVERS)
    servers = [bench.start(Server(folder, f"server{i}", [
        program, f"-listen={HOST}:{ports[i]}", f"-node={HOST}:{node.redis}", f"-limit={limit}", f"-workers={WORKERS}", f"-work={WORK}s",
        f"-cpu={CPU if i == TROUBLED['cpu'] else 0}s", f"-slowdown={SLOWDOWN}"])) for i, (node, limit) in enumerate(limits)]
    await_true(lambda: all(server.alive() for server in servers) and all(map(answers, ports)), "the servers did not listen")
    return Farm(servers, ports, start_balancer(bench, folder, ports), folder / "visits.log")


def start_farms(bench: Bench, apart: Bench) -> list[Farm]:
    """In the order of LIMITERS. All servers share one machine, so each node watches its own. A single node keeps the other buckets."""
    program = build_server()
    nodes = bench.cluster(SERVERS, own=lambda i: ("--watch", f"app={bench.folder}/{i}.pid"))
    nodes[0].apply([{**bucket("api", CAPACITY), "adapt": {"per": "node", "watch": "app"}}])
    (central,) = apart.cluster(1)
    central.apply([bucket("central", 0.9 * CAPACITY), *(bucket(f"fixed{i}", 0.9 * CAPACITY / SERVERS) for i in range(SERVERS))])
    limits = ([(node, "api") for node in nodes], [(central, f"fixed{i}") for i in range(SERVERS)],
              [(central, "central")] * SERVERS, [(central, "")] * SERVERS)
    farms = [start_farm(bench, program, f"farm{i}", each) for i, each in enumerate(limits)]
    for i, server in enumerate(farms[0].servers):
        pathlib.Path(bench.folder, f"{i}.pid").write_text(str(server.pid))
    return farms


def measure(phases: Sequence[Phase]) -> list[list[Visit]]:
    """Returns the visits of each of LIMITERS."""
    with Bench() as bench, Bench() as apart, contextlib.ExitStack() as cgroups:
        farms = start_farms(bench, apart)
        quotas = [cgroups.enter_context(cpu_quota(farm.servers[TROUBLED["cpu"]])) for farm in farms]

        def enter(phase: Phase) -> None:
            for farm, quota in zip(farms, quotas, strict=True):
                quota.set(QUOTA if phase.trouble == "cpu" else None)
                farm.servers[TROUBLED["slow"]].process.send_signal(signal.SIGUSR1 if phase.trouble == "slow" else signal.SIGUSR2)

        in_time = asyncio.run(visit_all([farm.front for farm in farms], phases, enter))
        return [read_visits(farm.log.read_text(), farm.ports, each) for farm, each in zip(farms, in_time, strict=True)]


def trouble_lines(name: str, server: int, during: Sequence[Visit], after: Sequence[Visit]) -> list[Line]:
    """A server is relieved when it answers in time what it takes, and back when it also takes what it is offered."""
    taken = {visit.at: visit.in_time for visit in during if visit.taken_by(server)}
    offered = {visit.at: visit.taken_by(server) and visit.in_time for visit in after if visit.tries[0][0] == server}
    lost = [not visit.in_time for visit in during if visit.tries[-1][0] != server]
    return [below(ROW, f"{name}: relieved after", settled_after(taken, during[0].at), "s", 5),
            below(ROW, f"{name}: back after", settled_after(offered, after[0].at), "s", 15),
            Line(ROW, f"{name}: lost at healthy servers", percent(lost), None, "%", 0, "0 %", not any(lost))]


def row_44(options: argparse.Namespace) -> list[Line]:
    phases = [replace(phase, seconds=phase.seconds / options.scale) for phase in PHASES]
    ends = list(itertools.accumulate(phase.seconds for phase in phases))
    by_phase = {limiter: [[visit for visit in visits if begin <= visit.at < end] for begin, end in itertools.pairwise(ends)]
                for limiter, visits in zip(LIMITERS, measure(phases), strict=True)}
    scored, ours = phases[1:], by_phase["ceilings"]
    lines = [alone(ROW, f"{phase.name}: {limiter}", percent([visit.in_time for visit in by_phase[limiter][i]]), "%")
             for i, phase in enumerate(scored) for limiter in LIMITERS]
    for i, phase in enumerate(scored):
        if phase.trouble:
            lines += trouble_lines(phase.name, TROUBLED[phase.trouble], ours[i], ours[i + 1])
    return lines
