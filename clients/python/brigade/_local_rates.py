"""The buckets that limit one process while no node decides. Does no I/O."""

import collections
import hashlib
import math
import os
import re
import threading
import typing
from collections.abc import Mapping, Sequence

from ._costs import cost_number
from ._requests import Part

KEYS_MAX = 10_000  # of one limit
KEY_MAX = 128  # bytes of a key that is kept as it is
SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}  # by the first letter of a unit, except for ms
RATE = re.compile(r"(\d{1,13}(?:\.\d+)?)(k?)(?: ?/ ?| per | every )([1-9]\d{0,9})? ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)", re.ASCII)
ROUNDING = 1e-9  # tokens


class LocalDecision(typing.NamedTuple):
    limit: object
    remaining: int
    wait: float  # seconds; 0: this limit admits

    def fields(self) -> dict[str, object]:
        """Those of a Decision."""
        marks = {"source": "client", "remaining": self.remaining}
        if self.wait == math.inf:
            return {**marks, "reason": "too_costly", "retry_after_ms": -2}
        return {**marks, "reason": "empty", "retry_after_ms": math.ceil(1000 * self.wait)} if self.wait else marks


class _Rate:
    def __init__(self, limit: object, text: str) -> None:
        found = RATE.fullmatch(str(text))
        if not (found and float(found[1])):
            raise ValueError(f'local_rates: limit {limit}: expected a rate above 0, such as "100/m" or "5/15m": {text!r}')
        tokens = float(found[1]) * (1000 if found[2] else 1)
        self.size = max(1.0, tokens)
        self.per_second = tokens / (int(found[3] or 1) * SECONDS.get(found[4], SECONDS[found[4][0]]))
        self.buckets: collections.OrderedDict[bytes, tuple[float, float]] = collections.OrderedDict()  # tokens, and their time

    def add(self, key: bytes, tokens: float, now: float) -> float:
        """Returns the bucket's new level."""
        key = _short(key)
        level, then = self.buckets.pop(key, (self.size, now))
        level = min(self.size, level + max(0.0, now - then) * self.per_second) + tokens
        self.buckets[key] = level, max(now, then)
        if len(self.buckets) > KEYS_MAX:
            self.buckets.popitem(last=False)
        return level


class LocalRates:
    def __init__(self, rates: Mapping[object, str]) -> None:
        if not isinstance(rates, Mapping):
            raise TypeError(f'local_rates: expected a rate for each limit, such as {{"api": "100/m"}}: {rates!r}')
        self._rates = {limit: _Rate(limit, text) for limit, text in rates.items()}
        self._locks: dict[int, threading.Lock] = {}  # by process: a fork may copy one that is held

    def cover(self, parts: Sequence[Part]) -> bool:
        return bool(parts) and all(part.limit in self._rates for part in parts)

    def take(self, parts: Sequence[Part], now: float) -> dict[int, LocalDecision]:
        """Takes all costs or none. Returns a decision for the index of each part that has a local rate."""
        decisions, taken = {}, []
        with self._lock():
            for index, part in enumerate(parts):
                if rate := self._rates.get(part.limit):
                    cost, level, wait = cost_number(part.cost), rate.add(part.key, 0, now), 0.0
                    if cost > level + ROUNDING:
                        wait = math.inf if cost > rate.size else (cost - level) / rate.per_second
                    else:
                        level = rate.add(part.key, -cost, now)
                        taken.append((rate, part.key, cost))
                    decisions[index] = LocalDecision(part.limit, int(level + ROUNDING), wait)
            if len(taken) < len(decisions):
                for rate, key, cost in taken:
                    rate.add(key, cost, now)
        return decisions

    def reset(self, limit: object, key: bytes) -> None:
        if rate := self._rates.get(limit):
            with self._lock():
                rate.buckets.pop(_short(key), None)

    def _lock(self) -> threading.Lock:
        return self._locks.setdefault(os.getpid(), threading.Lock())


def _short(key: bytes) -> bytes:
    return key if len(key) <= KEY_MAX else hashlib.sha256(key).digest()
