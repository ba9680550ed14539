"""What a client has learned about its limits from their decisions. Does no I/O; threads share it without a lock."""

import math
import re
import time
import typing
from collections.abc import Sequence

from ._requests import Part
from ._routes import LIMITS_MAX

TRUSTED = 10.0  # seconds after which a limit's traits are asked for again
LONG = 3590.0  # seconds of an hourly rate's window, which the node's rounding may shorten
POLICY = re.compile(r'"([^"]+)";q=\d+;w=(\d{4,})')  # an item of RateLimit-Policy whose window may be long


class Traits(typing.NamedTuple):
    """As a node tells them in its reply to TERMS."""
    kind: str  # rate, sliding, quota or none
    mode: str  # strict, regional or shared
    window: float  # seconds in which the limit's burst refills
    hold: float  # seconds; 0: it has no slots
    charges: bool  # a cost above the estimate counts
    is_blocked: bool  # only keys with a plan or override pass

    @property
    def is_quota(self) -> bool:
        return self.kind == "quota"

    @property
    def refills_slowly(self) -> bool:
        return self.is_quota or self.window >= LONG


class Limits:
    def __init__(self) -> None:
        self._sources: dict[object, str] = {}
        self._without_slots: dict[object, bool] = {}
        self._traits: dict[object, Traits] = {}
        self._stale_at: dict[object, float] = {}  # of the limits whose traits are needed
        self._with_slow_keys: set[object] = set()  # only declared limits have a policy, so they are few

    def note_source(self, limit: object, source: str) -> None:
        if source in ("local", "home", "strict"):  # the others do not tell the limit's kind
            if len(self._sources) >= LIMITS_MAX:
                self._sources.clear()
            self._sources[limit] = source

    def note_admission(self, limit: object, has_slot: bool) -> None:
        if len(self._without_slots) >= LIMITS_MAX:
            self._without_slots.clear()
        self._without_slots[limit] = not has_slot

    def follow(self, limit: object) -> Traits | None:
        """From now on, the limit's requests keep its traits up to date. Returns those known so far."""
        if limit not in self._stale_at:
            if len(self._stale_at) >= LIMITS_MAX:
                self._stale_at, self._traits = {}, {}
            self._stale_at[limit] = -math.inf
        return self._traits.get(limit)

    def needs_traits(self, parts: Sequence[Part], now: float) -> bool:
        return bool(self._stale_at) and any(self._stale_at.get(part.limit, math.inf) <= now for part in parts)

    def note_traits(self, limit: object, told: Sequence[typing.Any]) -> None:
        kind, mode, window_ms, hold_ms, overdraft, blocked = told[:6]
        self.follow(limit)
        self._traits[limit] = Traits(kind, mode, window_ms / 1000, hold_ms / 1000, overdraft == 1, blocked == 1)
        self._stale_at[limit] = time.monotonic() + TRUSTED

    def note_policy(self, policy: str) -> None:
        """The traits have only the limit's own window, and a key's plan may have a longer one."""
        self._with_slow_keys.update(limit for limit, window in POLICY.findall(policy) if int(window) >= LONG)

    def has_slow_keys(self, limit: object) -> bool:
        return limit in self._with_slow_keys

    def traits(self, limit: object) -> Traits | None:
        return self._traits.get(limit)

    def is_spread(self, limit: object) -> bool:
        return self._sources.get(limit) == "local"

    def is_strict(self, limit: object) -> bool:
        return self._sources.get(limit) == "strict"

    def is_strict_quota(self, limit: object) -> bool:
        return (traits := self._traits.get(limit)) is not None and traits.is_quota and traits.mode == "strict"

    def may_have_slots(self, limit: object) -> bool:
        return not self._without_slots.get(limit) and not self.is_spread(limit)
