"""Runs stages as processes, several at once."""

import contextlib
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from manifest import ROOT, Stage

LOGS = Path("build/test-logs")
# End-to-end tests wait most of the time.
AT_ONCE = min(12, 3 * len(os.sched_getaffinity(0)))
# Only for hangs, so that the other stages still get their turn.
TEST_SECONDS, OTHER_SECONDS = 20 * 60, 90 * 60
CLEANUP_SECONDS = 60
QUIET_SECONDS = 30


def with_descendants(pid: int) -> list[int]:
    found = [pid]
    with contextlib.suppress(OSError):  # it may end meanwhile
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            found += [one for child in children.read_text().split() for one in with_descendants(int(child))]
    return found


class Job:
    def __init__(self, stage: Stage, niceness: int = 0) -> None:
        self.stage = stage
        self.log = LOGS / (re.sub(r"\W+", "_", stage.name) + ".log")
        self.seconds = self.cpu_seconds = 0.0
        self.stopped = False
        self._begun = time.monotonic()
        self._deadline = self._begun + (TEST_SECONDS if stage.file else OTHER_SECONDS)
        LOGS.mkdir(parents=True, exist_ok=True)
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(["nice", "-n", str(niceness), "bash", "-eo", "pipefail", "-c", stage.run], cwd=ROOT,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def progress(self) -> str:
        """Its name, and how far ninja has come."""
        return " ".join([self.stage.name, *re.findall(r"^\[\d+/\d+\]", self.log.read_text(errors="replace"), re.MULTILINE)[-1:]])

    def stop(self) -> None:
        """Asks its processes to end. The second call kills them."""
        for pid in with_descendants(self.process.pid):
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL if self.stopped else signal.SIGTERM)
        self.stopped, self._deadline = True, time.monotonic() + CLEANUP_SECONDS

    def has_ended(self) -> bool:
        if self.process.returncode is None:
            pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
            if pid:
                self.process.returncode = os.waitstatus_to_exitcode(status)
                self.seconds, self.cpu_seconds = time.monotonic() - self._begun, usage.ru_utime + usage.ru_stime
            elif time.monotonic() > self._deadline:
                self.stop()
        return self.process.returncode is not None


class Jobs:
    """After a signal, it stops every stage that runs, and then ends the program."""

    def __init__(self, tell: Callable[[str], None]) -> None:
        self._tell = tell
        self._signals: list[int] = []
        self._background: list[Job] = []
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda caught, _: self._signals.append(caught))

    def start_in_background(self, stage: Stage) -> None:
        """The stage gets only the CPU time that the others leave."""
        self._background.append(Job(stage, niceness=19))

    def run(self, stages: list[Stage], at_once: int = AT_ONCE, with_background: bool = False) -> Iterator[Job]:
        """Starts the stages in order, and yields each job when it has ended. Says what runs while none ends."""
        waiting = list(stages)
        running = self._background if with_background else []
        quiet_since = time.monotonic()
        try:
            while waiting or running:
                time.sleep(0.05)
                if self._signals:
                    running = list({*running, *self._background})
                    raise SystemExit(128 + self._signals[0])
                for job in [job for job in running if job.has_ended()]:
                    running.remove(job)
                    quiet_since = time.monotonic()
                    yield job
                if running and time.monotonic() - quiet_since > QUIET_SECONDS:
                    quiet_since = time.monotonic()
                    self._tell(f"...   {', '.join(job.progress() for job in running)}")
                if waiting and len(running) < at_once:
                    running.append(Job(waiting.pop(0)))
        finally:
            for job in running:
                if not job.has_ended():
                    job.stop()
            while running := [job for job in running if not job.has_ended()]:
                time.sleep(0.05)
