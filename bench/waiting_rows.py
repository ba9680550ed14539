"""Row 46: what requests that wait cost the nodes and their other customers."""
import argparse
import functools
import pathlib
import statistics
import sys
import time
from typing import Any, NamedTuple

from keyed_load import metric
from keyed_rows import alone
from measure import CannotRun, Line, alternate, cpu_seconds, less, median, told
from servers import HOST, ROOT, Bench, Node, Server, await_true, tool

sys.path.append(str(ROOT / "clients/python"))

import brigade

ROW = 46
FEW, MANY = 100, 10_000
RATE = 1000  # admissions a second, however many wait
SECONDS = 10
QUEUE = {"max_wait": "1m", "max_waiting": 100_000}
OWNED, SPREAD, KEYED = "with an owner", "spread", "a key for each waiter"
FAST_RATES = {"has tokens": 100_000_000, "is used up": 50_000}
FAST_SECONDS = 2


class Span(NamedTuple):
    seconds: float
    cpu: float  # seconds, of all nodes
    admitted: float
    other_p99_ms: float
    other_undecided: int


def declare(nodes: list[Node], **limit: Any) -> None:
    """At every node, so that all know it."""
    for node in nodes:
        node.apply([limit])


def totals(nodes: list[Node], limit: str) -> tuple[float, float, float]:
    admitted = sum(metric(node, rf'brigade_decisions_total\{{limit="{limit}",result="admitted".*\}}') for node in nodes)
    return time.monotonic(), sum(cpu_seconds(node.pid) for node in nodes), admitted


def watch(nodes: list[Node], limit: str, seconds: float) -> Span:
    """Meanwhile, another customer asks about 100 times a second, with the client's default timeout."""
    with brigade.Client([f"{HOST}:{node.redis}" for node in nodes]) as client:
        await_true(lambda: client.acquire("other", "first").decided, "nothing was decided")
        before = totals(nodes, limit)
        times_ms: list[float] = []
        undecided = 0
        while (begun := time.monotonic()) < before[0] + seconds or len(times_ms) < 2:
            undecided += not client.acquire("other", str(len(times_ms) % 100)).decided
            times_ms.append(1000 * (time.monotonic() - begun))
            time.sleep(0.01)
        took, cpu, admitted = (now - then for now, then in zip(totals(nodes, limit), before, strict=True))
    return Span(took, cpu, admitted, statistics.quantiles(times_ms, n=100, method="inclusive")[-1], undecided)


def with_waiters(bench: Bench, nodes: list[Node], kind: str, count: int, seconds: float) -> Span:
    name = f"{kind.split()[-1]}-{count}"
    terms: dict[str, Any] = {"rate": f"{RATE}/s", "burst": 100, "spread": kind == SPREAD}
    if kind == KEYED:
        terms = {"per": "key", "rate": f"{RATE}/{count}s", "burst": 1}
    declare(nodes, name=name, queue=QUEUE, **terms)
    ramp = count / RATE if kind == KEYED else count / MANY  # keys that began together would get their tokens together
    waiters = bench.start(Server(bench.folder, name, [sys.executable, str(ROOT / "bench/waiters.py"), name, str(count),
                                                      "keys" if kind == KEYED else "no-keys", str(ramp),
                                                      *(str(node.redis) for node in nodes)]))
    await_true(lambda: waiters.alive() and pathlib.Path(waiters.log).read_text(), "the waiters did not begin")
    time.sleep(seconds / 10)
    span = watch(nodes, name, seconds)
    waiters.alive()
    waiters.stop()
    if not span.admitted:
        raise CannotRun(f"no waiter of {name} was admitted")
    time.sleep(seconds / 10)  # the nodes drop their places
    return span


def other_lines(case: str, span: Span) -> list[Line]:
    return [alone(ROW, f"{case}: p99 of another customer", span.other_p99_ms, "ms"),
            alone(ROW, f"{case}: its undecided calls", span.other_undecided, "")]


def waiter_lines(options: argparse.Namespace, bench: Bench, nodes: list[Node]) -> list[Line]:
    seconds = SECONDS / options.scale
    idle = watch(nodes, "none", seconds)
    lines = other_lines("nobody waits", idle)
    for kind in (OWNED, SPREAD, KEYED):
        costs = []
        for count in (FEW, max(2 * FEW, options.scaled(MANY))):
            case, span = f"{kind}, {count:,} waiters", with_waiters(bench, nodes, kind, count, seconds)
            # CPU time is counted in ticks, and a smoke run may use less than one.
            costs.append(1e6 * max(0.01, span.cpu - idle.cpu * span.seconds / idle.seconds) / span.admitted)
            what = f"{case}: CPU for an admission"
            lines += [alone(ROW, what, costs[0], "us") if count == FEW else less(ROW, what, costs[1], costs[0], "us", 2),
                      alone(ROW, f"{case}: admitted", span.admitted / span.seconds, "1/s"), *other_lines(case, span)]
    return lines


def flood(bench: Bench, nodes: list[Node], limit: str, options: list[str], seconds: float) -> tuple[float, float]:
    """Returns the admissions a second, and the nodes' microseconds for each."""
    floods = [bench.start(Server(bench.folder, f"flood-{node.name}", [
        tool("redis-benchmark", "redis-tools"), "-h", HOST, "-p", str(node.redis), "-c", "16", "-P", "16", "-n", "2000000000", "-q",
        "BRIGADE.ACQUIRE", limit, *options])) for node in nodes]
    time.sleep(0.5)  # the burst goes
    before = totals(nodes, limit)
    time.sleep(seconds)
    took, cpu, admitted = (now - then for now, then in zip(totals(nodes, limit), before, strict=True))
    for one in floods:
        one.alive()
        one.stop()
    return max(1, admitted) / took, 1e6 * max(0.01, cpu) / max(1, admitted)


def fast_lines(options: argparse.Namespace, bench: Bench, nodes: list[Node]) -> list[Line]:
    lines = []
    for state, rate in FAST_RATES.items():
        terms = {"rate": f"{rate}/s", "burst": rate // 10}
        declare(nodes, name=f"queued-{rate}", queue=QUEUE, **terms)
        declare(nodes, name=f"plain-{rate}", **terms)
        queued, plain = alternate(options.runs, *(
            functools.partial(flood, bench, nodes, f"{name}-{rate}", words, FAST_SECONDS / options.scale)
            for name, words in (("queued", ["WAIT", "10000"]), ("plain", []))))
        lines += [told(ROW, f"a fast limit that {state}: {what}, with `queue` and without", median([run[i] for run in queued]),
                       median([run[i] for run in plain]), unit, None)
                  for i, (what, unit) in enumerate((("admitted", "1/s"), ("CPU for an admission", "us")))]
    return lines


def row_46(options: argparse.Namespace) -> list[Line]:
    with Bench() as bench:
        nodes = bench.cluster(3)
        declare(nodes, name="other", per="key", rate="1000/s", burst=1000)
        return waiter_lines(options, bench, nodes) + fast_lines(options, bench, nodes)
