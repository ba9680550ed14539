"""Row 30: how long answers take while a daily quota with many keys begins its next window."""
import argparse
import os
import subprocess
import time
from unittest import mock

from keyed_load import Cluster, declaration
from keyed_rows import RATE
from measure import CannotRun, Line, NotHere
from redis_rows import Client
from servers import Bench, program, tool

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
