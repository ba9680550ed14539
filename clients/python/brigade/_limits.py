"""What a client has learned about its limits from their decisions. Does no I/O; threads share it without a lock."""

import math
import time

from ._routes import LIMITS_MAX

FIRST = 0.25  # seconds until a slot's first renewal, whose answer tells the limit's `hold`
TRUSTED = 10.0  # seconds for which that answer lets other slots wait longer


class Limits:
    def __init__(self) -> None:
        self._sources: dict[object, str] = {}
        self._without_slots: dict[object, bool] = {}
        self._renewals: dict[object, tuple[float, float]] = {}  # the seconds until a first renewal, and when they were told
        self.quotas: dict[object, bool] = {}  # whether a limit has `window`, which only the answer to a report tells

    def note_source(self, limit: object, source: str) -> None:
        if source in ("local", "home", "strict"):  # the others do not tell the limit's kind
            if len(self._sources) >= LIMITS_MAX:
                self._sources.clear()
            self._sources[limit] = source

    def note_admission(self, limit: object, has_slot: bool) -> None:
        if len(self._without_slots) >= LIMITS_MAX:
            self._without_slots.clear()
        self._without_slots[limit] = not has_slot

    def note_hold(self, limit: object, seconds: float = math.inf) -> None:
        """Infinite for a limit without slots."""
        self._renewals[limit] = min(seconds / 3, TRUSTED), time.monotonic()

    def first_renewal(self, limit: object) -> float:
        seconds, told = self._renewals.get(limit, (FIRST, -math.inf))
        return seconds if time.monotonic() - told < TRUSTED else FIRST

    def is_spread(self, limit: object) -> bool:
        return self._sources.get(limit) == "local"

    def is_strict(self, limit: object) -> bool:
        return self._sources.get(limit) == "strict"

    def is_strict_quota(self, limit: object) -> bool:
        return self.is_strict(limit) and self.quotas.get(limit, False)

    def may_have_slots(self, limit: object) -> bool:
        return not self._without_slots.get(limit) and not self.is_spread(limit)
