"""What gates know about the request that a thread or task works for, and what its middleware learns from them. Does no I/O."""

import contextvars
from collections.abc import Callable, MutableMapping
from typing import Any

from ._gate_lock import LOCK
from ._pool_queue import Visit
from ._route_limits import ADMISSIONS

GATED = "brigade.gated"  # in a request's environ or scope: the GatedRequest of the last middleware that has admitted it
CAUSES_MAX = 16  # links of a chain of exceptions, which may be a circle


class PoolBusy(Exception):
    """A gate has refused the request's first checkout. Unless the handler answers below 500, the visitor gets 503."""


class GatedRequest:
    """Each middleware makes its own, so that a login between two of them does not let the rest of the request go first."""

    is_on = False  # this process has a gate

    def __init__(self, customer: bytes | None, address: str, priority: str | None, middleware: Any) -> None:
        self._customer, self.priority, self._middleware = customer and hash(customer), priority, middleware
        self.visit = Visit(self._customer or address)
        self.refused_by: str | None = None
        self.count_queued: Callable[[], int] | None = None  # the requests that wait for a thread, if the server tells
        self._admissions: list[Any] = []
        self._is_refused = False

    def enter(self, notes: MutableMapping[str, Any], count_queued: Callable[[], int] | None) -> None:
        """What its own middleware does not name is taken from one further out."""
        if outer := notes.get(GATED):
            self._customer, self.priority = self._customer or outer._customer, self.priority or outer.priority
            self.visit.customer = self._customer or self.visit.customer
        self._admissions, self.count_queued, notes[GATED] = notes.setdefault(ADMISSIONS, []), count_queued, self
        CURRENT.set(self)

    def answer(self, status: int) -> bool:
        """The response begins, so further checkouts cannot be refused. Returns whether refusal() must replace it."""
        with LOCK:
            if not self.visit.has_begun and self.refused_by is not None and status >= 400:
                self._is_refused = True
                for ticket in self.visit.tickets.copy():
                    ticket.queue.refuse(ticket)
            self.visit.begin()
        for verdict in self._admissions if self._is_refused else ():
            for call in verdict.calls:
                call._call_off()
        return self._is_refused and status >= 500

    def refusal(self, request: Any, *, is_async: bool = False) -> Any:
        """The middleware's Verdict, or an awaitable of it. It is asked for once, although two layers may see the same response."""
        self._is_refused = False
        for verdict in self._admissions:  # they count what is refunded
            verdict.headers.clear()
        steps = self._middleware._refused_at_gate(request, self.refused_by)
        return self._middleware._follow_async(steps) if is_async else self._middleware._follow(steps)

    def was_refused_with(self, error: BaseException) -> bool:
        return self.refused_by is not None and (self._is_refused or not self.visit.has_begun) and is_refusal(error)


CURRENT: contextvars.ContextVar[GatedRequest | None] = contextvars.ContextVar("brigade.gated", default=None)


def is_refusal(error: BaseException | None, links: int = CAUSES_MAX) -> bool:
    """Whether it is a PoolBusy, was raised from one, or is a group of nothing else. Its traceback would tell nothing."""
    if error is None or isinstance(error, PoolBusy) or not links:
        return isinstance(error, PoolBusy)
    members = getattr(error, "exceptions", None)
    return all(is_refusal(one, links - 1) for one in (members if members and isinstance(members, tuple) else [error.__cause__]))
