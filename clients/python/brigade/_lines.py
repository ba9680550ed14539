"""Which of a client's waiting calls may use a connection. Does no I/O.

Replies keep their order, so a call that waits at a node needs a connection of its own: a *seat*. The calls for the same buckets form
a *line*, and only its first few are seated. If no seat is left for a line, its first call polls, in one of a few *lanes*. A poll does
not find a slot that others wait for, so such a call also takes turns at *visiting* the node's queue.
"""

import bisect
import collections
import math
import operator
import os
import threading
from collections.abc import Callable, Hashable

from ._line import WIDEST, Line, Outlook, Place, Places
from ._requests import Event

SEATS = 64
SHARED_SEATS = WIDEST  # once so many are taken, a line gets only one
SPARE_SEATS = 16  # more, for polling calls whose tokens others have taken
LANES = VISITS = 16
NEWCOMERS = 64  # the latest ones, which may pass other calls
FAILING = 5.0  # seconds for which a round without a decision shows that the nodes fail
WORKING = 1.0  # seconds for which a decision shows that they do not
ARRIVAL = operator.attrgetter("arrival")


class Queue:
    """Calls that want a connection. The latest newcomer passes the others, but at most at every other turn."""

    def __init__(self, newcomers: collections.deque[Place]) -> None:
        self.places, self._newcomers = Places(), newcomers
        self._passing: Place | None = None

    def pop(self) -> Place:
        self._passing = None if self._passing else next((one for one in reversed(self._newcomers) if one in self.places), None)
        del self.places[place := self._passing or next(iter(self.places))]
        return place


class Pool:
    """Connections that held calls use for a short while."""

    def __init__(self, size: int, queue: Queue, lock: threading.RLock) -> None:
        self._size, self._queue, self._lock = size, queue, lock
        self.users: set[Place] = set()

    def want(self, place: Place) -> None:
        with self._lock:
            if place not in self.users:
                self._queue.places[place] = None
                self._fill()

    def leave(self, place: Place) -> None:
        """Also if it has not got one."""
        with self._lock:
            self._queue.places.pop(place, None)
            self.users.discard(place)
            self._fill()

    def _fill(self) -> None:
        if self._queue.places and len(self.users) < self._size:
            self.users.add(place := self._queue.pop())
            place.event.set()


class Lines:
    def __init__(self, new_event: Callable[[], Event]) -> None:
        self.process = os.getpid()
        self.closings: int = 0
        self.new_event = new_event
        self._lock = threading.RLock()  # the collector may end a call in any thread
        self._lines: dict[Hashable, Line] = {}
        self._newcomers = collections.deque[Place](maxlen=NEWCOMERS)  # among the polling calls
        self._polling: list[Place] = []  # by arrival, in which order they get seats
        self._overdue = Queue(self._newcomers)  # for a spare seat
        self.lanes, self.visits = (Pool(size, Queue(self._newcomers), self._lock) for size in (LANES, VISITS))
        self._in_spare_seats: set[Place] = set()
        self._unscreened: dict[Line, None] = {}
        self.is_screening = False
        self._seats = 0  # that are taken, without the spare seats
        self._decided_at = self._failed_at = -math.inf

    def join(self, place: Place) -> bool:
        """Returns whether the call is held."""
        name = tuple((str(part.limit), part.key, str(part.priority or "")) for part in place.parts)
        with self._lock:
            place.is_newcomer = name not in self._lines
            line = place.line = self._lines[name] = self._lines.get(name) or Line(name, place.parts)
            line.held[place] = line.unscreened[place] = None
            self._advance(line)
            if place.is_seated:
                return False
            self._unscreened[line] = None
            return True

    def claim_screening(self) -> bool:
        """Returns whether the caller must start a thread for it."""
        with self._lock:
            was_screening, self.is_screening = self.is_screening, True
            return not was_screening

    def unscreened(self) -> list[Line]:
        """If there are none, the screening ends."""
        with self._lock:
            self._unscreened = {line: None for line in self._unscreened if line.unscreened}
            self.is_screening = bool(self._unscreened)
            return list(self._unscreened)

    def first_unscreened(self, line: Line) -> Place | None:
        with self._lock:
            return next(iter(line.unscreened), None)

    def screen(self, line: Line, outlook: Outlook) -> None:
        with self._lock:
            line.screen(outlook)

    def note_sent(self, place: Place) -> None:
        with self._lock:
            if place in place.line.unsent:
                place.line.unsent.remove(place)
                self._advance(place.line)

    def may_return(self, place: Place, *, passes: bool) -> bool:
        with self._lock:
            return place.line.may_return(place, passes=passes)

    def want_spare_seat(self, place: Place) -> None:
        with self._lock:
            if place.polls and not place.is_seated:
                self._overdue.places[place] = None
                self._fill_spare_seat()

    def leave(self, place: Place, spare: list[float] | None, now: float) -> None:
        """`spare`: how many more such calls each limit would admit now, if a node has said so."""
        with self._lock:
            line = place.line
            if spare is not None:
                line.note_spare(place.parts, spare)
            if place.is_seated or place.polls:
                line.left_at = now
            if place.is_seated:
                line.unseat(place)
                self._advance(line)  # its next call may be the earliest of all
                self._pass_seat(place)
            else:
                self._unlist(place)
            self._advance(line)
            if not (line.seated or line.held):
                del self._lines[line.name]

    def close(self) -> None:
        with self._lock:
            self.closings += 1
            for line in self._lines.values():
                for place in line.held:
                    place.event.set()

    def note_round(self, now: float, *, decided: bool) -> None:
        if decided:
            self._decided_at = now
        else:
            self._failed_at = now

    def nodes_fail(self, begun: float, now: float) -> bool:
        """Whether an outage holds up a call of that time, and not a backlog."""
        return self._failed_at > now - FAILING and self._decided_at < min(self._failed_at, max(begun, now - WORKING))

    def _advance(self, line: Line) -> None:
        while line.held and line.seated < line.width and self._seats < (SHARED_SEATS if line.seated else SEATS):
            if line.unsent and line.width < SHARED_SEATS:  # it could take the last token before them
                break
            self._seat(next(iter(line.held)))
        if line.held and not line.seated and not (first := next(iter(line.held))).polls:
            line.date(first)
            first.polls = True
            bisect.insort(self._polling, first, key=ARRIVAL)
            if first.is_newcomer:
                self._newcomers.append(first)
            first.event.set()

    def _pass_seat(self, leaving: Place) -> None:
        if leaving in self._in_spare_seats:
            self._in_spare_seats.remove(leaving)
            self._fill_spare_seat()
            return
        self._seats -= 1
        if self._polling:
            self._seat(self._polling[0])

    def _fill_spare_seat(self) -> None:
        if self._overdue.places and len(self._in_spare_seats) < SPARE_SEATS:
            self._in_spare_seats.add(place := self._overdue.pop())
            self._seat(place)

    def _unlist(self, place: Place) -> None:
        place.line.unlist(place)
        if place.polls:
            del self._polling[self._polling.index(place, bisect.bisect_left(self._polling, place.arrival, key=ARRIVAL))]
            self._overdue.places.pop(place, None)
            if place in self._newcomers:
                self._newcomers.remove(place)

    def _seat(self, place: Place) -> None:
        place.line.date(place)
        self._unlist(place)
        self._seats += place not in self._in_spare_seats
        place.line.seated += 1
        place.line.order.append(place)
        place.line.unsent.add(place)
        place.is_seated = True
        place.event.set()
