"""The one lock of all gates in a process."""

import collections
import threading
from collections.abc import Callable


class _Lock:
    """The collector may return a connection in the middle of another change, in the thread that has the lock. That has to wait its turn."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._lock = threading.RLock()
        self._depth = 0
        self._changes: collections.deque[Callable[[], object]] = collections.deque()

    def run(self, change: Callable[[], object]) -> None:
        """At once, or as soon as this thread's present change is complete."""
        with self:
            self._changes.append(change)

    def __enter__(self) -> None:
        self._lock.acquire()
        self._depth += 1

    def __exit__(self, *_: object) -> None:
        try:
            while self._depth == 1 and self._changes:
                self._changes.popleft()()
        finally:
            self._depth -= 1
            self._lock.release()


LOCK = _Lock()
