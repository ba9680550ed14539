"""Rows 30 and 32: what it costs when a quota with many keys begins its next window, and when they have billing days."""
import argparse
import functools
import json
import os
import subprocess
import time
import urllib.request
from unittest import mock

from keyed_load import Cluster, Target, declaration
from keyed_rows import RATE, SETTLE_S, decided, median_of
from measure import CannotRun, Line, NotHere, alternate
from redis_rows import Client
from servers import HOST, Bench, program, tool

DAY_S = 86_400
RUN_S = 6
DEBTORS = 1000
MOST_DELAY_MS = 20
# libfaketime cannot be loaded beside jemalloc, which reads the clock before that library is ready.
AHEAD = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = syscall(SYS_clock_gettime, clock, time);
  time->tv_sec += clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE ? AHEAD_S : 0;
  return result;
}
"""


def shifted_clock(folder: str, by_s: int) -> dict[str, str]:
    """The environment of a program whose wall clock is ahead."""
    library = os.path.join(folder, "ahead.so")
    subprocess.run([tool("cc", "gcc"), "-shared", "-fPIC", f"-DAHEAD_S={by_s}", "-o", library, "-xc", "-"],
                   input=AHEAD, text=True, check=True)
    return {"LD_PRELOAD": library}


def row_30(options: argparse.Namespace) -> list[Line]:
    """The slowest answer of a run across midnight, beside that of an equal run before it."""
    libraries = subprocess.run(["ldd", program("brigade")], capture_output=True, text=True, check=False).stdout
    if "libc.so" not in libraries:
        raise NotHere("the clock of a static program cannot be shifted: set BRIGADE_BUILD to build/release")
    midnight = int(time.time()) + 25 + options.keys // 20_000  # leaves time to use every key
    with Bench(options.disk) as bench:
        with mock.patch.dict(os.environ, shifted_clock(bench.folder, -midnight % DAY_S)):
            cluster = Cluster(bench, "--bms-term", "0s")
        cluster.nodes[0].apply([{**declaration("day"), "overdraft": "charge"}])
        cluster.fill("day", options.keys)
        client = Client(cluster.nodes[0].redis)
        for number in range(DEBTORS):
            client.ask("BRIGADE.ACQUIRE", "day", "KEY", f"debtor{number}", "COST", "13000", "CHARGE")

        def longest_ms(begin: float) -> float:
            if time.time() > begin:
                raise CannotRun("midnight came before every key was used")
            time.sleep(max(0, begin - time.time()))
            return cluster.measure("day", keys=options.keys, rate=RATE, seconds=RUN_S).longest_ms

        before, across = longest_ms(midnight - 2 * RUN_S), longest_ms(midnight - RUN_S / 3)
        if client.ask("BRIGADE.PEEK", "day", "KEY", "debtor0", "COST", "0")[1] != b"7000":
            raise CannotRun("the next window has not begun with the debts of the last")
    return [Line(30, f"slowest answer when a window of {options.keys:,} keys begins, beside that before", across, before, "ms",
                 across / before, f"{MOST_DELAY_MS} ms more", across - before <= MOST_DELAY_MS)]


def give_billing_days(cluster: Cluster, limit: str, keys: int) -> None:
    for day in range(1, 32):
        first, end = keys * (day - 1) // 31, keys * day // 31
        body = json.dumps({"starts_on": day, "reason": "signup"})
        request = f"PUT /v1/overrides/{limit}?key={{key}} HTTP/1.1\r\nHost: {HOST}\r\nContent-Length: {len(body)}\r\n\r\n{body}"
        Target(cluster.nodes, [node.http for node in cluster.nodes], request).measure(
            skip=first, keys=end - first, requests=end - first, spread="in-order", seconds=3600)
    with urllib.request.urlopen(f"http://{HOST}:{cluster.nodes[0].http}/v1/explain/{limit}?key=user:{keys - 1:010}", timeout=60) as reply:
        if json.load(reply)["terms"].get("starts_on") != 31:
            raise CannotRun("the last key has no billing day")


def row_32(options: argparse.Namespace) -> list[Line]:
    """CPU time of three nodes for each decision, with keys over 31 billing days and with one calendar."""
    keys, names = options.scaled(options.keys), ("billed", "plain")
    with Bench(options.disk) as bench:
        cluster = Cluster(bench, "--bms-term", "0s")
        cluster.nodes[0].apply([{**declaration("day"), "name": name, "window": "month"} for name in names])
        give_billing_days(cluster, "billed", keys)
        for name in names:
            cluster.fill(name, keys)
        results = alternate(options.runs, *(functools.partial(cluster.measure, name, SETTLE_S / options.scale, keys=keys,
                                                              seconds=(options.seconds or 3) / options.scale) for name in names))
    billed, plain = (median_of([decided(options, cost) for cost in costs], "cpu_us") for costs in results)
    return [Line(32, f"CPU for each decision of {keys:,} keys over 31 billing days, beside one calendar", billed, plain, "us",
                 billed / plain, "<= 1.1", billed <= 1.1 * plain)]
