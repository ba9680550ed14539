"""The waiting calls of one client for the same buckets: their order, and which of them may stay (protocol 16.4). Does no I/O."""

import collections
import math
import typing
from collections.abc import Hashable, Sequence

from ._costs import cost_number
from ._requests import Event, Part

WIDTH = 4  # seats of a line whose limit has no tokens to spare


class Outlook(typing.NamedTuple):
    """What a node says of a bucket that lacks tokens. Times are in seconds."""
    part: int
    cost: float
    due: float  # when it has that cost, at the earliest
    pace: float  # for each further token
    max_wait: float
    max_waiting: int  # 0: any number


class Place:
    """`event` is set whenever the call has to look at it again."""

    line: "Line"

    def __init__(self, parts: Sequence[Part], begun: float, wait: float, event: Event) -> None:
        self.parts, self.begun, self.event = parts, begun, event
        self.costs = [cost if (cost := cost_number(part.cost)) < math.inf else 0.0 for part in parts]
        self.cutoff = begun + wait  # the time of its last try
        self.due = 0.0  # the turn of a hopeless call
        self.is_seated = self.polls = self.has_lane = self.is_surplus = self.is_admitted = False


Places = collections.OrderedDict[Place, None]


class Line:
    def __init__(self, name: Hashable, parts: int) -> None:
        self.name = name
        self.seated, self.width = 0, WIDTH
        self.held, self.unscreened = Places(), Places()
        self.order: list[Place] = []  # the seated calls that nobody has passed
        self.unsent: set[Place] = set()  # those that are still connecting
        self._staying: set[Place] = set()
        self._costs = [0.0] * parts  # of those

    def unlist(self, place: Place) -> None:
        del self.held[place]
        self.unscreened.pop(place, None)
        if place in self._staying:
            self._staying.remove(place)
            self._count(place, -1)

    def screen(self, outlook: Outlook) -> None:
        """Judges the new calls as the node's queue would."""
        while self.unscreened:
            place, _ = self.unscreened.popitem(last=False)
            more = self._costs[outlook.part] + place.costs[outlook.part] - outlook.cost
            due, cutoff = outlook.due + more * outlook.pace, min(place.cutoff, place.begun + outlook.max_wait)
            if due > cutoff and (outlook.pace or more >= 0):
                place.due, cutoff = due, place.begun
            elif 0 < outlook.max_waiting <= self.seated + len(self._staying):
                place.is_surplus = True
            else:
                self._staying.add(place)
                self._count(place, 1)
            if place.is_surplus or cutoff < place.cutoff:
                place.cutoff = cutoff
                place.event.set()

    def may_return(self, place: Place, *, passes: bool) -> bool:
        """For an admitted call. If it `passes`, nobody waits any longer for the earlier ones that have no answer."""
        place.is_admitted = True
        at = self.order.index(place) if place in self.order else 0
        if passes:
            self.order[:at] = [one for one in self.order[:at] if one.is_admitted]
            self._wake_first()
        return at == 0 or self.order[0] is place

    def unseat(self, place: Place) -> None:
        self.seated -= 1
        self.unsent.discard(place)
        if place in self.order:
            self.order.remove(place)
            self._wake_first()

    def _wake_first(self) -> None:
        if self.order and self.order[0].is_admitted:
            self.order[0].event.set()

    def _count(self, place: Place, sign: int) -> None:
        self._costs = [total + sign * cost for total, cost in zip(self._costs, place.costs, strict=True)]
