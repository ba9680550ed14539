"""A call with `wait_ms`, from its place in the client's line to its last round of the nodes. No socket."""

import math
import time
from collections.abc import Callable, Generator
from typing import Any

from ._backlog import Attempt
from ._costs import cost_number
from ._lines import Lines
from ._requests import Silence, Sleep
from ._waiting import LINGERING, back_offs

POLLED_WAIT = 0.1  # seconds for which a call without a seat may wait at a node
PEEKING = 1.0  # seconds for a poll, at least
GUESS_MIN, GUESS_MAX = 0.05, 5.0  # seconds between polls if nobody knows when the turn comes
TOLD_MIN, TOLD_MAX = 0.01, 1.0  # the same if a node has told it; the latter grows, and is for refunds and raised limits

Answered = tuple[Any, Any]  # a node and its answer, or None twice


class Closed(Exception):
    """close() has ended a call that waited. It has not had its turn, so it is never admitted."""


class WaitingCall:
    def __init__(self, client: Any, request: Any, attempts: list[Attempt], silences: list[Silence]) -> None:
        """`attempts` gets the requests that may have arrived, and `silences` those of the last round."""
        self._client, self._request, self._attempts, self._silences = client, request, attempts, silences
        self._lines: Lines = client._lines()
        self._closings: int = self._lines.closings
        self._ends: float = time.monotonic() + request.wait
        self._expires: float = self._ends + request.timeout
        self.longest_wait = math.inf  # that a node is asked for
        self.first_sent: float | None = None
        self.replaced_at = -math.inf  # when it last gave up a request that may have arrived
        self.is_crowded_out = False  # its time has ended in the client, although the nodes work

    def goes_on(self) -> bool:
        return self._lines.closings == self._closings

    def run(self) -> Generator[Any, Any, Answered]:
        self._place = place = self._lines.join(tuple((str(part.limit), part.key, str(part.priority or "")) for part in self._request.parts))
        answered = None
        try:
            yield from self._sleep(self._expires, lambda: place.polls)
            if place.polls:
                answered = yield from self._poll()
            if not answered and place.is_seated:
                answered = yield from self._ask_in_rounds(math.inf)
            self.is_crowded_out = not (answered or self._lines.nodes_fail(time.monotonic()))
            return answered or (None, None)
        finally:
            self._lines.leave(place, self._spare(answered[1]) if answered and answered[0] else None)

    def _sleep(self, ends: float, is_woken: Callable[[], bool] = lambda: False) -> Generator[Any, Any, None]:
        """A seat always wakes it."""
        while self.goes_on() and not (self._place.is_seated or is_woken()) and (left := ends - time.monotonic()) > 0:
            yield Sleep(left, self._place.event)
            self._place.event.clear()
        if not self.goes_on():
            raise Closed

    def _poll(self) -> Generator[Any, Any, Answered | None]:
        """Returns None once the call has a seat, or has expired. It peeks first, because refusals count towards a ban."""
        place, begun = self._place, time.monotonic()
        while not place.is_seated:
            self._lines.want_lane(place)
            try:
                yield from self._sleep(self._expires, lambda: place.has_lane)
                if place.is_seated or not place.has_lane:
                    break
                answer = yield from self._peek()
                if answer and self._is_final(answer):
                    node, answer = yield from self._ask_in_rounds(POLLED_WAIT)
                    if not node or self._is_final(answer):
                        return node, answer
            finally:
                self._lines.leave_lane(place)
            now = time.monotonic()
            if not answer and now >= self._ends:
                break
            told, age = _told_wait(answer) if answer else None, now - begun
            pause = min(max(GUESS_MIN, age / 4), GUESS_MAX) if told is None else min(max(TOLD_MIN, told), max(TOLD_MAX, age))
            yield from self._sleep(min(now + pause, self._ends))
        if not self.goes_on():
            raise Closed
        return None

    def _peek(self) -> Generator[Any, Any, Any]:
        """The first refusal, an admission, or None."""
        for part in self._request.parts:
            answer = yield from self._client._poll(part, PEEKING, self._round)
            if not (answer and answer[0] == 1):
                break
        return answer

    def _is_final(self, answer: list[Any]) -> bool:
        return answer[0] == 1 or time.monotonic() + (_told_wait(answer) or 0) >= self._ends

    def _ask_in_rounds(self, longest_wait: float) -> Generator[Any, Any, Answered]:
        """Asks the nodes round after round, each time for the wait that is left."""
        self.longest_wait, self.first_sent = longest_wait, None
        sleeps = back_offs(self._ends)
        while self.goes_on():
            node, answer = yield from self._round(self._request._replace(waiter=self, wait=max(0.0, self._ends - time.monotonic())))
            if not (node or self.goes_on()):
                break
            gone_at, now = self.replaced_at + LINGERING, time.monotonic()
            if node:  # its own earlier request may be why it is refused
                seconds = gone_at - now if answer[0] == 0 and now < gone_at < self._ends else None
            else:
                seconds = next(sleeps, None)
            if seconds is None or not self.goes_on():
                return node, answer
            self._place.event.clear()
            yield Sleep(seconds, self._place.event)
        raise Closed

    def _round(self, request: Any) -> Generator[Any, Any, Answered]:
        self._silences.clear()
        node, answer = yield from self._client._ask_owner(request, self._attempts, self._silences)
        if node or (self.goes_on() and not any(silence.is_shortage for silence in self._silences)):
            self._lines.note_round(time.monotonic(), decided=bool(node))
        return node, answer

    def _spare(self, answer: list[Any]) -> float:
        if answer[0] != 1:
            return 0
        each = answer[4] if isinstance(answer[4], list) else [answer]
        costs = (cost_number(part.cost) for part in self._request.parts)
        return min((one[1] / cost for one, cost in zip(each, costs, strict=False) if cost), default=math.inf)


def _told_wait(refusal: list[Any]) -> float | None:
    """In seconds. Nobody knows when a slot will be free."""
    ms, reasons = (refusal[1], refusal[3:4]) if isinstance(refusal[4], list) else (refusal[2], refusal[7:8])
    return math.inf if ms == -2 else None if ms < 0 or reasons == ["no_slot"] else float(ms) / 1000
