"""Row 27: `brigade simulate` on an access log of a million lines."""
import argparse
import os
import pathlib
import random
import subprocess
import tempfile
import time

from measure import CannotRun, Line, below, median
from servers import program

ROW = 27
LINES = 1_000_000
CLIENTS = 50_000
CASES = {
    "one rate": (["--rate", "10/m"], 5),
    "five rates": (["--rate", "5/m,10/m,20/m,50/m,100/m"], 5),
    "search": (["--refuse-at-most", "0.1%"], 10),
    "search with unequal costs": (["--refuse-at-most", "0.1%", "--cost-field", "bytes"], 20),
}


def write_log(path: pathlib.Path) -> None:
    """One day in nginx's combined format, a little out of order. A few clients send most of it."""
    rng = random.Random(1)
    with path.open("w") as log:
        for line in range(LINES):
            when = time.strftime("%d/%b/%Y:%H:%M:%S", time.gmtime(1_800_000_000 + line * 86_400 // LINES + rng.randrange(3)))
            client = int(CLIENTS ** rng.random())
            log.write(f'10.0.{client >> 8}.{client & 255} - - [{when} +0000] "GET /item/{line} HTTP/1.1" 200 '
                      f'{rng.randrange(100, 20_000)} "-" "Mozilla/5.0"\n')


def seconds_and_mib(log: pathlib.Path, flags: list[str]) -> tuple[float, float]:
    """The CPU time and the peak memory of one run."""
    with subprocess.Popen([program("brigade"), "simulate", log, "--per", "key", *flags], stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True) as process:
        errors = process.stderr.read() if process.stderr else ""
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise CannotRun(f"brigade simulate: {errors.strip()}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def row_27(options: argparse.Namespace) -> list[Line]:
    lines = []
    with tempfile.TemporaryDirectory() as folder:
        log = pathlib.Path(folder) / "access.log"
        write_log(log)
        for name, (flags, most_seconds) in CASES.items():
            seconds, mib = zip(*(seconds_and_mib(log, flags) for _ in range(options.runs)), strict=True)
            lines += [below(ROW, f"simulate a million lines, {name}: CPU", median(seconds), "s", most_seconds),
                      below(ROW, f"simulate a million lines, {name}: peak memory", median(mib), "MiB", 100)]
    return lines
