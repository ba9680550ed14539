"""A call with `wait_ms`, from its place in the client's line to its last round of the nodes (protocol 16.3). No socket."""

import dataclasses
import math
import random
import time
from collections.abc import Generator, Sequence
from typing import Any

from ._backlog import Attempt
from ._channel import Errand
from ._costs import cost_number
from ._lines import WIDEST, Place
from ._local_rates import LocalDecision
from ._requests import Ask, Part, Silence, Sleep

BACK_OFF, BACK_OFF_MAX = 0.05, 1.0  # seconds after a round in which no node decided; it doubles
DECIDING = 60.0  # seconds before its end in which a request that has waited can have taken its tokens
LINGERING = 2.0  # seconds for which a request that was given up may still hold its tokens, or its place in the queue
OUTAGE = 2.0  # seconds for which all nodes fail before calls take turns at the local rate, and for which these then ask no node
QUEUE_RETRY_MS = 1000  # for a process that cannot open a connection

Answered = tuple[Any, Any]  # a node and its answer, or None twice


class Closed(Exception):
    """close() has ended a call that waited. It has not had its turn, so it is never admitted."""


class WaitingCall:
    def __init__(self, client: Any, request: Any, attempts: list[Attempt], silences: list[Silence], since: tuple[float, int]) -> None:
        """`attempts` gets the requests that may have arrived, and `silences` those of the last round. `since`: the time at which the
        program made the call, and how often it had closed the client by then."""
        self._client, self._request, self._attempts, self._silences = client, request, attempts, silences
        self._lines = client._lines()
        self._begun, self._closings = since
        self._ends: float = self._begun + request.wait
        self._place = Place(self._held_words, self._lines.host.new_event())
        self.queued_at: float | None = None  # its arrival, for the nodes' queues; None: that of its next request
        self.replaced_at = -math.inf  # when it last gave up a request that may have arrived
        self._was_held = True  # unless its line lets it pass at once
        self.has_rate = False  # a local one
        self.local: dict[int, LocalDecision] = {}  # if it has had its turn at the local rates

    def goes_on(self) -> bool:
        return bool(self._lines.closings == self._closings)

    def line_node(self) -> Any:
        """Where the calls before it wait, or None. Only one node keeps their order exactly."""
        line = self._place.line
        return line.node if len(line.sent) > 1 and line.width < WIDEST else None

    def run(self) -> Generator[Any, Any, Answered]:
        place = self._place
        self._lines.join(place, self._request.parts)
        self._was_held = not place.is_sent
        try:
            while not (place.is_sent or place.hold and place.hold.answer is not None) and (left := self._ends - time.monotonic()) > 0:
                yield from self._sleep(left)
            if place.hold and place.hold.wire and isinstance(place.hold.answer, list):
                return place.hold.wire.node, place.hold.answer
            if place.hold and place.hold.answer is not None:  # the node will refuse or reject it
                self._ends = self._begun
            self._lines.release(place)
            node, answer = yield from self._ask_in_rounds()
            if node:
                each = answer[4] if isinstance(answer[4], list) else [answer]
                costs = [cost_number(part.cost) for part in self._request.parts]
                spare = [answer[0] * one[1] / cost if cost else math.inf for one, cost in zip(each, costs, strict=False)]
                place.line.note_spare(self._request.parts, spare)
            return node, answer
        finally:
            self._lines.leave(place)
            del self._place  # it refers back, and a cycle would be left to the garbage collector

    def exchange(self, ask: Ask) -> Generator[Any, Any, object]:
        """One try at a node."""
        line = self._place.line
        line.node = None if ask.node.is_fallback else ask.node
        if ask.route is not None:
            self._client._spawn(self._client._fetch_route(ask.node, ask.route))
        errand = Errand(lambda: self._words(ask.words), self._place.event, line.follow)
        return (yield from self._lines.channels[ask.node].exchange(errand, ask, self._ends, self._request.timeout))

    def _held_words(self) -> list[object]:
        return self._words(self._request.words)

    def _words(self, words: list[object]) -> list[object]:
        now = time.monotonic()
        age, waited = int(1000 * (now - self._begun)), int(1000 * (now - (self.queued_at or now)))
        times = ["WAITED", waited, "AGE", age] if waited or self._was_held else []
        return [*words, *times, *["HELD"] * self._place.is_queued(), "WAIT", math.ceil(1000 * max(0.0, self._ends - now))]

    def _sleep(self, seconds: float) -> Generator[Any, Any]:
        if self.goes_on():
            yield Sleep(seconds, self._place.event)
            self._place.event.clear()
        if not self.goes_on():
            raise Closed

    def _ask_in_rounds(self) -> Generator[Any, Any, Answered]:
        """Asks the nodes round after round, each time for the wait that is left. The last round begins as the wait ends."""
        client, line, most = self._client, self._place.line, BACK_OFF
        self._place.event.clear()
        while self.goes_on():
            node: Any = None
            answer: Any = None
            has_rate = self.has_rate = client._has_local_rate(self._request)  # a percentage needs the answer to some call first
            if not (has_rate and time.monotonic() < line.alone_until and client._is_cut_off(OUTAGE)):
                self._silences.clear()
                request = dataclasses.replace(self._request, waiter=self, wait=max(0.0, self._ends - time.monotonic()))
                node, answer = yield from client._ask_owner(request, self._attempts, self._silences)
                line.alone_until = time.monotonic() + OUTAGE if has_rate and not node and client._is_cut_off(OUTAGE) else 0.0
            now, gone_at = time.monotonic(), self.replaced_at + LINGERING
            if node and not (answer[0] == 0 and now < gone_at < self._ends):  # otherwise its own earlier request may be why it is refused
                return node, answer
            if now >= self._ends and self.goes_on():
                return None, None
            seconds, most = gone_at - now if node else random.uniform(most / 2, most), min(2 * most, BACK_OFF_MAX)
            if has_rate and now < line.alone_until and self._lines.is_first(self._place) and self.goes_on():
                local = client._local_rates.take(self._request.parts, now)
                if not (wait := max((one.wait for one in local.values()), default=seconds)):
                    self.local = local
                    return None, None
                seconds = min(wait, BACK_OFF_MAX)
            yield from self._sleep(min(seconds, self._ends - now))
        raise Closed


def full_queue(command: object, parts: Sequence[Part]) -> object:
    """The refusal with which a node would answer."""
    limit = parts[0].limit
    each = [[0, 0, QUEUE_RETRY_MS, "none", None, None, None, "queue_full" if part.limit == limit else None] for part in parts]
    return [0, QUEUE_RETRY_MS, limit, "queue_full", each, None, None] if command == "BRIGADE.ACQUIREALL" else each[0]
