"""The order at the gate before a pool (protocol 16.8). Does no I/O and reads no clock. Its caller has one lock for all gates.

A gate has as many places as its pool has connections, so all waiting happens here, where it can be ordered and ended.
"""

import collections
import dataclasses
import enum
import math
from collections.abc import Callable, Hashable

WAIT = 3.0  # seconds for which a request may wait; a third of that in an overload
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
    since: float = -math.inf  # of its last checkout before it began
    places: int = 0  # that it holds
    has_jumped: bool = False  # it went first because it held a place
    tickets: dict[Ticket, None] = dataclasses.field(default_factory=dict)  # that wait

    def begin(self) -> None:
        if not self.has_begun:
            for ticket in self.tickets:
                ticket.queue._begin(ticket)
            self.has_begun = True


@dataclasses.dataclass(eq=False)
class Ticket:
    """One checkout. `wake` is called when it is admitted or refused."""
    queue: PoolQueue
    visit: Visit
    wake: Callable[[], object]
    state: State = State.WAITING
    until: float = math.inf  # then its caller calls refuse()
    was_refused: bool = False
    is_recent: bool = False  # its request came less than the allowed wait before it


Line = collections.OrderedDict[Ticket, None]


class PoolQueue:
    def __init__(self, places: int, wait: float = WAIT, waiters_max: int = WAITERS_MAX) -> None:
        self._free, self.wait, self._waiters_max = places, wait, waiters_max
        self._waiters = Line()  # all, in the order of their arrival
        self._first = Line()  # those that need not wait for their turn
        self._requests: set[Ticket] = set()  # one waiter of each recent request
        self._lines: dict[int, collections.OrderedDict[Hashable, Line]] = {}  # of new requests, by rank and customer, the oldest first
        self._loads = collections.Counter[Hashable]()  # each customer's tickets that wait or have a place
        self._majority = 0  # the places of recent requests, less those of other work
        self._bulk_went_last = False  # a job, a stream or parallel queries; a new request is then next, however long their backlog
        self._now = self._overload_ends = -math.inf  # `_now` is the time of the last join
        self._period_began, self._entered, self._pace = 0.0, 0, math.inf

    def join(self, visit: Visit, wake: Callable[[], object], now: float) -> Ticket:
        ticket, self._now = Ticket(self, visit, wake), now
        self._watch_pace()
        if not visit.has_begun:
            # Refusing early shortens the queue only if requests are what fills the pool.
            is_short = now < self._overload_ends and self._majority > 0
            visit.since, ticket.until = now, now + (self.wait / 3 if is_short else self.wait)
            self._lines.setdefault(visit.rank, collections.OrderedDict()).setdefault(visit.customer, Line())[ticket] = None
        elif self._is_hurried(visit) or self._outranks_newcomers(visit):
            self._first[ticket] = None
        elif visit.places and not self._free and not visit.has_jumped:
            self._first[ticket], visit.has_jumped = None, True  # only once, or its parallel queries would keep all places
        ticket.is_recent = now < visit.since + self.wait
        if ticket.is_recent and not visit.tickets:
            self._requests.add(ticket)
        self._waiters[ticket] = visit.tickets[ticket] = None
        self._loads[visit.customer] += 1
        self._serve()
        if len(self._waiters) > self._waiters_max:
            self.refuse_last()
        return ticket

    def leave(self, ticket: Ticket) -> None:
        """Gives back its place, or ends its wait. Does nothing the second time."""
        if ticket.state is State.ENDED:
            return
        if ticket.state is State.WAITING:
            self._unlist(ticket)
            # Visitors who give up before the allowed wait keep a standing queue short, and are never refused.
            if not ticket.visit.has_begun and self._pace < math.inf and self._now - ticket.visit.since > self.wait / 3:
                self._overload_ends = self._now + self.wait
        else:
            self._free += 1
            self._majority -= 1 if ticket.is_recent else -1
            ticket.visit.places -= 1
        ticket.state = State.ENDED
        self._loads[ticket.visit.customer] -= 1
        if not self._loads[ticket.visit.customer]:
            del self._loads[ticket.visit.customer]
        self._serve()

    def refuse(self, ticket: Ticket) -> None:
        """Does nothing if it waits no longer, or its request has begun."""
        if ticket.state is State.WAITING and not ticket.visit.has_begun:
            ticket.was_refused, self._overload_ends = True, self._now + self.wait
            self.leave(ticket)
            ticket.wake()

    def refuse_last(self) -> None:
        """For when its thread is needed."""
        if self._lines:
            lines = self._lines[max(self._lines)]
            self.refuse(next(reversed(lines[max(reversed(lines), key=self._loads.__getitem__)])))

    def grow(self, places: int) -> None:
        """For a pool that was resized. If `places` is negative, so many are not given out again."""
        self._free += places
        self._serve()

    def _watch_pace(self) -> None:
        """The pace is how many requests began in the last period of `wait`, if somebody waited throughout."""
        if not self._waiters:
            self._period_began, self._entered, self._pace = self._now, 0, math.inf
        elif (period := self._now - self._period_began) > self.wait:
            self._period_began, self._entered, self._pace = self._now, 0, self._entered * self.wait / period
        if len(self._requests) > self._pace:
            self._overload_ends = self._now + self.wait

    def _is_hurried(self, visit: Visit) -> bool:
        """An overloaded pool must finish requests before it begins others, or each of their queries would wait in the whole queue."""
        return self._now < min(self._overload_ends, visit.since + self.wait)

    def _outranks_newcomers(self, visit: Visit) -> bool:
        """A recent request keeps the lead of its class or its customer for its further checkouts."""
        if not self._lines or self._now >= visit.since + self.wait:
            return False
        best = next(iter(self._first_line())).visit
        return (visit.rank, self._loads[visit.customer] + 1) < (best.rank, self._loads[best.customer])

    def _serve(self) -> None:
        while self._free > 0 and self._waiters:
            ticket = next(iter(self._first or self._waiters))
            is_bulk = ticket.visit.has_begun and not self._first and ticket not in self._requests
            if not ticket.visit.has_begun or (is_bulk and self._bulk_went_last and self._lines):  # new requests share their turns
                ticket, is_bulk = next(iter(self._first_line())), False
                self._entered += 1
            self._bulk_went_last = is_bulk
            self._unlist(ticket)
            self._free -= 1
            self._majority += 1 if ticket.is_recent else -1
            ticket.visit.places += 1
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

    def _begin(self, ticket: Ticket) -> None:
        self._leave_line(ticket)
        if self._is_hurried(ticket.visit):
            self._first[ticket] = None

    def _unlist(self, ticket: Ticket) -> None:
        del self._waiters[ticket], ticket.visit.tickets[ticket]
        self._first.pop(ticket, None)
        self._requests.discard(ticket)
        if not ticket.visit.has_begun:
            self._leave_line(ticket)

    def _leave_line(self, ticket: Ticket) -> None:
        visit = ticket.visit
        lines = self._lines[visit.rank]
        del lines[visit.customer][ticket]
        if not lines[visit.customer]:
            del lines[visit.customer]
        if not lines:
            del self._lines[visit.rank]
