"""Keeps a gate's waiters from taking all of a server's threads. Requests that wait for a thread cannot be ordered, and may need no pool."""

import math
import sys
import threading
from collections.abc import Callable, Mapping
from typing import Any

PATIENCE = 0.5  # seconds; from 0.7 on, a ceiling refuses those who have waited for a thread, whoever they are
LOOKING = 0.05  # seconds between a waiter's looks at the server, in which a refused one can pass its thread on


class ThreadShortage:
    """It begins when requests have waited for threads throughout PATIENCE, and ends when none has for as long."""

    def __init__(self) -> None:
        self._since = self._seen = self._freed = -math.inf

    def needs_thread(self, queued: int, now: float, *, is_newcomer: bool) -> bool:
        """Whether the last waiter must be refused. A newcomer has taken the thread that was freed before."""
        if now - self._seen > PATIENCE or (not queued and self._seen - self._since < PATIENCE):
            self._since = now
        if not queued:
            return False
        self._seen = now
        if now - self._since < PATIENCE or not (is_newcomer or now - self._freed >= LOOKING):
            return False
        self._freed = now
        return True


def gunicorn_queue(environ: Mapping[str, Any]) -> Callable[[], int] | None:
    """Counts the requests that wait for one of gunicorn's threads. Python does not document where an executor's thread has its queue."""
    queues = getattr(sys.modules.get("concurrent.futures.thread"), "_threads_queues", {}) if "gunicorn.socket" in environ else {}
    return getattr(queues.get(threading.current_thread()), "qsize", None)


def anyio_queue() -> Callable[[], int]:
    """The same for the threads of Starlette's plain functions. Call it in the event loop."""
    import anyio.to_thread
    limiter = anyio.to_thread.current_default_thread_limiter()
    return lambda: limiter.statistics().tasks_waiting
