"""Tells whether the machine held up a test's processes, for expectations that only hold when nodes get to run: how much
of a rate is admitted, or that no request goes undecided. Never use it for the bound, which holds on any machine.

A program that is run with --no-timing leaves these expectations out, and can then share the machine with others."""

import contextlib
import math
import os
import pathlib
import sys
import tempfile
import threading
import time

from lib.skips import skip_part

TIMING = "--no-timing" not in sys.argv
INTERVAL = 0.1  # seconds between samples
SLOWED = 0.05  # seconds of waiting in one interval that can cost throughput
STALLED = 0.25  # seconds of waiting in one interval that can cost a leader its term
AFTERMATH = 3.0  # seconds for which a stall can be felt: the length of a session
REPEATS = 2


def run_queue_waits(pids):
    """Returns, by thread, the seconds that it was ready to run but had no processor."""
    waits = {}
    for pid in pids:
        with contextlib.suppress(OSError):  # processes and threads end at any time
            for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
                # Background threads with a lower priority are meant to wait.
                if os.getpriority(os.PRIO_PROCESS, int(thread.name)) <= os.getpriority(os.PRIO_PROCESS, 0):
                    waits[thread] = int((thread / "schedstat").read_text().split()[1]) / 1e9
    return waits


class Disturbed(Exception):
    """Ends a measurement that will be repeated."""


class Stalls:
    """From its creation on, records how long this process or one of the nodes waited for a processor, and a write for
    the disk."""

    def __init__(self, nodes=()):
        self.nodes = nodes
        self.samples = []  # from when, until when, and the longest wait
        self.repeats_left = 0
        self.begun = self.sampled = time.monotonic()
        if TIMING:
            threading.Thread(target=self.watch, daemon=True).start()

    def watch(self):
        before = {}
        with tempfile.TemporaryFile() as file:
            while True:
                now = run_queue_waits([os.getpid(), *(node.process.pid for node in self.nodes if node.process)])
                begun = time.monotonic()
                os.pwrite(file.fileno(), b"x", 0)
                os.fdatasync(file.fileno())
                time.sleep(INTERVAL)
                # Lateness also covers what the run queues do not show: a CPU quota, or a paused virtual machine.
                late = time.monotonic() - begun - INTERVAL
                longest = max([late, *(wait - before.get(thread, wait) for thread, wait in now.items())])
                self.samples.append((self.sampled, time.monotonic(), longest))
                before, self.sampled = now, begun

    def longest(self, begin, end):
        asked = time.monotonic()
        while self.sampled < asked:
            time.sleep(INTERVAL / 4)
        return max((wait for first, last, wait in self.samples if begin - AFTERMATH <= last and first <= end), default=0)

    def excuse(self, what, at_least=SLOWED, during=None):
        """Call when an expectation was missed. If the machine was busy, reports it as skipped and returns True.
        `during` is the measurement's begin and end by time.monotonic(), if it is shorter than the recording."""
        if not TIMING:
            return True
        longest = self.longest(*(during or (self.begun, math.inf)))
        if longest < at_least:
            return False
        if self.repeats_left:
            raise Disturbed(f"{what}: held up for {1000 * longest:.0f} ms")
        skip_part(what, f"the machine was busy and held the test up for {1000 * longest:.0f} ms")
        return True

    def expect(self, condition, what, details="", at_least=SLOWED, during=None):
        """Like assert, but a miss on a busy machine counts as skipped."""
        assert condition or self.excuse(what, at_least, during), f"{what}: {details}"

    def measure(self, measurement, *arguments):
        """Calls measurement(*arguments, self), and repeats it if a stall made it miss an expectation."""
        for left in range(REPEATS, -1, -1):
            self.repeats_left, self.begun = left, time.monotonic()
            try:
                measurement(*arguments, self)
                break
            except Disturbed as why:
                print(f"  measuring again: {why}", flush=True)
                time.sleep(AFTERMATH)
        self.repeats_left = 0
