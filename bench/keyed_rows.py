"""Rows 21 to 24: three nodes with a bucket for each of a million keys."""
import argparse
import functools
import itertools
import statistics
import sys
import time
from collections.abc import Callable, Sequence

from keyed_load import (
    LIMITS,
    THREE,
    AtOwners,
    Cluster,
    Cost,
    IncrexRedis,
    ScriptedRedis,
    declaration,
    metric,
    title,
    written_bytes,
)
from measure import CannotRun, Line, NotHere, alternate, below, cpu_seconds, less, resident_bytes, told
from servers import Bench, await_true
from size_rows import Load

SLOW = ("minute", "hour", "day")
SETTLE_S = 0.3  # nodes log spends after they have answered: that work belongs to the run
RATE = 5000  # requests a second in row 22
# The most CPU time that a decision may take, as a multiple of the script's: by limit and pipeline, for uniform keys.
MOST_CPU = {("second", 1): 1.2, ("strict", 1): 6, (THREE, 1): 3,
            **{(name, 1): 2 for name in SLOW}, **{(name, 16): 1 for name in SLOW}}
MOST_CPU_AT_OWNERS = {("second", 1): 0.75, (THREE, 1): 1.5,
                      **{(name, 1): 1 for name in SLOW}, **{(name, 16): 0.5 for name in SLOW}}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("rows 21 to 24")
    names = [*LIMITS, THREE]
    group.add_argument("--limits", nargs="+", choices=names, default=names, help="of rows 21 and 22; default: all")
    group.add_argument("--spreads", nargs="+", choices=["uniform", "zipf"], help="default: both in row 21, uniform in row 22")
    group.add_argument("--pipelines", nargs="+", type=int, choices=[1, 16], default=[1, 16], help="of rows 21 and 36; default: both")
    group.add_argument("--seconds", type=float, help="of one run; default: 1 in rows 21 and 23, 100 in row 22, 2 in row 36, 3 in row 47, 6 in row 51")
    group.add_argument("--bms-term", default="60s", help="how often leaders rotate in row 22; default: 60s, as in a node")
    group.add_argument("--long-runs", type=int, default=1, help="runs of rows 22 and 24; default: 1")


def median_of(costs: Sequence[Cost], field: str) -> float:
    return float(statistics.median(getattr(cost, field) for cost in costs))


def compared(row: int, what: str, ours: float, theirs: float, unit: str, most: float | None) -> Line:
    line: Line = (told if most is None else less)(row, what, ours, theirs, unit, most)
    return line


def alone(row: int, what: str, ours: float, unit: str) -> Line:
    return Line(row, what, ours, None, unit, 0, "-", True)


def decided(options: argparse.Namespace, cost: Cost) -> Cost:
    """A node that gives up on requests does less work for them, so such a run says nothing about CPU time."""
    if cost.undecided > cost.answered / 100 and not options.smoke:
        raise CannotRun(f"{cost.undecided} of {cost.answered} requests were neither admitted nor refused")
    return cost


# ---- row 21 ----

Side = Cluster | AtOwners | ScriptedRedis | IncrexRedis


def cpu_lines(cpu: dict[tuple[str, str], float], names: list[str], spread: str, pipeline: int) -> list[Line]:
    """`cpu`: microseconds for each decision, by side and limit."""
    lines = []
    judged = spread == "uniform"
    for name in names:
        what = f"{title(name)}, {spread}, {'not pipelined' if pipeline == 1 else f'pipelined {pipeline}'}: CPU"
        ours = cpu["brigade", name]
        lines.append(compared(21, f"{what}, beside the script", ours, cpu["script", name], "us",
                              MOST_CPU.get((name, pipeline)) if judged else None))
        if ("owners", name) in cpu:
            lines.append(compared(21, f"{what} with each key sent to its owner, beside the script", cpu["owners", name],
                                  cpu["script", name], "us", MOST_CPU_AT_OWNERS.get((name, pipeline)) if judged else None))
        if name in SLOW and "second" in names:
            lines.append(compared(21, f"{what}, beside 100/s", ours, cpu["brigade", "second"], "us",
                                  1.5 if judged and pipeline == 1 else None))
        for side, text in (("durable", "the script with AOF and a replica"), ("increx", "INCREX")):
            if (side, "minute") in cpu and name != THREE:
                lines.append(compared(21, f"{what}, beside {text}", ours, cpu[side, "minute"], "us", None))
    return lines


def row_21(options: argparse.Namespace) -> list[Line]:
    """CPU time of all servers for each decision, with 48 connections that are always busy."""
    lines = []
    seconds, settle_s = (options.seconds or 1) / options.scale, SETTLE_S / options.scale
    with Bench(options.disk) as bench:
        cluster = Cluster(bench)
        sides: dict[str, Side] = {"brigade": cluster, "script": ScriptedRedis(bench), "durable": ScriptedRedis(bench, durable=True)}
        if cluster.tells_owners():
            sides["owners"] = AtOwners(cluster)
        else:
            print("row 21 with keys sent to their owners is skipped: this program has no CLIENT ROUTE", file=sys.stderr, flush=True)
        try:
            sides["increx"] = IncrexRedis(bench)
        except NotHere as reason:
            print(f"row 21 beside INCREX is skipped: {reason}", file=sys.stderr, flush=True)
        for spread, pipeline in itertools.product(options.spreads or ["uniform", "zipf"], options.pipelines):
            # A node decides the HTTP requests of a connection one at a time, so pipelining them shows nothing new.
            names = [name for name in options.limits if name != THREE or pipeline == 1]
            cases: list[tuple[str, str]] = [(side, name) for name in names for side in ("brigade", "owners", "script") if side in sides]
            cases += [(side, "minute") for side in ("durable", "increx") if side in sides]
            results = alternate(options.runs, *(
                functools.partial(sides[side].measure, name, settle_s if side in ("brigade", "owners") else 0, seconds=seconds,
                                  keys=options.scaled(options.keys), spread=spread, pipeline=pipeline)
                for side, name in cases))
            cpu = {case: median_of([decided(options, cost) for cost in costs], "cpu_us")
                   for case, costs in zip(cases, results, strict=True)}
            lines += cpu_lines(cpu, names, spread, pipeline)
    return lines


# ---- row 22 ----

def at_fixed_rate(options: argparse.Namespace, name: str | None, spread: str) -> Cost:
    """One run on servers of its own, so that no other limit's work is counted. Without a name: the script with 100/m."""
    keys = options.scaled(options.keys)
    flags = {"keys": keys, "spread": spread, "rate": options.scaled(RATE), "seconds": (options.seconds or 100) / options.scale}
    with Bench(options.disk) as bench:
        if name is None:
            return ScriptedRedis(bench).measure("minute", 0, **flags)
        cluster = Cluster(bench, "--bms-term", options.bms_term)
        if name in ("hour", "day", THREE):  # the others have forgotten a key before it comes again
            cluster.fill("day" if name == THREE else name, keys)
            time.sleep(2 / options.scale)
        terms = metric(cluster.nodes[0], r"brigade_raft_term\{.*\}")
        cost = cluster.measure(name, SETTLE_S / options.scale, **flags)
        changes = metric(cluster.nodes[0], r"brigade_raft_term\{.*\}") - terms
        print(f"row 22, {title(name)}: {changes:.0f} changes of leader", file=sys.stderr, flush=True)
        return cost


def row_22(options: argparse.Namespace) -> list[Line]:
    """Latency and disk bytes at a fixed rate while leaders rotate."""
    lines = []
    names = ["second", *(name for name in options.limits if name != "second")]
    for spread in options.spreads or ["uniform"]:
        script, *results = alternate(options.long_runs, *(functools.partial(at_fixed_rate, options, name, spread)
                                                          for name in [None, *names]))
        for name, costs in zip(names, results, strict=True):
            what = f"{title(name)}, {spread}, {options.scaled(RATE)} requests/s"
            other, other_costs = ("the script", script) if name == "second" else ("100/s", results[0])
            judged = name in SLOW and spread == "uniform"
            for text, field, unit, most in (("p50", "p50_ms", "ms", 1.5), ("p99", "p99_ms", "ms", 3), ("CPU", "cpu_us", "us", None)):
                lines.append(compared(22, f"{what}: {text}, beside {other}", median_of(costs, field),
                                      median_of(other_costs, field), unit, most if judged else None))
            disk = 22, f"{what}: written to disk for each decision", median_of(costs, "disk_bytes"), "bytes"
            lines.append(below(*disk, 600) if judged else alone(*disk))
            lines.append(alone(22, f"{what}: requests without a decision", max(cost.undecided for cost in costs), ""))
    return lines


# ---- row 23 ----

def with_keys(options: argparse.Namespace, keys: int) -> tuple[float, float, float]:
    """MiB of the largest node, seconds until a killed node is ready again, and microseconds of CPU for each decision."""
    with Bench(options.disk) as bench:
        cluster = Cluster(bench, "--bms-term", "0s")
        decided(options, cluster.fill("day", keys))
        time.sleep(3 / options.scale)
        memory_mib = max(resident_bytes(node.pid) for node in cluster.nodes) / (1 << 20)
        seconds = (options.seconds or 1) / options.scale
        costs = [decided(options, cluster.measure("day", SETTLE_S / options.scale, keys=keys, seconds=seconds))
                 for _ in range(options.runs)]
        node, start_s = cluster.nodes[0], []
        for _ in range(options.runs):
            node.kill()
            begun = time.monotonic()
            node.start()
            await_true(node.ready, f"{node.name} was not ready again")
            start_s.append(time.monotonic() - begun)
        return memory_mib, statistics.median(start_s), median_of(costs, "cpu_us")


def row_23(options: argparse.Namespace) -> list[Line]:
    """What ten times the keys of a daily quota cost."""
    few = options.scaled(options.keys)
    figures = [("resident memory of the largest node", "MiB", 10), ("start after kill -9, until ready", "s", 10),
               ("CPU for each decision", "us", None)]
    return [compared(23, f"{10 * few:,} keys beside {few:,}: {what}", large, small, unit, most) for (what, unit, most), small, large
            in zip(figures, with_keys(options, few), with_keys(options, 10 * few), strict=True)]


# ---- row 24 ----

def lower_burst(options: argparse.Namespace, keys: int) -> list[float]:
    """The figures of row 24, from the start of `limit apply` until 3 s after its end."""
    with Bench(options.disk) as bench:
        cluster = Cluster(bench, "--bms-term", "0s")
        nodes = cluster.nodes
        nodes[0].apply([{"name": "loaded", "rate": "1000/s", "burst": 1000}])
        cluster.fill("hour", keys)
        loads = [Load(node) for node in nodes]
        await_true(lambda: all(load.admitted() for load in loads), "the loaded limit admitted nothing")
        time.sleep(2 / options.scale)

        def total(counter: Callable[[int], float]) -> float:
            return sum(counter(node.pid) for node in nodes)

        cpu_s, disk_bytes = total(cpu_seconds), total(written_bytes)
        for load in loads:
            load.start()
        begun = time.monotonic()
        nodes[0].apply([{**declaration("hour"), "burst": 500}])
        apply_s = time.monotonic() - begun
        time.sleep(3 / options.scale)
        for load in loads:
            load.ends.set()
        for load in loads:
            load.join()
        return [apply_s, total(cpu_seconds) - cpu_s, (total(written_bytes) - disk_bytes) / (1 << 20),
                sum(load.lost for load in loads), 1000 * max(load.longest_s for load in loads)]


def row_24(options: argparse.Namespace) -> list[Line]:
    """The burst of 1000/h is halved while half of --keys have spent a token, and another limit is in use."""
    keys = options.scaled(options.keys // 2)
    runs = [lower_burst(options, keys) for _ in range(options.long_runs)]
    apply_s, cpu_s, disk_mib, lost, longest_ms = (statistics.median(figures) for figures in zip(*runs, strict=True))
    what = f"lowering the burst of {keys:,} slow keys"
    return [alone(24, f"{what}: time of `limit apply`", apply_s, "s"),
            alone(24, f"{what}: CPU time of all nodes", cpu_s, "s"),
            alone(24, f"{what}: written to disk", disk_mib, "MiB"),
            Line(24, f"{what}: requests that another limit lost", lost, None, "", lost, "0", lost == 0),
            below(24, f"{what}: longest answer of another limit", longest_ms, "ms", 100)]
