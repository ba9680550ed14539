"""Row 51: what a limit costs a web application and its servers together, at the rates that most sites have.
Three copies of the application run at once: without a limiter, with its usual library on Redis, and with Brigade's middleware."""
import argparse
import contextlib
import json
import pathlib
import random
import sys
import time
from collections.abc import Sequence

from keyed_load import declaration
from keyed_rows import compared
from measure import CannotRun, Line, NotHere, median
from paid_rows import QUOTA, RATE, PaidCluster, PaidRedis
from servers import HOST, ROOT, Bench, Node, Server, answers, await_true, free_ports, tool
from web_visits import Visitors

ROW = 51
QUIET, BUSY = 10, 200  # requests a second, to each copy
SIDES = ("none", "redis", "brigade")
SERVERS, WHOLE, LATENCY = "CPU of the servers", "CPU with the application", "added median latency"
MOST = {("100/m", QUIET, SERVERS): 10, ("100/m", QUIET, LATENCY): 1.2, ("100/m", BUSY, SERVERS): 3, ("100/m", BUSY, WHOLE): 1.15}
COUNTS = {"100/m": {"minute": (100, 60)}, "paid": {"pace": (RATE, 1), "calls": (QUOTA, 30 * 86_400)}}  # for the libraries on Redis
CUSTOMERS, SKEW = 100_000, 0.8
TOOLS, OWN_TOOLS = ROOT / "build/tools", ROOT / "build/bench_libraries"
PYTHON = sys.executable


def server_command(framework: str, port: int) -> list[str]:
    if framework == "Express":
        return [tool("node", "nodejs"), str(ROOT / "bench/web_app.js"), HOST, str(port)]
    words = {"FastAPI": f"uvicorn --host {HOST} --port {port} --no-access-log --timeout-keep-alive 600 --factory web_app:fastapi_app",
             "Flask": f"gunicorn --bind {HOST}:{port} --threads 4 --keep-alive 600 web_app:flask_app()"}
    return [PYTHON, "-m", *words[framework].split()]


def exact_cpu_seconds(pid: int) -> float:
    """With its children. An idle Redis uses too few ticks to count, so this reads the clock of clock_getcpuclockid(3)."""
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return time.clock_gettime(~pid << 3 | 2) + sum(exact_cpu_seconds(int(child)) for child in children)


class Meter:
    def __init__(self, *groups: Sequence[Server]) -> None:
        self._groups = groups
        self._begun, self._before = time.monotonic(), self._used()

    def percents(self) -> list[float]:
        """Of a core, for each group since the start."""
        took = time.monotonic() - self._begun
        return [100 * (after - before) / took for before, after in zip(self._before, self._used(), strict=True)]

    def _used(self) -> list[float]:
        return [sum(exact_cpu_seconds(server.pid) for server in group if server.alive()) for group in self._groups]


def customers(count: float) -> list[str]:
    """Each call has customers of its own, so that none reaches its limit."""
    prefix, ranks = random.randrange(10**6), range(1, CUSTOMERS + 1)
    return [f"{prefix:06}-{rank:06}" for rank in random.choices(ranks, [rank**-SKEW for rank in ranks], k=max(1, round(count)))]


class Site:
    """The three copies of one application, in the order of SIDES."""

    def __init__(self, bench: Bench, framework: str, limit: str, nodes: list[Node], redis: Sequence[Server]) -> None:
        self.framework, self.limit, self.nodes, self.redis = framework, limit, nodes, redis
        self.ports, self.visitors = free_ports(len(SIDES)), Visitors()
        addresses = ("", f"{HOST}:{redis[0].port}", ",".join(f"{HOST}:{node.redis}" for node in nodes))  # type: ignore[attr-defined]
        self.copies = [bench.start(Server(bench.folder, f"{framework}-{side}", [
            "env", f"SIDE={side}", f"ADDRESSES={address}", f"LIMITS={json.dumps(COUNTS[limit])}", f"HOME={bench.folder}", "NODE_ENV=production",
            f"PYTHONPATH={ROOT}/bench:{ROOT}/clients/python:{TOOLS}/python:{OWN_TOOLS}/python",
            f"NODE_PATH={TOOLS}/node_modules:{OWN_TOOLS}/node_modules", *server_command(framework, port)]))
            for side, address, port in zip(SIDES, addresses, self.ports, strict=True)]
        await_true(lambda: all(copy.alive() for copy in self.copies) and all(map(answers, self.ports)), f"{framework} did not listen")

    def close(self) -> None:
        self.visitors.close()
        for copy in self.copies:
            copy.stop()

    def measure(self, options: argparse.Namespace, rate: int) -> list[Line]:
        """The warm-up has the same rate, since a burst would leave the nodes better prepared than this rate does."""
        case = f"{self.limit}, {rate} a second, {self.framework}"
        seconds = (options.seconds or 6) * (3 if rate == QUIET else 1) / options.scale
        if self.framework == "Express":  # Node compiles its hot functions
            self.visitors.visit(self.ports, customers(options.scaled(5000)), 0)
        self.visitors.visit(self.ports, customers(rate * seconds / 3), seconds / 3)
        visiting = customers(rate * seconds)
        meter = Meter(self.nodes, self.redis, [*self.nodes, self.copies[2]], [*self.redis, self.copies[1]])
        visits = self.visitors.visit(self.ports, visiting, seconds)
        cpu = meter.percents()
        for side, own in zip(SIDES, visits, strict=True):
            # The middleware lets an undecided request pass, but without its header.
            wrong = [one.answer for one in own if not one.answer.startswith(b"http/1.1 200") or (side == "brigade") != (b"\nratelimit:" in one.answer)]
            if wrong:
                raise CannotRun(f"{case}, side {side}: {len(wrong)} of {len(own)} answers are wrong or undecided, such as {wrong[0]!r}")
        bare, theirs, ours = (median(one.ms for one in own) for own in visits)
        figures = (SERVERS, cpu[0], cpu[1], "%"), (WHOLE, cpu[2], cpu[3], "%"), (LATENCY, ours - bare, theirs - bare, "ms")
        return [compared(ROW, f"{case}: {what}", own, other, unit, MOST.get((self.limit, rate, what))) for what, own, other, unit in figures]

    def check_refusals(self) -> None:
        """A limiter that is not connected to its route would look cheap."""
        for side, own in zip(SIDES[1:], self.visitors.visit(self.ports[1:], customers(1) * 150, 0), strict=True):
            if not 0 < (refused := sum(one.answer.startswith(b"http/1.1 429") for one in own)) <= 50:
                raise CannotRun(f"100/m, {self.framework}, side {side}: {refused} of one customer's 150 requests were refused")


def rate_lines(options: argparse.Namespace, frameworks: list[str]) -> list[Line]:
    """From the lowest rate to the highest, so that none meets what a higher one left."""
    with Bench(options.disk) as bench, contextlib.ExitStack() as stack:
        nodes, redis = bench.cluster(3, "--shards", str(options.shards)), [bench.redis()]
        nodes[0].apply([declaration("minute")])
        sites = [stack.enter_context(contextlib.closing(Site(bench, name, "100/m", nodes, redis))) for name in frameworks]
        time.sleep(10 / options.scale)  # a new cluster still moves its leaders
        meter = Meter(nodes, redis)
        time.sleep((options.seconds or 6) / options.scale)
        ours, theirs = meter.percents()
        lines = [compared(ROW, f"idle: {SERVERS}", ours, theirs, "%", 10)]
        # At the quiet rate, Node would take many minutes to compile.
        lines += [line for site in sites if site.framework != "Express" for line in site.measure(options, QUIET)]
        lines += [line for site in sites for line in site.measure(options, BUSY)]
        for site in sites:
            site.check_refusals()
        return lines


def paid_lines(options: argparse.Namespace, frameworks: list[str]) -> list[Line]:
    with Bench(options.disk) as bench, contextlib.ExitStack() as stack:
        nodes, redis = PaidCluster(bench, options.shards).nodes, PaidRedis(bench, durable=True).target.servers
        sites = [stack.enter_context(contextlib.closing(Site(bench, name, "paid", nodes, redis))) for name in frameworks]
        return [line for site in sites for line in site.measure(options, BUSY)]


def row_51(options: argparse.Namespace) -> list[Line]:
    """A smoke run can do with the libraries of `scripts/setup frameworks`, and then leaves out Express."""
    has_all = (OWN_TOOLS / "node_modules").exists()
    if not (TOOLS / "python").exists() or not (has_all or options.smoke):
        raise NotHere("it needs the libraries of `bench/setup --no-build`")
    frameworks = ["FastAPI", "Flask", *(["Express"] if has_all else [])]
    return rate_lines(options, frameworks) + paid_lines(options, frameworks)
