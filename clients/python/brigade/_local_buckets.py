"""What one key has used of a local rate: a token bucket, or a sliding window. Does no I/O. Either can be in debt by one burst."""

import collections
import math
import typing

ROUNDING = 1e-9  # tokens
STEPS = 512  # of a window; its times are rounded up to one, which bounds its entries


class Terms(typing.NamedTuple):
    size: float
    per_second: float


class TokenBucket:
    __slots__ = ("_at", "_level", "terms")

    def __init__(self, terms: Terms, now: float) -> None:
        self.terms, self._level, self._at = terms, terms.size, now

    def level(self, now: float) -> float:
        self._level = min(self.terms.size, self._level + max(0.0, now - self._at) * self.terms.per_second)
        self._at = max(now, self._at)
        return self._level

    def wait(self, lacking: float, _now: float) -> float:
        """Seconds until it has so many more tokens."""
        return lacking / self.terms.per_second

    def take(self, tokens: float, now: float) -> float:
        """Returns what refund() needs."""
        self._level = max(-self.terms.size, self.level(now) - tokens)
        return now

    def refund(self, tokens: float, _taken: float, now: float) -> None:
        self._level = min(self.terms.size, self.level(now) + tokens)


class SlidingWindow:
    __slots__ = ("_entries", "_used", "terms")

    def __init__(self, terms: Terms, _now: float) -> None:
        self.terms, self._used = terms, 0.0
        self._entries = collections.OrderedDict[float, float]()  # tokens, by the time at which they leave the window

    def level(self, now: float) -> float:
        while self._entries and next(iter(self._entries)) <= now:
            self._used -= self._entries.popitem(last=False)[1]
        self._used = self._used if self._entries else 0.0
        return self.terms.size - self._used

    def wait(self, lacking: float, now: float) -> float:
        ends = now
        for ends, tokens in self._entries.items():
            if (lacking := lacking - tokens) <= ROUNDING:
                return ends - now
        return ends - now

    def take(self, tokens: float, now: float) -> float:
        tokens = min(tokens, self.level(now) + self.terms.size)
        length = self.terms.size / self.terms.per_second
        ends = max(math.ceil((now + length) / length * STEPS) * length / STEPS, next(reversed(self._entries), now))
        if tokens > 0:
            self._entries[ends] = self._entries.get(ends, 0.0) + tokens
            self._used += tokens
        return ends

    def refund(self, tokens: float, taken: float, _now: float) -> None:
        if taken in self._entries:
            tokens = min(tokens, self._entries[taken])
            self._entries[taken] -= tokens
            self._used -= tokens


type Bucket = TokenBucket | SlidingWindow
