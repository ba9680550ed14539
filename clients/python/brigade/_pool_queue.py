"""The order at the gate before a pool (protocol 16.8). Does no I/O and reads no clock. Its caller has one lock for all gates.

A gate has as many places as its pool has connections, so all waiting happens here, where it can be ordered and ended.
"""

import collections
import dataclasses
import enum
import math
from collections.abc import Callable, Hashable

WAIT = 3.0  # seconds for which a request may wait in a burst; a third of that in a queue that has stood for so long
WAITERS_MAX = 10_000


class State(enum.Enum):
    WAITING = enum.auto()
    ADMITTED = enum.auto()
    ENDED = enum.auto()  # it was refused, or has left


@dataclasses.dataclass(eq=False)
class Visit:
    """One request, at however many gates. Work that is no request has begun."""
    customer: Hashable = ""
    rank: int = 0  # of its class; the smallest comes first
    has_begun: bool = False  # it has had a place, so it is never refused
    tickets: list["Ticket"] = dataclasses.field(default_factory=list)  # that wait, until it begins

    def begin(self) -> None:
        for ticket in self.tickets.copy():
            ticket.queue._unlist(ticket)
            ticket.queue._begun[ticket] = None
        self.has_begun = True


@dataclasses.dataclass(eq=False)
class Ticket:
    """One checkout. `wake` is called when it is admitted or refused."""
    queue: "PoolQueue"
    visit: Visit
    wake: Callable[[], object]
    state: State = State.WAITING
    until: float = math.inf  # then its caller calls refuse()
    was_refused: bool = False


Line = collections.OrderedDict[Ticket, None]


class PoolQueue:
    def __init__(self, places: int, wait: float = WAIT, waiters_max: int = WAITERS_MAX) -> None:
        self._free, self.wait, self._waiters_max = places, wait, waiters_max
        self._begun = Line()
        self._lines: dict[int, collections.OrderedDict[Hashable, Line]] = {}  # by rank and customer, in the order in which they formed
        self._loads = collections.Counter[Hashable]()  # each customer's tickets that wait or have a place
        self._waiters = 0
        self._stands_since = 0.0

    def join(self, visit: Visit, wake: Callable[[], object], now: float) -> Ticket:
        ticket = Ticket(self, visit, wake)
        if not self._waiters:
            self._stands_since = now
        if visit.has_begun:
            self._begun[ticket] = None
        else:
            ticket.until = now + (self.wait / 3 if now - self._stands_since > self.wait else self.wait)
            self._lines.setdefault(visit.rank, collections.OrderedDict()).setdefault(visit.customer, Line())[ticket] = None
            visit.tickets.append(ticket)
        self._loads[visit.customer] += 1
        self._waiters += 1
        self._serve()
        if self._waiters > self._waiters_max:
            self.refuse_last()
        return ticket

    def leave(self, ticket: Ticket) -> None:
        """Gives back its place, or ends its wait. Does nothing the second time."""
        if ticket.state is State.ENDED:
            return
        if ticket.state is State.WAITING:
            self._unlist(ticket)
            self._waiters -= 1
        else:
            self._free += 1
        ticket.state = State.ENDED
        self._loads[ticket.visit.customer] -= 1
        if not self._loads[ticket.visit.customer]:
            del self._loads[ticket.visit.customer]
        self._serve()

    def refuse(self, ticket: Ticket) -> None:
        """Does nothing if it waits no longer, or its request has begun."""
        if ticket.state is State.WAITING and not ticket.visit.has_begun:
            ticket.was_refused = True
            self.leave(ticket)
            ticket.wake()

    def refuse_last(self) -> None:
        """For when its thread is needed."""
        if self._lines:
            lines = self._lines[max(self._lines)]
            self.refuse(next(reversed(lines[max(reversed(lines), key=self._loads.__getitem__)])))

    def _serve(self) -> None:
        while self._free and self._waiters:
            self._unlist(ticket := next(iter(self._begun or self._first_line())))
            self._free, self._waiters = self._free - 1, self._waiters - 1
            ticket.visit.begin()
            ticket.state = State.ADMITTED
            ticket.wake()

    def _first_line(self) -> Line:
        first, least = Line(), math.inf
        for customer, line in self._lines[min(self._lines)].items():
            if self._loads[customer] < least:
                first, least = line, self._loads[customer]
            if least == 1:  # nobody has less
                break
        return first

    def _unlist(self, ticket: Ticket) -> None:
        visit = ticket.visit
        if visit.has_begun:
            del self._begun[ticket]
            return
        visit.tickets.remove(ticket)
        lines = self._lines[visit.rank]
        del lines[visit.customer][ticket]
        if not lines[visit.customer]:
            del lines[visit.customer]
        if not lines:
            del self._lines[visit.rank]
