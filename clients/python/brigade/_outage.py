"""Spares calls their timeout while all nodes are silent. No socket; threads share it without a lock."""

import math
import time
from collections.abc import Callable, Sequence
from typing import Any

from ._requests import Ask, Silence, Steps

PATIENT = 1.0  # seconds; a call with such a timeout wants to wait for the nodes
PROBING = 1.0  # seconds of silence before the first probe, between probes, and for their answers
SKIPPING = 2.0  # seconds for which a probe without an answer stands for the calls


class Outage:
    def __init__(self, nodes: Sequence[Any]) -> None:
        self._nodes = nodes
        self._heard_at = self._missed_at = -math.inf  # the latter is when the last probe without an answer began
        self._silent_since = self._probed_at = self._skips_until = -math.inf

    def note_reply(self) -> None:
        self._heard_at = time.monotonic()

    def skips(self, now: float) -> bool:
        return now < self._skips_until and self._heard_at < self._missed_at

    def note_silence(self, begun: float, spawn: Callable[[Steps], object]) -> None:
        """A call of that time has timed out or was skipped. `spawn` runs a probe in the background, if one is due."""
        now = time.monotonic()
        if self._heard_at >= begun:
            return
        if self._silent_since <= self._heard_at:
            self._silent_since = now
        if now >= max(self._silent_since, self._probed_at) + PROBING:
            self._probed_at = now
            for node in self._nodes:
                spawn(self._probe(node, now))

    def _probe(self, node: Any, begun: float) -> Steps:
        answer = yield Ask(node, ["PING"], PROBING, PROBING, pinging=PROBING)
        if not isinstance(answer, Silence):
            node.failed_until = 0.0  # the others may still be silent
            self.note_reply()
        elif answer.is_timeout:
            self._missed_at, self._skips_until = begun, time.monotonic() + SKIPPING
