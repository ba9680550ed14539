"""Row 19: thousands of limits are applied to three nodes that are busy with another limit."""
import argparse
import pathlib
import re
import statistics
import subprocess
import threading
import time
import urllib.request
from dataclasses import dataclass

from measure import CannotRun, Line, alternate, below, cpu_seconds, less, resident_bytes, told
from redis_rows import Client
from servers import HOST, Bench, Node, await_true, program

ROW = 19
FEW, MANY = 1000, 9999  # beside the limit under load
KINDS = ["rate: 100/s, burst: 100",
         "per: key, rate: 100/s, burst: 100",
         "per: key, rate: 100/h, burst: 100",
         "mode: strict, rate: 100/s, burst: 100",
         "per: key, window: day, burst: 1000"]
ASK_EVERY_S = 0.01  # at each node: 300 requests a second, of a limit that admits 1000
SETTLE_S = 5  # after the apply, while the shares of the new limits are handed out


@dataclass
class Run:
    exit_code: int
    apply_s: float
    suspected: int  # gossip probes that failed: each makes a member suspect
    lost: int
    cpu_s: float  # of the busiest node
    memory_mib: float  # of the largest
    longest_ms: float


class Load(threading.Thread):
    """Asks one node for the loaded limit, far below its rate: every request should be admitted."""

    def __init__(self, node: Node) -> None:
        super().__init__(daemon=True)
        self.client = Client(node.redis)
        self.ends = threading.Event()
        self.lost = 0
        self.longest_s = 0.0

    def admitted(self) -> bool:
        try:
            return bool(self.client.ask("BRIGADE.ACQUIRE", "loaded")[0] == b"1")
        except (CannotRun, OSError):
            return False

    def run(self) -> None:
        while not self.ends.wait(ASK_EVERY_S):
            begun = time.monotonic()
            self.lost += not self.admitted()
            self.longest_s = max(self.longest_s, time.monotonic() - begun)


def failed_probes(node: Node) -> int:
    with urllib.request.urlopen(f"http://{HOST}:{node.http}/metrics", timeout=60) as reply:
        found = re.search(rb"^brigade_gossip_probes_failed_total (\d+)", reply.read(), re.MULTILINE)
    if found is None:
        raise CannotRun(f"{node.name} does not count failed probes")
    return int(found[1])


def apply_under_load(count: int, settle_s: float) -> Run:
    with Bench() as bench:
        file = pathlib.Path(bench.folder, "limits.yaml")
        file.write_text("limits:\n" + "".join(f"  - {{name: svc-{i}, {KINDS[i % len(KINDS)]}}}\n" for i in range(count)))
        nodes = bench.cluster(3)
        nodes[0].apply([{"name": "loaded", "rate": "1000/s", "burst": 1000}])
        loads = [Load(node) for node in nodes]
        await_true(lambda: all(load.admitted() for load in loads), "the loaded limit admitted nothing")
        probes = sum(failed_probes(node) for node in nodes)
        before = [cpu_seconds(node.pid) for node in nodes]
        for load in loads:
            load.start()
        begun = time.monotonic()
        done = subprocess.run([program("brigade"), "limit", "apply", str(file), "--node", f"{HOST}:{nodes[0].http}",
                               "--timeout", "120s"], capture_output=True, check=False)
        apply_s = time.monotonic() - begun
        time.sleep(settle_s)
        for load in loads:
            load.ends.set()
        for load in loads:
            load.join()
        return Run(exit_code=done.returncode, apply_s=apply_s,
                   cpu_s=max(cpu_seconds(node.pid) - then for node, then in zip(nodes, before, strict=True)),
                   memory_mib=max(resident_bytes(node.pid) for node in nodes) / (1 << 20),
                   suspected=sum(failed_probes(node) for node in nodes) - probes,
                   lost=sum(load.lost for load in loads), longest_ms=1000 * max(load.longest_s for load in loads))


def row_19(options: argparse.Namespace) -> list[Line]:
    """Counts are the worst of all runs, the other figures their medians."""
    few, many, settle_s = options.scaled(FEW), options.scaled(MANY), SETTLE_S / options.scale
    small, large = alternate(options.runs, lambda: apply_under_load(few, settle_s), lambda: apply_under_load(many, settle_s))

    def must_be_zero(what: str, field: str) -> Line:
        ours, theirs = (max(abs(getattr(run, field)) for run in runs) for runs in (large, small))
        return Line(ROW, f"{many} limits beside {few}: {what}", ours, theirs, "", ours, "0", ours == 0 and theirs == 0)

    def medians(field: str) -> tuple[float, float]:
        # CPU time is counted in ticks, and a smoke run may use less than one.
        ours, theirs = (max(0.01, statistics.median(getattr(run, field) for run in runs)) for runs in (large, small))
        return ours, theirs

    return [must_be_zero("exit code of `limit apply`", "exit_code"),
            must_be_zero("members suspected", "suspected"),
            must_be_zero("requests that another limit lost", "lost"),
            told(ROW, f"{many} limits beside {few}: time of `limit apply`", *medians("apply_s"), "s", None),
            less(ROW, f"{many} limits beside {few}: CPU time of the busiest node", *medians("cpu_s"), "s", 12),
            less(ROW, f"{many} limits beside {few}: resident memory of the largest node", *medians("memory_mib"), "MiB", 12),
            told(ROW, f"{many} limits beside {few}: longest answer of another limit", *medians("longest_ms"), "ms", None),
            below(ROW, f"{many} limits: longest answer of another limit", medians("longest_ms")[0], "ms", 100)]
