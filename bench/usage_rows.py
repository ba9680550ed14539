"""Row 28: `brigade usage` lists all keys of a daily quota at three busy nodes."""
import argparse
import statistics
import subprocess
import tempfile
import time
from dataclasses import dataclass

from backup_rows import LOOK_EVERY_S, MIB, filled_cluster, peak_bytes
from measure import CannotRun, Line, alternate, below, told
from servers import HOST, Bench, Node, await_true, program
from size_rows import Load

ROW = 28
TOP = 100


@dataclass
class Listing:
    seconds: float
    own_mib: float  # the command's peak resident memory


@dataclass
class Run:
    every: Listing
    top: Listing
    longest_ms: float  # of the answers during both listings
    lost: int


def list_usage(node: Node, rows: int, *flags: str) -> Listing:
    own = 0
    begun = time.monotonic()
    words = [program("brigade"), "usage", "day", "--csv", "--node", f"{HOST}:{node.http}", *flags]
    with tempfile.TemporaryFile() as out, subprocess.Popen(words, stdout=out, stderr=subprocess.PIPE, text=True) as process:
        while process.poll() is None:
            own = max(own, peak_bytes(process.pid))
            time.sleep(LOOK_EVERY_S)
        seconds = time.monotonic() - begun
        complaint = process.communicate()[1]
        out.seek(0)
        named = sum(line.startswith(b'"') for line in out)
    if process.returncode != 0 or named != rows:
        raise CannotRun(f"the listing has {named} keys with their texts, not {rows}: {complaint}")
    return Listing(seconds=seconds, own_mib=own / MIB)


def list_under_load(keys: int, disk: str | None) -> Run:
    with Bench(disk) as bench:
        nodes = filled_cluster(bench, keys)
        nodes[0].apply([{"name": "loaded", "rate": "1000/s", "burst": 1000, "spread": False}])
        loads = [Load(node) for node in nodes]
        await_true(lambda: all(load.admitted() for load in loads), "the loaded limit admitted nothing")
        for load in loads:
            load.start()
        every = list_usage(nodes[0], keys)
        top = list_usage(nodes[0], TOP, "--top", str(TOP))
        for load in loads:
            load.ends.set()
        for load in loads:
            load.join()
        return Run(every=every, top=top, longest_ms=1000 * max(load.longest_s for load in loads),
                   lost=sum(load.lost for load in loads))


def figures(run: Run) -> dict[tuple[str, str], float]:
    """By their name and unit."""
    return {("time to list all keys as CSV", "s"): run.every.seconds,
            ("peak memory of `brigade usage`", "MiB"): run.every.own_mib,
            (f"time of `--top {TOP}`", "s"): run.top.seconds,
            ("longest answer during the listings", "ms"): run.longest_ms}


def row_28(options: argparse.Namespace) -> list[Line]:
    """Lost requests are the worst of all runs, the other figures their medians."""
    few, many = options.keys // 10, options.keys
    small, large = alternate(options.runs, lambda: list_under_load(few, options.disk),
                             lambda: list_under_load(many, options.disk))

    def median(runs: list[Run], figure: tuple[str, str]) -> float:
        return max(0.01, statistics.median(figures(run)[figure] for run in runs))

    longest_ms = statistics.median(run.longest_ms for run in large)
    lost = max(run.lost for run in (*small, *large))
    return [*(told(ROW, f"{many} keys beside {few}: {name}", median(large, (name, unit)), median(small, (name, unit)), unit, None)
              for name, unit in figures(large[0])),
            below(ROW, f"{many} keys: longest answer during the listings", longest_ms, "ms", 100),
            Line(ROW, "requests lost during the listings", lost, None, "", lost, "0", lost == 0)]
