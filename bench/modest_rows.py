"""Row 47: CPU and latency at a rate at which few requests share a system call or a commit."""
import argparse
import functools
from collections.abc import Callable

from keyed_load import THREE, AtOwners, Cluster, Cost, ScriptedRedis, title
from keyed_rows import SETTLE_S, compared, decided, median_of
from measure import Line, alternate
from paid_rows import CUSTOMERS, PaidCluster, PaidRedis, warm_up
from servers import Bench

RATE = 2000  # requests a second
OWNER, ANY = "at the owner", "at any node"
FIGURES = (("CPU", "cpu_us", "us"), ("p50", "p50_ms", "ms"), ("p99", "p99_ms", "ms"))
MOST_CPU = {(title("minute"), ANY): 2.2}  # as a multiple of Redis's

Side = Callable[..., Cost]


def beside(options: argparse.Namespace, case: str, sides: dict[str, Side], redis: Side, keys: int) -> list[Line]:
    flags = {"keys": options.scaled(keys), "rate": RATE, "seconds": (options.seconds or 3) / options.scale}
    theirs, *ours = alternate(options.runs, *(functools.partial(side, SETTLE_S / options.scale, **flags) for side in (redis, *sides.values())))
    return [compared(47, f"{case}, {where}: {what}", median_of([decided(options, cost) for cost in costs], field), median_of(theirs, field),
                     unit, MOST_CPU.get((case, where)) if what == "CPU" else None)
            for where, costs in zip(sides, ours, strict=True) for what, field, unit in FIGURES]


def row_47(options: argparse.Namespace) -> list[Line]:
    """Each case has servers of its own, so that no work on earlier keys is counted."""
    lines = []
    for name in ("second", "minute", "quota", "day", THREE):
        with Bench(options.disk) as bench:
            cluster = Cluster(bench)
            sides: dict[str, Side] = {OWNER: functools.partial(AtOwners(cluster).measure, name), ANY: functools.partial(cluster.measure, name)}
            lines += beside(options, title(name), sides, functools.partial(ScriptedRedis(bench).measure, name), options.keys)
    with Bench(options.disk) as bench:
        paid, redis = PaidCluster(bench, options.shards).measure, PaidRedis(bench, durable=True).measure
        warm_up(options, [paid, redis])
        return lines + beside(options, "a paid request, beside durable Redis", {OWNER: paid}, redis, CUSTOMERS)
