"""Collects the outcomes of requests for BRIGADE.REPORT, which a limit with `adapt` needs. Does no I/O."""

import collections
import contextlib
import math
import os
import time
from collections.abc import Iterator

COLLECTING = 0.1  # seconds from a batch's first outcome until it is sent
STALE = 5.0  # seconds after which an unsent batch has lost its timer, as it does when its event loop ends
OUTCOMES_MAX = 1000  # in one command
FIRST_BYTES_MAX = 500  # with the longest routes, they stay below the 256 KiB of a command

Target = tuple[str, str | None]  # a limit, and the address of the node that has admitted the requests


class _Age:
    """Microseconds until the command is written, which a busy process does late."""

    def __init__(self, seconds: float) -> None:
        self._begun = time.monotonic() - seconds

    def __str__(self) -> str:
        return str(round((time.monotonic() - self._begun) * 1e6))


class _Batch:
    def __init__(self) -> None:
        self.begun = -math.inf
        self.outcomes: collections.deque[tuple[object, ...]] = collections.deque()


class Reports:
    """Threads share this without a lock. A race starts a second timer at worst."""

    def __init__(self) -> None:
        self._process = os.getpid()
        self._batches: dict[Target, _Batch] = {}

    def add(self, target: Target, outcome: str, seconds: float, route: bytes | None = None) -> bool:
        """Returns whether this began a batch. The caller then sends commands() after COLLECTING. With `route`, it is a first byte."""
        batches, now = self._own(), time.monotonic()
        batch = batches.get(target) or batches.setdefault(target, _Batch())
        batch.outcomes.append((outcome, round(seconds * 1e6), *((_Age(seconds), route) if route else ())))
        if now - batch.begun < STALE:
            return False
        batch.begun = now
        return True

    def targets(self) -> list[Target]:
        """Those with unsent outcomes."""
        return [target for target, batch in self._own().copy().items() if batch.outcomes]

    def commands(self, target: Target) -> Iterator[list[object]]:
        """Takes the target's batch."""
        batch, taken = self._own().get(target, _Batch()), []
        batch.begun = -math.inf
        with contextlib.suppress(IndexError):
            while True:
                taken.append(batch.outcomes.popleft())
        for form, length, most in (((), 2, OUTCOMES_MAX), (("ROUTES",), 4, FIRST_BYTES_MAX)):
            entries = [entry for entry in taken if len(entry) == length]
            for at in range(0, len(entries), most):
                yield ["BRIGADE.REPORT", target[0], *form, *(word for entry in entries[at:at + most] for word in entry)]

    def _own(self) -> dict[Target, _Batch]:
        if self._process != os.getpid():  # the parent sends what it has collected
            self._batches, self._process = {}, os.getpid()
        return self._batches
