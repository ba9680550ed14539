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
from ._limits import Limits, Traits
from ._local_buckets import ROUNDING, Bucket, SlidingWindow, Terms, TokenBucket
from ._requests import Part

KEYS_MAX = 10_000  # of one limit that have a bucket, and as many that have terms of their own
KEY_MAX = 128  # bytes of a key that is kept as it is
SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}  # by the first letter of a unit, except for ms
RATE = re.compile(r"(\d{1,13}(?:\.\d+)?)(k?)(?: ?/ ?| per | every )([1-9]\d{0,9})? ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)", re.ASCII)
PERCENT = re.compile(r"(\d{1,6}(?:\.\d+)?) ?%", re.ASCII)
RETRY_MAX = 5.0  # seconds that a refusal tells at most, since the nodes may be back by then


class Taken(typing.NamedTuple):
    """What an admission has taken, for its settlement."""
    part: Part
    bucket: Bucket
    mark: float  # from the bucket


class LocalDecision(typing.NamedTuple):
    limit: object
    remaining: int
    wait: float  # seconds; 0: this limit admits
    taken: Taken | None = None

    def fields(self) -> dict[str, object]:
        """Those of a Decision."""
        marks = {"source": "client", "remaining": self.remaining}
        if self.wait == math.inf:
            return {**marks, "reason": "too_costly", "retry_after_ms": -2}
        return {**marks, "reason": "empty", "retry_after_ms": math.ceil(1000 * min(self.wait, RETRY_MAX))} if self.wait else marks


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
        self._is_blocked = False
        self.buckets = collections.OrderedDict[bytes, Bucket]()

    def learn(self, key: bytes, of_key: Terms, of_limit: Terms, *, is_blocked: bool) -> None:
        """A limit that `is_blocked` has no terms of its own. The smallest of its keys stand for them."""
        if is_blocked and self._is_blocked:
            of_limit = Terms(*map(min, of_limit, self._of_limit, strict=True))
        self._of_limit, self._is_blocked = of_limit, is_blocked
        if self._share:
            self.usual = Terms(self._share * of_limit.size, self._share * of_limit.per_second)
        self._of_keys.pop(key, None)
        if is_blocked or of_key != of_limit:
            _put(self._of_keys, key, of_key)

    def terms(self, key: bytes) -> Terms:
        """The key's own, scaled as the local rate is to the limit's."""
        own = self._of_keys.get(key, self._of_limit)
        size, per_second = (usual * (one / limit) for usual, one, limit in zip(self.usual or (), own, self._of_limit, strict=True))
        return Terms(max(1.0, size), per_second)

    def bucket(self, key: bytes, traits: Traits | None, now: float) -> Bucket:
        kind = SlidingWindow if traits and traits.kind == "sliding" else TokenBucket
        terms, bucket = self.terms(key), self.buckets.pop(key, None)
        if bucket is None or not isinstance(bucket, kind):
            bucket = kind(terms, now)
        bucket.terms = terms
        _put(self.buckets, key, bucket)
        return bucket


class LocalRates:
    def __init__(self, rates: Mapping[object, str], limits: Limits) -> None:
        if not isinstance(rates, Mapping):
            raise TypeError(f'local_rates: expected a rate for each limit, such as {{"api": "100/m"}}: {rates!r}')
        self._rates = {limit: _Rate(limit, text) for limit, text in rates.items()}
        self._limits = limits
        self._locks: dict[int, threading.RLock] = {}  # by process: a fork may copy one that is held

    def __bool__(self) -> bool:
        return bool(self._rates)

    def _rate(self, limit: object) -> _Rate | None:
        if limit not in self._rates and "*" in self._rates:
            self._rates.setdefault(limit, _Rate(limit, self._rates["*"].text))
        return self._rates.get(limit)

    def needs_terms(self, parts: Sequence[Part]) -> bool:
        return any(self._rate(part.limit) for part in parts)

    def learn(self, part: Part, told: Sequence[str]) -> None:
        if rate := self._rate(part.limit):
            numbers, traits = [float(number) for number in told], self._limits.traits(part.limit)
            with self._lock():
                rate.learn(_short(part.key), Terms(*numbers[:2]), Terms(*numbers[2:]), is_blocked=bool(traits and traits.is_blocked))

    def covers(self, part: Part) -> bool:
        """A percentage needs the limit's terms first."""
        return bool((rate := self._rate(part.limit)) and rate.usual)

    def take(self, parts: Sequence[Part], now: float) -> dict[int, LocalDecision]:
        """Takes all costs or none. Returns a decision for the index of each part that has a local rate."""
        decisions = {}
        with self._lock():
            for index, part in enumerate(parts):
                if bucket := self._bucket(part, now):
                    cost, wait, taken = cost_number(part.cost), 0.0, None
                    if (lacking := cost - bucket.level(now)) > ROUNDING:
                        wait = math.inf if cost > bucket.terms.size + ROUNDING else bucket.wait(lacking, now)
                    else:
                        taken = Taken(part, bucket, bucket.take(cost, now))
                    decisions[index] = LocalDecision(part.limit, max(0, int(bucket.level(now) + ROUNDING)), wait, taken)
            if any(one.wait for one in decisions.values()):
                for one in decisions.values():
                    if one.taken:
                        self.settle(one.taken, 0, now)
        return decisions

    def settle(self, taken: Taken, cost: object, now: float) -> None:
        """A cost that was not reserved can only be taken back in full."""
        used, traits = cost_number(cost), self._limits.traits(taken.part.limit)
        if used == math.inf or (used and not (taken.part.reserve or (traits and traits.hold))):
            return
        with self._lock():
            if (excess := used - cost_number(taken.part.cost)) < 0:
                taken.bucket.refund(-excess, taken.mark, now)
            elif traits is None or traits.charges:
                taken.bucket.take(excess, now)

    def charge(self, part: Part, now: float) -> None:
        with self._lock():
            if (cost := cost_number(part.cost)) < math.inf and (bucket := self._bucket(part, now)):
                bucket.take(cost, now)

    def _bucket(self, part: Part, now: float) -> Bucket | None:
        rate = self._rate(part.limit)
        return rate.bucket(_short(part.key), self._limits.traits(part.limit), now) if rate and rate.usual else None

    def reset(self, limit: object, key: bytes) -> None:
        if rate := self._rates.get(limit):
            with self._lock():
                rate.buckets.pop(_short(key), None)

    def _lock(self) -> threading.RLock:
        return self._locks.setdefault(os.getpid(), threading.RLock())


def _put(latest: collections.OrderedDict[bytes, typing.Any], key: bytes, value: object) -> None:
    latest[key] = value
    if len(latest) > KEYS_MAX:
        latest.popitem(last=False)


def _short(key: bytes) -> bytes:
    return key if len(key) <= KEY_MAX else hashlib.sha256(key).digest()
