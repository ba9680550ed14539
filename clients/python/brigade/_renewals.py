"""Renews the reservation of a call for as long as the call runs."""

import contextlib
import logging
import math
import os
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any

from ._costs import COST_MAX, cost_number
from ._requests import RequestError, Steps

INTERVAL = 30.0  # seconds between renewals, unless a slot's `hold` needs less
FIRST_REPORT = 1.0  # seconds until a call's first cost is sent, so that a killed process is not billed its estimate
RETRY = 0.3  # of the usual pause, after a renewal that no node has confirmed
LOOKING = 0.05  # seconds after which the watcher looks for calls that are due
LINGERING = 2.0  # seconds for which its thread outlasts the last call, so that short calls do not each start one


class Renewal:
    """What is asked, and when. Does no I/O. It ends with its call, or when a framework drops that without ending it."""

    def __init__(self, client: Any, limit: str, bucket: tuple[object, object], call: Any) -> None:
        """`bucket`: the call's key and priority."""
        self._client, self._limit, self._call = client, limit, weakref.ref(call)
        self._key, self._priority = bucket
        self._first = self._current = call.decision  # the latter is None while a lost slot is not replaced
        self._replacements: list[Any] = []  # one at most; whoever pops it settles it
        traits = client._limits.traits(limit)
        self._has_slot = bool(traits and traits.hold and call.decision.reservation)
        self._pause: float = min(INTERVAL, traits.hold / 3) if self._has_slot else INTERVAL
        self.due = time.monotonic() + self._pause
        self.is_under_way = self.is_over = False

    def note_first_report(self) -> None:
        self.due = min(self.due, time.monotonic() + FIRST_REPORT)

    def step(self) -> Steps:
        begun, self.due, share = time.monotonic(), math.inf, RETRY
        try:
            if not self.is_over and (yield from self._replace() if self._current is None else self._renew()):
                share = 1.0
        except RequestError as error:
            if error.code == "GONE":
                self._note_loss()
            else:  # a node that is not upgraded yet renews only slots
                share = 1.0
        finally:
            self.due, self.is_under_way = min(self.due, begun + share * self._pause), False
        if self.is_over:
            yield from self.finish()

    def is_dropped(self) -> bool:
        return self._call() is None

    def has_replacement(self) -> bool:
        return bool(self._replacements)

    def finish(self) -> Steps:
        """The call settles its first reservation itself."""
        with contextlib.suppress(IndexError):
            yield from self._client._release(self._replacements.pop(), 0, "ignore")

    def _renew(self) -> Steps:
        """Returns whether it is confirmed."""
        if (call := self._call()) is None:
            return False
        cost = call.cost if self._current is self._first and cost_number(call.cost) <= COST_MAX else None
        lasts_ms = yield from self._client._renew(self._current, cost)
        if lasts_ms:
            self._pause = min(INTERVAL, lasts_ms / 3000)
        return bool(lasts_ms) or self._current.reservation is None

    def _note_loss(self) -> None:
        if self.is_over:
            return
        if self._has_slot:
            logging.getLogger("brigade").warning("limit %s: a call has lost its slot, and takes the next free one", self._limit)
            self._current, self._replacements = None, []
        else:
            self.is_over = True
            self._client._note_ended(self._first, "the reservation of a running call has ended")

    def _replace(self) -> Steps:
        """It peeks first, because refusals count towards a ban. The new slot's first renewal comes early, which does no harm."""
        peeked = yield from self._client._peek(self._limit, self._key, 0, self._priority)
        if peeked.decided and peeked.admitted and not self.is_over:
            taken = yield from self._client._acquire(self._limit, self._key, 0, priority=self._priority)
            if taken.reservation is not None:
                self._current = taken
                self._replacements.append(taken)
        return False


class Watcher:
    """The one timer of a client's renewals. Most calls are over before theirs is due."""

    def __init__(self) -> None:
        self.process = os.getpid()
        self._lock = threading.RLock()  # the collector may end a call in any thread
        self._spawns: dict[Renewal, Callable[[Steps], bool]] = {}
        self._added_at, self._watches = 0.0, False

    def add(self, renewal: Renewal, spawn: Callable[[Steps], bool]) -> None:
        """`spawn` runs steps in the background, and returns whether it can."""
        with self._lock:
            self._spawns[renewal], self._added_at = spawn, time.monotonic()
            self._watches = self._watches or started(threading.Thread(target=self._watch, name="brigade", daemon=True))

    def stop(self, renewal: Renewal) -> None:
        renewal.is_over = True
        self._spawns.pop(renewal, None)

    def _watch(self) -> None:
        while True:
            time.sleep(LOOKING)
            now = time.monotonic()
            with self._lock:
                if not (spawns := self._spawns.copy()) and now - self._added_at > LINGERING:
                    self._watches = False
                    return
            for renewal, spawn in spawns.items():
                if renewal.is_over or renewal.is_dropped():
                    self.stop(renewal)
                elif renewal.due <= now + LOOKING and not renewal.is_under_way:
                    renewal.is_under_way = True
                    if not spawn(renewal.step()):
                        renewal.is_under_way = False


def started(thread: threading.Thread) -> bool:
    with contextlib.suppress(RuntimeError):  # the interpreter is ending, or has no thread left
        thread.start()
        return True
    return False
