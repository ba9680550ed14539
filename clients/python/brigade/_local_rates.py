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

KEYS_MAX = 10_000  # of one limit that have a bucket, and as many that have terms of their own
KEY_MAX = 128  # bytes of a key that is kept as it is
SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}  # by the first letter of a unit, except for ms
RATE = re.compile(r"(\d{1,13}(?:\.\d+)?)(k?)(?: ?/ ?| per | every )([1-9]\d{0,9})? ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)", re.ASCII)
PERCENT = re.compile(r"(\d{1,6}(?:\.\d+)?) ?%", re.ASCII)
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


class Terms(typing.NamedTuple):
    size: float
    per_second: float


class _Rate:
    def __init__(self, limit: object, text: str) -> None:
        found = RATE.fullmatch(str(text)) or PERCENT.fullmatch(str(text))
        if not (found and (number := float(found[1]))):
            raise ValueError(f'local_rates: limit {limit}: expected a rate above 0, such as "100/m", "5/15m" or "50%": {text!r}')
        self.text, self._share = text, number / 100 if found.re is PERCENT else 0.0
        tokens = 0.0 if self._share else number * (1000 if found[2] else 1)
        self.usual = Terms(tokens, tokens / (int(found[3] or 1) * SECONDS.get(found[4], SECONDS[found[4][0]]))) if tokens else None
        self._of_limit = Terms(1, 1)  # this and those of the keys are as the nodes have told them
        self._of_keys = collections.OrderedDict[bytes, Terms]()
        self.buckets = collections.OrderedDict[bytes, tuple[float, float]]()  # tokens, and their time

    def learn(self, key: bytes, of_key: Terms, of_limit: Terms) -> None:
        self._of_limit = of_limit
        if self._share:
            self.usual = Terms(self._share * of_limit.size, self._share * of_limit.per_second)
        self._of_keys.pop(key, None)
        if of_key != of_limit:
            _put(self._of_keys, key, of_key)

    def terms(self, key: bytes) -> Terms:
        """The key's own, scaled as the local rate is to the limit's."""
        own = self._of_keys.get(key, self._of_limit)
        size, per_second = (usual * (one / limit) for usual, one, limit in zip(self.usual or (), own, self._of_limit, strict=True))
        return Terms(max(1.0, size), per_second)

    def add(self, key: bytes, tokens: float, now: float) -> float:
        """Returns the bucket's new level."""
        size, per_second = self.terms(key)
        level, then = self.buckets.pop(key, (size, now))
        level = min(size, level + max(0.0, now - then) * per_second) + tokens
        _put(self.buckets, key, (level, max(now, then)))
        return level


class LocalRates:
    def __init__(self, rates: Mapping[object, str]) -> None:
        if not isinstance(rates, Mapping):
            raise TypeError(f'local_rates: expected a rate for each limit, such as {{"api": "100/m"}}: {rates!r}')
        self._rates = {limit: _Rate(limit, text) for limit, text in rates.items()}
        self._locks: dict[int, threading.Lock] = {}  # by process: a fork may copy one that is held

    def __bool__(self) -> bool:
        return bool(self._rates)

    def _rate(self, limit: object) -> _Rate | None:
        if limit not in self._rates and "*" in self._rates:
            self._rates.setdefault(limit, _Rate(limit, self._rates["*"].text))
        return self._rates.get(limit)

    def needs_terms(self, parts: Sequence[Part]) -> bool:
        return any(self._rate(part.limit) for part in parts)

    def learn(self, parts: Sequence[Part], answers: Sequence[list[typing.Any]]) -> None:
        for part, answer in zip(parts, answers, strict=False):
            if len(answer) > 9 and answer[9] and (rate := self._rate(part.limit)):
                told = [float(number) for number in answer[9]]
                with self._lock():
                    rate.learn(_short(part.key), Terms(*told[:2]), Terms(*told[2:]))

    def covers(self, part: Part) -> bool:
        """A percentage needs the limit's terms first."""
        return bool((rate := self._rate(part.limit)) and rate.usual)

    def take(self, parts: Sequence[Part], now: float) -> dict[int, LocalDecision]:
        """Takes all costs or none. Returns a decision for the index of each part that has a local rate."""
        decisions, taken = {}, []
        with self._lock():
            for index, part in enumerate(parts):
                if (rate := self._rate(part.limit)) and rate.usual:
                    cost, key, wait = cost_number(part.cost), _short(part.key), 0.0
                    if cost > (level := rate.add(key, 0, now)) + ROUNDING:
                        size, per_second = rate.terms(key)
                        wait = math.inf if cost > size + ROUNDING else (cost - level) / per_second
                    else:
                        level = rate.add(key, -cost, now)
                        taken.append((rate, key, cost))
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


def _put(latest: collections.OrderedDict[bytes, typing.Any], key: bytes, value: object) -> None:
    latest[key] = value
    if len(latest) > KEYS_MAX:
        latest.popitem(last=False)


def _short(key: bytes) -> bytes:
    return key if len(key) <= KEY_MAX else hashlib.sha256(key).digest()
