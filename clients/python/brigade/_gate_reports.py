"""Tells the client's own node what happens at a gate, and keeps the terms that it answers (BRIGADE.GATE)."""

import collections
import contextlib
import math
import time
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from ._gate_lock import LOCK
from ._pool_queue import WAIT
from ._reports import COLLECTING, STALE
from ._requests import Steps

PAUSE = 1.0  # seconds after a report that has brought no terms
RANK_MAX = 1000
CUSTOMER_MAX = 1024  # bytes
CUSTOMERS_TOLD, CUSTOMERS_KEPT = 64, 1024


class Terms(NamedTuple):
    limit: str  # for Brigade-Limit
    is_shadow: bool = False
    wait: float = WAIT
    reserves: Mapping[str, int] = frozendict()  # by class, in thousandths

    def rank_of(self, priority: str | None) -> int:
        return self.reserves.get(priority, RANK_MAX) if priority else 0


class GateReports:
    def __init__(self, client: Any, limits: Sequence[str], name: str) -> None:
        self._client, self._limits, self._name = client, limits, name
        self.terms = Terms(limits[0])
        self.forget()

    def forget(self) -> None:
        self._numbers: tuple[int, int, float] | None = None  # None: nothing has happened since the last report
        self._refused = collections.Counter[bytes]()  # by customer
        self._planned = -math.inf  # when the report was planned that is due or under way
        self._paused_until = -math.inf

    def note(self, *, entered: int = 0, refused: int = 0, waited: float = 0.0, customer: bytes = b"") -> None:
        now = time.monotonic()
        with LOCK:
            before = self._numbers or (0, 0, 0.0)
            self._numbers = before[0] + entered, before[1] + refused, before[2] + waited
            if refused and customer:
                if len(self._refused) >= CUSTOMERS_KEPT:
                    self._refused = collections.Counter(dict(self._refused.most_common(CUSTOMERS_KEPT // 2)))
                self._refused[customer[:CUSTOMER_MAX]] += refused
            if now - self._planned < STALE:
                return
            self._planned = now
        self._client._run_later(max(COLLECTING, self._paused_until - now), self._report())

    def _report(self) -> Steps:
        with LOCK:
            (entered, refused, waited), self._numbers = self._numbers or (0, 0, 0.0), None
            customers, self._refused = self._refused, collections.Counter()
        told = ["@REFUSED", *(word for pair in customers.most_common(CUSTOMERS_TOLD) for word in pair)] if customers else []
        answer = yield from self._client._ask_own(["BRIGADE.GATE", self._name, entered, refused, round(waited * 1e6), *self._limits, *told])
        self._paused_until = time.monotonic() + PAUSE
        with contextlib.suppress(TypeError, ValueError):  # there was no answer
            limit, shadow, wait_ms, classes = answer[:4]
            self.terms = Terms(limit, shadow == 1, wait_ms / 1000, dict(zip(classes[::2], classes[1::2], strict=True)))
            self._paused_until = -math.inf
        self._planned = -math.inf
        if self._numbers:
            self.note()
