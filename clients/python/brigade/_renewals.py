"""Renews the slot of a call for as long as the call runs."""

import asyncio
import contextlib
import logging
import os
import threading
import time
import weakref
from collections.abc import Callable, Generator
from typing import Any

from ._base import Decision, RequestError
from ._limits import FIRST
from ._requests import Ask, Steps

LOOKING = 0.05  # seconds after which the watcher looks for calls that are due


class Renewal:
    """What is asked, and when. Does no I/O."""

    def __init__(self, client: Any, limit: str, bucket: tuple[object, object], decision: Decision,
                 is_running: Callable[[], object] = lambda: True) -> None:
        self.client, self._limit, self._is_running = client, limit, is_running
        self.first_after: float = client._limits.first_renewal(limit)
        self._key, self._priority = bucket
        self._first = decision
        self._slot: Decision | None = decision
        self._hold: float = 10 * FIRST
        self.ended = False

    def step(self) -> Generator[Ask, object, float | None]:
        """Returns the seconds until the next step, or None if there is nothing to renew."""
        if not self._is_running():
            return None
        try:
            if self._slot is None:
                yield from self._replace()
            elif hold_ms := (yield from self.client._renew(self._slot)):
                self._hold = float(hold_ms) / 1000
                self.client._limits.note_hold(self._limit, self._hold)
                return self._hold / 3
        except RequestError as error:
            if error.code != "GONE":  # it is no slot, or the limit is deleted
                self.client._limits.note_hold(self._limit)
                return None
            if not self.ended:
                logging.getLogger("brigade").warning("limit %s: a call has lost its slot, and takes the next free one", self._limit)
            self._slot = None
        return self._hold / 10

    def finish(self) -> Steps:
        """The call settles its first slot itself."""
        if self._slot is not None and self._slot is not self._first:
            yield from self.client._release(self._slot, 0, "ignore")

    def _replace(self) -> Steps:
        """It peeks first, because refusals count towards a ban."""
        peeked = yield from self.client._peek(self._limit, self._key, 0, self._priority)
        if peeked.decided and peeked.admitted and not self.ended:
            taken = yield from self.client._acquire(self._limit, self._key, 0, priority=self._priority)
            self._slot = taken if taken.reservation is not None else None


class RenewingThread(threading.Thread):
    def __init__(self, renewal: Renewal) -> None:
        super().__init__(daemon=True)
        self._renewal, self._woken = renewal, threading.Event()

    def run(self) -> None:
        pause: float | None = 0.0
        while pause is not None and not self._woken.wait(pause):
            pause = self._renewal.client._run(self._renewal.step())
        self._renewal.client._run(self._renewal.finish())

    def stop(self) -> None:
        self._woken.set()


class Watcher:
    """Starts a RenewingThread for each call that lasts. Most calls are over sooner, and cost no thread."""

    def __init__(self) -> None:
        self.process = os.getpid()
        self._lock = threading.Lock()
        self._young: dict[Renewal, float] = {}  # with the time of its first renewal
        self._threads: weakref.WeakValueDictionary[Renewal, RenewingThread] = weakref.WeakValueDictionary()
        self._watches = False

    def add(self, renewal: Renewal) -> None:
        with self._lock:
            self._young[renewal] = time.monotonic() + renewal.first_after - LOOKING
            self._watches = self._watches or _started(threading.Thread(target=self._watch, daemon=True))

    def stop(self, renewal: Renewal) -> RenewingThread | None:
        """Returns the thread that takes its last step, if there is one."""
        renewal.ended = True
        with self._lock:
            self._young.pop(renewal, None)
            thread = self._threads.pop(renewal, None)
        if thread is not None:
            thread.stop()
        return thread

    def _watch(self) -> None:
        while True:
            time.sleep(LOOKING)
            with self._lock:
                now = time.monotonic()
                for renewal in [one for one, due in self._young.items() if due <= now]:
                    if _started(thread := RenewingThread(renewal)):
                        self._threads[renewal] = thread
                        del self._young[renewal]
                if not self._young:
                    self._watches = False
                    return


def _started(thread: threading.Thread) -> bool:
    with contextlib.suppress(RuntimeError):  # the interpreter is ending, or has no thread left
        thread.start()
        return True
    return False


class RenewingTask:
    def __init__(self, renewal: Renewal) -> None:
        self._renewal, self._woken = renewal, asyncio.Event()
        self._task: asyncio.Task[None] | None = None
        self._timer = asyncio.get_running_loop().call_later(renewal.first_after, self._start)

    def stop(self) -> None:
        self._renewal.ended = True
        self._timer.cancel()
        self._woken.set()

    async def stopped(self) -> None:
        if self._task is not None:
            await asyncio.shield(self._task)

    def _start(self) -> None:
        self._task = asyncio.get_running_loop().create_task(self._run())

    async def _run(self) -> None:
        client = self._renewal.client
        while not self._woken.is_set() and (pause := await client._run(self._renewal.step())) is not None:
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._woken.wait(), pause)
        await client._run(self._renewal.finish())
