"""Keeps a gate's waiters from taking all of a server's threads. Requests that wait for a thread cannot be ordered, and may need no pool."""

import asyncio
import contextlib
import math
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from typing import Any, NamedTuple

PATIENCE = 0.5  # seconds for which requests may lack a thread in any case
LOOKING = 0.05  # seconds between a waiter's looks at the server, in which a refused one can pass its thread on


class Threads(NamedTuple):
    """A server's."""
    count_queued: Callable[[], int]  # the requests that wait for one
    one_more: Callable[[], contextlib.AbstractContextManager[None]] = contextlib.nullcontext  # during the block, if the server can


class ThreadShortage:
    """It begins when requests have lacked a thread throughout PATIENCE, and the gate is too slow to serve its backlog in time.
    It ends when none has lacked one for as long. A class below one that was served meanwhile gives up its threads whatever the pace.

    Within the allowed wait after a shortage, the lack alone begins the next."""

    # Until then a request's wait for a thread is a gate's queue, and a ceiling is not told of it. It would refuse a burst that the
    # pool can serve, and keep the backlog so short that no shortage begins.
    excused_until = -math.inf

    def __init__(self) -> None:
        self._since = self._seen = self._freed = self._short_at = self._counted_since = -math.inf
        self._has_begun = False
        self.served = 0  # checkouts
        self.best_rank = math.inf  # of the requests that began

    def needs_thread(self, queued: int, now: float, *, waiting: int, places: int, wait: float, is_newcomer: bool, last_rank: int = 0) -> bool:
        """Whether the last waiter must be refused. A newcomer has taken the thread that was freed before."""
        if now - self._seen > PATIENCE or not (queued or self._has_begun):
            self._since, self._counted_since, self.served, self.best_rank, self._has_begun = now, now, 0, math.inf, False
        if not queued:
            return False
        self._seen = now
        ThreadShortage.excused_until = now + PATIENCE
        if now - self._since < PATIENCE:
            return False
        if self._has_begun or now - self._short_at < wait or self._is_too_slow(queued + waiting, now, places, wait):
            self._has_begun, self._short_at, ThreadShortage.excused_until = True, now, now
        if not ((self._has_begun or last_rank > self.best_rank) and (is_newcomer or now - self._freed >= LOOKING)):
            return False
        self._freed = now
        return True

    def _is_too_slow(self, backlog: int, now: float, places: int, wait: float) -> bool:
        """All holders may be about to finish, so they count as served. Slow queries would otherwise look like a standstill."""
        period, served = now - self._counted_since, self.served + places
        if period > wait:  # an older pace would hide a database that has become slow
            self._counted_since, self.served = now, 0
        return backlog * period > served * wait


def gunicorn_threads(environ: Mapping[str, Any]) -> Threads | None:
    """Python does not document where an executor's thread has its queue."""
    queues = getattr(sys.modules.get("concurrent.futures.thread"), "_threads_queues", {}) if "gunicorn.socket" in environ else {}
    count_queued = getattr(queues.get(threading.current_thread()), "qsize", None)
    return Threads(count_queued) if count_queued else None


def anyio_threads() -> Threads:
    """Those of Starlette's plain functions. Call it in the event loop."""
    import anyio.to_thread
    limiter, loop = anyio.to_thread.current_default_thread_limiter(), asyncio.get_running_loop()

    def add(threads: int) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(lambda: setattr(limiter, "total_tokens", limiter.total_tokens + threads))

    @contextlib.contextmanager
    def one_more() -> Iterator[None]:
        add(1)
        try:
            yield
        finally:
            add(-1)

    return Threads(lambda: limiter.statistics().tasks_waiting, one_more)
