"""Row 38: `brigade plan import` gives customers their plans and billing days at three busy nodes."""
import argparse
import pathlib
import statistics
import subprocess
import time
from dataclasses import dataclass

from measure import CannotRun, Line, alternate, told
from servers import HOST, Bench, await_true, program
from size_rows import Load

ROW = 38
CUSTOMERS_MAX = 100_000
PLANS = ("starter", "business")
ZONES = ("", "Europe/Berlin", "America/New_York", "Asia/Tokyo")
LIMITS = [{"name": "calls", "per": "key", "window": "month", "burst": 100, "mode": "strict",
           "plans": {plan: {"burst": 10_000} for plan in PLANS}},
          {"name": "pace", "per": "key", "rate": "1/s", "burst": 10, "plans": {plan: {"rate": "10/s", "burst": 100} for plan in PLANS}},
          {"name": "loaded", "rate": "1000/s", "burst": 1000, "spread": False}]


@dataclass
class Run:
    seconds: float
    longest_ms: float  # of the answers meanwhile
    lost: int


def import_under_load(customers: int, disk: str | None) -> Run:
    with Bench(disk) as bench:
        file = pathlib.Path(bench.folder, "customers.csv")
        file.write_text("key,plan,starts_on,time_zone\n" + "".join(
            f"customer-{i},{PLANS[i % len(PLANS)]},{1 + i % 28},{ZONES[i // 28 % len(ZONES)]}\n" for i in range(customers)))
        nodes = bench.cluster(3)
        nodes[0].apply(LIMITS)
        loads = [Load(node) for node in nodes]
        await_true(lambda: all(load.admitted() for load in loads), "the loaded limit admitted nothing")
        for load in loads:
            load.start()
        begun = time.monotonic()
        done = subprocess.run([program("brigade"), "plan", "import", str(file), "--node", f"{HOST}:{nodes[0].http}"],
                              capture_output=True, text=True, check=False)
        seconds = time.monotonic() - begun
        for load in loads:
            load.ends.set()
        for load in loads:
            load.join()
    if not done.stdout.startswith(f"changed {customers:,} of"):
        raise CannotRun(f"the plans were not imported: {done.stdout}{done.stderr}")
    return Run(seconds=seconds, longest_ms=max(0.01, 1000 * max(load.longest_s for load in loads)), lost=sum(load.lost for load in loads))


def row_38(options: argparse.Namespace) -> list[Line]:
    """Lost requests are the worst of all runs, the other figures their medians."""
    many = max(10, min(options.keys, CUSTOMERS_MAX))
    few = many // 10
    small, large = alternate(options.runs, lambda: import_under_load(few, options.disk), lambda: import_under_load(many, options.disk))
    lost = max(run.lost for run in (*small, *large))
    return [*(told(ROW, f"{many} customers beside {few}: {name}", statistics.median(getattr(run, field) for run in large),
                   statistics.median(getattr(run, field) for run in small), unit, None)
              for name, field, unit in (("time to import", "seconds", "s"), ("longest answer meanwhile", "longest_ms", "ms"))),
            Line(ROW, "requests lost during the import", lost, None, "", lost, "0", lost == 0)]
