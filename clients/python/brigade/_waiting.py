"""What a call with `wait_ms` needs to outlive its node. No socket."""

import random
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from ._requests import WATCHING, Ask, Part, Silence, Steps
from ._resp import Failure

LEFT_ALONE = 2.0  # seconds for which a node that failed is asked last
BACK_OFF, BACK_OFF_MAX = 0.05, 1.0  # seconds after a round in which no node decided; it doubles
DECIDING = 60.0  # seconds before its end in which a request that has waited can have taken its tokens
LINGERING = 2.0  # seconds for which a request that was given up may still hold its tokens, or its place in the queue
PINGS = 2  # that a node must miss in a row
QUEUE_RETRY_MS = 1000  # for a full queue at a node that tells no time


def back_offs(ends: float) -> Iterator[float]:
    """Seconds to sleep after each round. The last round begins as the wait ends."""
    most = BACK_OFF
    while (left := ends - time.monotonic()) > 0:
        yield min(random.uniform(most / 2, most), left)
        most = min(2 * most, BACK_OFF_MAX)


def with_full_queue_refused(answer: object, command: object, parts: Sequence[Part]) -> object:
    """A node of an earlier release answers a full queue with an error. Returns the refusal that it means, or else the answer."""
    if not (isinstance(answer, Failure) and answer.startswith("UNAVAILABLE too many requests wait")):
        return answer
    limit = next((part.limit for part in parts if answer.endswith(f"(limit {part.limit})")), parts[0].limit)
    return full_queue(command, parts, limit)


def full_queue(command: object, parts: Sequence[Part], limit: object, reason: str = "queue_full") -> object:
    """The refusal with which a node would answer."""
    if command != "BRIGADE.ACQUIREALL":
        return [0, 0, QUEUE_RETRY_MS, "none", None, None, None, reason]
    each = [[0, 0, QUEUE_RETRY_MS, "none", None, None, None, reason if part.limit == limit else None] for part in parts]
    return [0, QUEUE_RETRY_MS, limit, reason, each, None, None]


class Watch:
    """Finds out whether a node still answers. All calls that wait there share its PINGs."""

    def __init__(self, node: Any) -> None:
        self._node = node
        self._due = self._lost_at = 0.0

    def has_lost(self, since: float) -> bool:
        return self._lost_at > since

    def poll(self, since: float, spawn: Callable[[Steps], object]) -> bool:
        """Whether a request of that time should leave the node. `spawn` runs a check in the background, if one is due."""
        now = time.monotonic()
        if not self.has_lost(since) and now >= max(since + WATCHING, self._due):
            self._due = now + (PINGS + 1) * WATCHING
            spawn(self._check(now))
        return self.has_lost(since)

    def _check(self, begun: float) -> Steps:
        for _ in range(PINGS):
            answer = yield Ask(self._node, ["PING"], WATCHING, WATCHING)
            if not isinstance(answer, Silence) or answer.is_shortage:
                break
        else:
            self._lost_at = time.monotonic()
            self._node.failed_until = self._lost_at + LEFT_ALONE
        self._due = begun + WATCHING
