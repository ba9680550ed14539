"""Which of a client's waiting calls may use a connection. Does no I/O.

Replies keep their order, so a call that waits at a node needs a connection of its own: a *seat*. The calls for the same buckets form
a *line*, and only its first few are seated. If no seat is left for a line, its first call polls, in one of a few *lanes*.
"""

import collections
import math
import os
import threading
from collections.abc import Callable, Hashable

from ._requests import Event

SEATS = 64
SHARED_SEATS = 32  # once so many are taken, a line gets only one
WIDTH = 4  # seats of a line whose limit has no tokens to spare
LANES = 16
FAILING = 5.0  # seconds for which a round without a decision shows that the nodes fail
WORKING = 1.0  # seconds for which a decision shows that they do not


class _Line:
    def __init__(self, name: Hashable) -> None:
        self.name = name
        self.held: collections.OrderedDict[Place, None] = collections.OrderedDict()
        self.seated, self.width = 0, WIDTH


class Place:
    """`event` is set when the call gets a seat or a lane, must poll, or is ended."""

    def __init__(self, line: _Line, event: Event) -> None:
        self.line, self.event = line, event
        self.is_seated = self.polls = self.has_lane = False


class Lines:
    def __init__(self, new_event: Callable[[], Event]) -> None:
        self.process = os.getpid()
        self.closings: int = 0
        self._new_event = new_event
        self._lock = threading.RLock()  # the collector may end a call in any thread
        self._lines: dict[Hashable, _Line] = {}
        self._polling: collections.OrderedDict[Place, None] = collections.OrderedDict()
        self._before_lanes: collections.OrderedDict[Place, None] = collections.OrderedDict()
        self._seats = self._lanes = 0  # that are taken
        self._decided_at = self._failed_at = -math.inf

    def join(self, name: Hashable) -> Place:
        with self._lock:
            line = self._lines[name] = self._lines.get(name) or _Line(name)
            place = Place(line, self._new_event())
            line.held[place] = None
            self._advance(line)
            return place

    def leave(self, place: Place, spare: float | None) -> None:
        """`spare`: how many more such calls the limits would admit now, if a node has said so."""
        with self._lock:
            line = place.line
            if spare is not None:
                line.width = int(max(WIDTH, min(spare, SHARED_SEATS)))
            if place.is_seated:
                self._seats -= 1
                line.seated -= 1
                if self._polling:
                    self._seat(next(iter(self._polling)))
            else:
                del line.held[place]
                self._polling.pop(place, None)
            self._advance(line)
            if not (line.seated or line.held):
                del self._lines[line.name]

    def want_lane(self, place: Place) -> None:
        with self._lock:
            self._before_lanes[place] = None
            self._fill_lane()

    def leave_lane(self, place: Place) -> None:
        """Also if it has not got one."""
        with self._lock:
            self._before_lanes.pop(place, None)
            self._lanes -= place.has_lane
            place.has_lane = False
            self._fill_lane()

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

    def nodes_fail(self, now: float) -> bool:
        """Whether an outage holds up the lines, and not a backlog."""
        return self._failed_at > now - FAILING and self._decided_at < min(self._failed_at, now - WORKING)

    def _advance(self, line: _Line) -> None:
        while line.held and line.seated < line.width and self._seats < (SHARED_SEATS if line.seated else SEATS):
            self._seat(next(iter(line.held)))
        if line.held and not line.seated and not (first := next(iter(line.held))).polls:
            first.polls, self._polling[first] = True, None
            first.event.set()

    def _seat(self, place: Place) -> None:
        del place.line.held[place]
        self._polling.pop(place, None)
        self._seats += 1
        place.line.seated += 1
        place.is_seated = True
        place.event.set()

    def _fill_lane(self) -> None:
        if self._before_lanes and self._lanes < LANES:
            place, _ = self._before_lanes.popitem(last=False)
            self._lanes += 1
            place.has_lane = True
            place.event.set()
