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

Target = tuple[str, str | None]  # a limit, and the address of the node that has admitted the requests


class _Batch:
    def __init__(self) -> None:
        self.begun = -math.inf
        self.outcomes: collections.deque[tuple[str, int]] = collections.deque()


class Reports:
    """Threads share this without a lock. A race starts a second timer at worst."""

    def __init__(self) -> None:
        self._process = os.getpid()
        self._batches: dict[Target, _Batch] = {}

    def add(self, target: Target, outcome: str, seconds: float) -> bool:
        """Returns whether this began a batch. The caller then sends commands() after COLLECTING."""
        batches, now = self._own(), time.monotonic()
        batch = batches.get(target) or batches.setdefault(target, _Batch())
        batch.outcomes.append((outcome, round(seconds * 1e6)))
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
        for at in range(0, len(taken), OUTCOMES_MAX):
            yield ["BRIGADE.REPORT", target[0], *(word for entry in taken[at:at + OUTCOMES_MAX] for word in entry)]

    def _own(self) -> dict[Target, _Batch]:
        if self._process != os.getpid():  # the parent sends what it has collected
            self._batches, self._process = {}, os.getpid()
        return self._batches
