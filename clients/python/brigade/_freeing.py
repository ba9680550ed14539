"""Tells a middleware which keys are about to get a slot or tokens back: a customer's next request can overtake the settlement of its last.
Does no I/O. Threads share it without a lock."""

import math
import time

BUCKETS_MAX = 4096  # beyond this many, all are forgotten
KEPT_BYTES = 128  # of a key


class Bucket:
    def __init__(self) -> None:
        self.under_way: set[object] = set()
        self.freed_at = -math.inf
        self.has_queued_refund = False  # a strict quota's, which may still be in the backlog

    def note_freed(self, call: object) -> None:
        self.freed_at = time.monotonic()
        self.under_way.discard(call)


class Freeing:
    def __init__(self) -> None:
        self._buckets: dict[tuple[object, bytes], Bucket] = {}

    def of(self, limit: object, key: bytes) -> Bucket:
        name = (limit, key[:KEPT_BYTES])
        if name not in self._buckets and len(self._buckets) >= BUCKETS_MAX:
            self._buckets.clear()
        return self._buckets.setdefault(name, Bucket())
