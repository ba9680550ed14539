"""Measures how late an event loop runs its timers, which is about how long a request waits to be read."""

import asyncio
import collections
import contextvars
import time
import weakref

TICK = 0.02  # seconds
TICKS_MAX = 500  # after the latest request, so that an idle loop can sleep
TICKS_KEPT = 3  # a request takes several turns of the loop to reach a middleware
TICKS_SUMMED = 5  # as many as from a new connection to its first middleware


class _Lag:
    def __init__(self) -> None:
        self._ticks_left = 0
        self._due = 0.0
        self._delays: collections.deque[float] = collections.deque(maxlen=TICKS_SUMMED)
        self._longest = 0.0  # of the last TICKS_KEPT; other threads cannot iterate over them

    def read(self, loop: asyncio.AbstractEventLoop) -> float:
        is_stopped, self._ticks_left = self._ticks_left <= 0, TICKS_MAX
        if is_stopped:
            self._due, self._longest = time.monotonic(), 0.0
            loop.call_soon_threadsafe(self._tick, self._due, context=contextvars.Context())
        return max(self._longest, time.monotonic() - self._due)

    def read_sum(self, loop: asyncio.AbstractEventLoop) -> float:
        self.read(loop)
        return sum(self._delays) + max(0.0, time.monotonic() - self._due)

    def _tick(self, due: float) -> None:
        if due != self._due:  # two threads have started it
            return
        now = time.monotonic()
        self._delays.append(now - due)
        self._due, self._longest = now + TICK, max(list(self._delays)[-TICKS_KEPT:])
        self._ticks_left -= 1
        if self._ticks_left > 0:
            asyncio.get_running_loop().call_later(TICK, self._tick, self._due)
        else:
            self._delays.clear()


_lags: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _Lag] = weakref.WeakKeyDictionary()


def lag_of(loop: asyncio.AbstractEventLoop) -> float:
    """In seconds. Any thread may ask."""
    return _watch(loop).read(loop)


def recent_lags_of(loop: asyncio.AbstractEventLoop) -> float:
    """The seconds by which its last turns have held up a new connection. Only its own thread may ask."""
    return _watch(loop).read_sum(loop)


def _watch(loop: asyncio.AbstractEventLoop) -> _Lag:
    return _lags.get(loop) or _lags.setdefault(loop, _Lag())
