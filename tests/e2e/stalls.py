"""Tells whether the machine held up a test's processes, for expectations that only hold when nodes get to run: how much
of a rate is admitted, or that no request goes undecided. Never use it for the bound, which holds on any machine."""

import contextlib
import os
import pathlib
import tempfile
import threading
import time

from skips import skip_part

INTERVAL = 0.1  # seconds between samples
SLOWED = 0.05  # seconds of waiting in one interval that can cost throughput
STALLED = 0.25  # seconds of waiting in one interval that can cost a leader its term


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


class Stalls:
    """From its creation on, records the longest time that this process or one of the nodes waited for a processor, and
    that a write waited for the disk."""

    def __init__(self, nodes=()):
        self.nodes = nodes
        self.longest = 0.0
        self.sampled = time.monotonic()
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
                self.longest = max(self.longest, late, *(wait - before.get(thread, wait) for thread, wait in now.items()))
                before, self.sampled = now, begun

    def excuse(self, what, at_least=SLOWED):
        """Call when an expectation was missed. If the machine was busy, reports it as skipped and returns True."""
        asked = time.monotonic()
        while self.sampled < asked:
            time.sleep(INTERVAL / 4)
        if self.longest < at_least:
            return False
        skip_part(what, f"the machine was busy and held the test up for {1000 * self.longest:.0f} ms")
        return True

    def expect(self, condition, what, details="", at_least=SLOWED):
        """Like assert, but a miss on a busy machine counts as skipped."""
        assert condition or self.excuse(what, at_least), f"{what}: {details}"
