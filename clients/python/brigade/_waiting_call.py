"""A call with `wait_ms`, from its place in the client's line to its last round of the nodes. No socket."""

import dataclasses
import math
import time
from collections.abc import Callable, Generator
from typing import Any

from ._backlog import Attempt
from ._line import LATE, Place
from ._lines import SHARED_SEATS, Lines
from ._requests import Silence, Sleep
from ._waiting import LINGERING, back_offs

POLLED_WAIT = 0.1  # seconds for which a call without a seat may wait at a node
VISIT_MS = 1000  # after which the node ends a visit, without counting a refusal
ORDER_STEPS, ORDER_STEP = 10, 0.005  # in which an admitted call awaits earlier ones; a step counts as one however busy the program is
PEEKING = 1.0  # seconds for a poll, at least
GUESS_MIN, GUESS_MAX = 0.05, 5.0  # seconds between polls if nobody knows when the turn comes
TOLD_MIN, TOLD_MAX = 0.01, 1.0  # the same if a node has told it; the latter grows, and is for refunds and raised limits

Answered = tuple[Any, Any]  # a node and its answer, or None twice


class Closed(Exception):
    """close() has ended a call that waited. It has not had its turn, so it is never admitted."""


class WaitingCall:
    latest: Attempt

    def __init__(self, client: Any, request: Any, attempts: list[Attempt], silences: list[Silence]) -> None:
        """`attempts` gets the requests that may have arrived, and `silences` those of the last round."""
        self._client, self._request, self._attempts, self._silences = client, request, attempts, silences
        self._lines: Lines = client._lines()
        self._closings: int = self._lines.closings
        self._place = Place(request.parts, time.monotonic(), request.wait, self._lines.new_event())
        self._ends = self._place.cutoff
        self._expires: float = self._ends + request.timeout
        self.longest_wait = math.inf  # that a node is asked for
        self.queued_at: float | None = None  # its arrival, for the nodes' queues; None: that of its next request
        self._was_held = self._visits = False
        self.replaced_at = -math.inf  # when it last gave up a request that may have arrived
        self.is_crowded_out = False  # its time has ended in the client, although the nodes work

    def goes_on(self) -> bool:
        return self._lines.closings == self._closings

    def obstacle(self) -> tuple[object, str] | None:
        """The limit that has crowded it out, and why."""
        full = self._place.surplus_at
        return (full.limit, "queue_full") if full else self._place.line.obstacle

    def line_node(self) -> Any:
        """Where the calls before it wait, or None. Only one node keeps their order exactly."""
        line = self._place.line
        return line.node if line.seated > 1 and line.width < SHARED_SEATS else None

    def note_node(self, node: Any) -> None:
        self._place.line.node = None if node.is_fallback else node

    def note_sent(self) -> None:
        """Also if that has failed."""
        self._lines.note_sent(self._place)

    def options(self, now: float) -> list[object]:
        """They begin with WAITED, so that an old node rejects all by that name."""
        waited = int(1000 * (now - (self.queued_at or now)))
        words: list[object] = ["AGE", int(1000 * (now - self._place.begun))] if self._was_held and len(self._request.parts) > 1 else []
        words += ["STAY", VISIT_MS] if self._visits else []
        return ["WAITED", waited, *words] if waited or words else []

    def run(self) -> Generator[Any, Any, Answered]:
        place, answered = self._place, None
        if self._lines.join(place):
            self._was_held = True
            self._client._screen(self._lines)
        try:
            yield from self._sleep(lambda: 0 if place.polls else place.cutoff)
            answered = yield from self._poll()
            if not answered and place.is_seated:
                answered = yield from self._ask_in_rounds(math.inf)
            node, answer = answered or (None, None)
            if answer and answer[0] == 1:
                yield from self._keep_order(node, answer)
            elif answer and answer[at := 1 if isinstance(answer[4], list) else 2] >= 0:  # the node has not counted the held calls
                answer[at] = max(answer[at], math.ceil(1000 * (place.due - time.monotonic())))
            self.is_crowded_out = not answered and (bool(place.surplus_at) or not self._lines.nodes_fail(place.begun, time.monotonic()))
            return node, answer
        finally:
            self._lines.leave(place, self._spare(answered[1]) if answered and answered[0] else None, time.monotonic())

    def _is_held(self) -> bool:
        return not (self._place.is_seated or self._place.surplus_at)

    def _sleep(self, ends: Callable[[], float]) -> Generator[Any, Any, None]:
        while self.goes_on() and self._is_held() and (left := ends() - time.monotonic()) > 0:
            yield Sleep(left, self._place.event)
            self._place.event.clear()
        if not self.goes_on():
            raise Closed

    def _keep_order(self, node: Any, answer: list[Any]) -> Generator[Any, Any, None]:
        steps = 0
        try:
            self._place.event.clear()
            while not self._lines.may_return(self._place, passes=steps >= ORDER_STEPS):
                yield Sleep(ORDER_STEP, self._place.event)
                self._place.event.clear()
                steps += 1
        except GeneratorExit:  # cancelled, so the admission is given back
            self._attempts.append(self.latest)
            self._client._hear(node, self.latest, answer)
            raise

    def _poll(self) -> Generator[Any, Any, Answered | None]:
        """Returns None once the call has a seat, or has expired. Until its last try it peeks first, because refusals count towards a ban."""
        place, lanes, visits, begun, promised = self._place, self._lines.lanes, self._lines.visits, time.monotonic(), math.inf
        try:
            while self._is_held():
                if place in visits.users and (answered := (yield from self._visit())):
                    return answered
                lanes.want(place)
                yield from self._sleep(lambda: 0 if place in lanes.users or place in visits.users else self._expires)
                if place in visits.users:
                    continue
                if not (self._is_held() and place in lanes.users):
                    break
                answer = (yield from self._peek()) if time.monotonic() < place.cutoff else [1]
                if answer and self._is_final(answer):
                    node, answer = yield from self._ask_in_rounds(POLLED_WAIT)
                    if not node or self._is_final(answer):
                        return node, answer
                lanes.leave(place)
                now = time.monotonic()
                if not answer and now >= self._ends:
                    break
                told, age = _told_wait(answer) if answer else None, now - begun
                if answer and (told is None or promised == math.inf and len(place.parts) > 1):  # only a node knows each limit's max_wait
                    visits.want(place)
                if told is not None:
                    if now >= promised:
                        self._lines.want_spare_seat(place)
                    promised = min(promised, now + told)
                yield from self._nap(now + _pause(told, age))
        finally:
            lanes.leave(place)
            visits.leave(place)
        if not self.goes_on():
            raise Closed
        return None

    def _visit(self) -> Generator[Any, Any, Answered | None]:
        """Returns None if the node has ended the visit without a decision."""
        self._lines.lanes.leave(self._place)
        self._visits = True
        node, answer = yield from self._ask_in_rounds(math.inf)
        self._visits = False
        self._lines.visits.leave(self._place)
        return None if node and answer[:3] == [0, 0, -1] else (node, answer)

    def _nap(self, ends: float) -> Generator[Any, Any, None]:
        return self._sleep(lambda: 0 if self._place in self._lines.visits.users else min(ends, self._place.cutoff))

    def _peek(self) -> Generator[Any, Any, Any]:
        """The first refusal, an admission, or None."""
        for part in self._request.parts:
            answer = yield from self._client._poll(part, PEEKING, self._round)
            if not (answer and answer[0] == 1):
                break
        return answer

    def _is_final(self, answer: list[Any]) -> bool:
        return answer[0] == 1 or time.monotonic() + (_told_wait(answer) or 0) >= self._place.cutoff

    def _ask_in_rounds(self, longest_wait: float) -> Generator[Any, Any, Answered]:
        """Asks the nodes round after round, each time for the wait that is left."""
        self.longest_wait = min(longest_wait, self._place.cutoff - time.monotonic())
        if self._was_held and time.monotonic() > self._place.arrival + LATE:
            self.queued_at = self._place.arrival
        sleeps = back_offs(self._ends)
        while self.goes_on():
            node, answer = yield from self._round(dataclasses.replace(self._request, waiter=self, wait=max(0.0, self._ends - time.monotonic())))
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
        if node and answer[0] == 0:
            limit, reasons = (answer[2], answer[3:4]) if isinstance(answer[4], list) else (request.limit, answer[7:8])
            if any(reasons) and reasons != ["too_costly"]:  # that says nothing of other calls
                self._place.line.obstacle = limit, reasons[0]
        return node, answer

    def _spare(self, answer: list[Any]) -> list[float]:
        if answer[0] != 1:
            return [0] * len(self._place.costs)
        each = answer[4] if isinstance(answer[4], list) else [answer]
        return [one[1] / cost if cost else math.inf for one, cost in zip(each, self._place.costs, strict=False)]


def _pause(told: float | None, age: float) -> float:
    """Until the next poll. It grows with the call's age, so that thousands of long waits cost little."""
    return min(max(GUESS_MIN, age / 4), GUESS_MAX) if told is None else min(max(TOLD_MIN, told), max(TOLD_MAX, age))


def _told_wait(refusal: list[Any]) -> float | None:
    """In seconds. Nobody knows when a slot will be free."""
    ms, reasons = (refusal[1], refusal[3:4]) if isinstance(refusal[4], list) else (refusal[2], refusal[7:8])
    return math.inf if ms == -2 else None if ms < 0 or reasons == ["no_slot"] else float(ms) / 1000
