"""Spares calls their timeout at a node that stays silent. No socket; threads share it without a lock."""

import math
import time
from collections.abc import Callable
from typing import Any

from ._requests import Ask, Silence, Steps

PATIENT = 1.0  # seconds; a call with such a timeout wants to wait for the nodes
PROBING = 1.0  # seconds of silence before the first probe, between probes, and for their answers
SKIPPING = 2.0  # seconds for which a probe without an answer stands for the calls


class Outage:
    def __init__(self, node: Any) -> None:
        self._node = node
        self._heard_at = self._silent_since = -math.inf
        self._probe_at = self._skips_until = 0.0

    def note_reply(self) -> None:
        self._heard_at = time.monotonic()

    def note_timeout(self, begun: float) -> None:
        if self._silent_since <= self._heard_at < begun:
            now = time.monotonic()
            self._probe_at, self._skips_until, self._silent_since = now + PROBING, 0.0, now

    def doubt(self, spawn: Callable[[Steps], object]) -> None:
        """Probes the node without waiting for a request that it misses."""
        if self._silent_since <= self._heard_at:
            self._skips_until, self._silent_since = 0.0, time.monotonic()
        self.skips(time.monotonic(), spawn)

    def skips(self, now: float, spawn: Callable[[Steps], object]) -> bool:
        """`spawn` runs a probe in the background, if one is due."""
        if self._silent_since <= self._heard_at:
            return False
        if now >= self._probe_at:
            self._probe_at = now + PROBING
            spawn(self._probe(now))
        return now < self._skips_until

    def _probe(self, begun: float) -> Steps:
        answer = yield Ask(self._node, ["PING"], PROBING, PROBING, pinging=PROBING)
        if not isinstance(answer, Silence):
            self.note_reply()
        elif answer.is_timeout and self._heard_at < begun:
            self._skips_until = time.monotonic() + SKIPPING
