"""The waiting calls of one client for the same buckets: their order, and which of them may stay (protocol 16.4). Does no I/O."""

import collections
import math
import typing
from collections.abc import Hashable, Sequence

from ._costs import cost_number
from ._requests import Event, Part

WIDTH = 4  # seats of a line whose limit has no tokens to spare
WIDEST = 32
LATE = 0.05  # seconds after its arrival from which a call tells the node of it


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
        self.costs = [cost if 0 < (cost := cost_number(part.cost)) < math.inf else 0.0 for part in parts]
        self.cutoff = begun + wait  # the time of its last try
        self.due = 0.0  # the turn of a hopeless call
        self.arrival = math.inf  # when it would have joined the nodes' queues, if seats were never short
        self.is_seated = self.polls = self.is_admitted = False
        self.surplus_at: Part | None = None  # whose queue has no room for it
        self.is_newcomer = False  # it has begun its line


Places = collections.OrderedDict[Place, None]


class Line:
    def __init__(self, name: Hashable, parts: Sequence[Part]) -> None:
        self.name = name
        self._is_tenant = len({bool(part.key) for part in parts}) > 1  # it shares its limits without a key
        self.seated, self.width = 0, 1 if self._is_tenant else WIDTH
        self.obstacle: tuple[object, str] | None = None  # the limit and the reason of its latest refusal
        self.held, self.unscreened = Places(), Places()
        self.order: list[Place] = []  # the seated calls that nobody has passed
        self.unsent: set[Place] = set()  # those that are still connecting
        self._staying: dict[Place, float] = {}  # with the cost that later calls surely wait for
        self._cost = 0.0  # of those
        self.left_at = -math.inf  # when its first call has last ended
        self.node: typing.Any = None  # that was asked last

    def note_spare(self, parts: Sequence[Part], spare: list[float]) -> None:
        """A tenant that lacks only shared tokens gets one seat, so that tenants take turns."""
        lacking = {bool(part.key) for part, more in zip(parts, spare, strict=False) if more < 1}
        self.width = 1 if self._is_tenant and lacking == {False} else int(max(WIDTH, min([WIDEST, *spare])))

    def date(self, place: Place) -> None:
        """For the first held call. A backlog arrives call by call, or it would pass other tenants (W11)."""
        if not (self.seated or place.polls):
            place.arrival = max(place.begun, self.left_at)

    def unlist(self, place: Place) -> None:
        del self.held[place]
        self.unscreened.pop(place, None)
        self._cost -= self._staying.pop(place, 0)

    def screen(self, outlook: Outlook) -> None:
        """Judges the new calls as the node's queue would, up to one that needs its own peek."""
        while self.unscreened:
            place = next(iter(self.unscreened))
            cost = place.costs[outlook.part]
            # Only a pace shows that a cost fits the burst. A refusal without one says nothing of smaller costs.
            if cost > outlook.cost if outlook.pace else cost < outlook.cost:
                return
            del self.unscreened[place]
            has_one_limit = len(place.parts) == 1  # otherwise another limit may set the pace
            due = outlook.due + (self._cost + cost - outlook.cost) * outlook.pace
            cutoff = min(place.cutoff, place.begun + outlook.max_wait) if has_one_limit else place.cutoff
            if due > cutoff:
                place.due, cutoff = due, place.begun
            elif 0 < outlook.max_waiting <= self.seated + len(self._staying):
                place.surplus_at = place.parts[outlook.part]
            else:
                self._staying[place] = cost if has_one_limit and outlook.pace else 0
                self._cost += self._staying[place]
            if place.surplus_at or cutoff < place.cutoff:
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
