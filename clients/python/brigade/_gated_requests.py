"""What gates know about the request that a thread or task works for, and what its middleware learns from them. Does no I/O."""

import contextlib
import contextvars
from collections.abc import Generator, Iterator, MutableMapping
from typing import Any, NamedTuple

from ._gate_lock import LOCK
from ._pool_queue import Visit
from ._route_limits import ADMISSIONS, call_off
from ._threads import Threads

GATED = "brigade.gated"  # in a request's environ or scope: its GatedRequest
CAUSES_MAX = 16  # links of a chain of exceptions, which may be a circle


class PoolBusy(Exception):
    """A gate has refused the request's first checkout. Unless the handler answers below 500, the visitor gets 503."""

    def __init__(self, *args: object, limit: str | None = None) -> None:
        super().__init__(*args)
        self.limit = limit  # for Brigade-Limit, also of the other requests that share the query


class Standing(NamedTuple):
    """What one middleware tells of a request."""
    address: str
    customer: bytes | None = None
    priority: str | None = None


class GatedRequest:
    """It counts as begun work while no middleware counts it."""

    is_on = False  # this process has a gate

    def __init__(self, admissions: list[Any], threads: Threads | None) -> None:
        self._admissions, self.threads = admissions, threads
        self.visit = Visit(has_begun=True)
        self.customer = b""
        self.priority: str | None = None
        self.refused_by: str | None = None
        self.may_wait = True
        self.ahead: set[Any] = set()  # the middlewares that it has yet to pass
        self._standings: dict[Any, Standing] = {}  # by middleware, in the order in which they told
        self._middleware: Any = None  # makes the refusal
        self._has_failed = self._has_answered = self._is_refused = False

    def note(self, middleware: Any, standing: Standing | None) -> None:
        """None: the middleware skips it. What one does not name is taken from another.
        A request without a place is new again, or a quick login would take a whole flood past the order and the refusals."""
        self._standings.pop(middleware, None)
        if standing:
            self._standings[middleware] = standing
        self._middleware = next(reversed(self._standings), middleware)
        told = list(reversed(self._standings.values()))
        self.priority = next((one.priority for one in told if one.priority), None)
        self.customer = next((one.customer for one in told if one.customer), told[0].address.encode() if told else b"")
        with LOCK:
            if not told:
                self.visit.begin()
            elif standing and not (self.visit.places or self.visit.tickets or self._has_answered):
                self.refused_by = None if self.visit.has_begun else self.refused_by
                self.visit = Visit(hash(self.customer))

    def note_checkout(self) -> None:
        for middleware in self.ahead.copy():
            middleware._follows_login = True

    def note_error(self, error: BaseException | None) -> bool:
        """Returns whether the request fails with a refusal, whoever made the checkout, and can still get its 503."""
        limit = refusing_limit(error)
        if limit and self._middleware and not self._has_answered:
            self.refused_by, self._has_failed = limit, True
        return bool(limit) and (self._is_refused or (self._has_failed and not self._has_answered))

    def answer(self, status: int) -> bool:
        """The response begins, so further checkouts cannot be refused. Returns whether refusal() must replace it."""
        with LOCK:
            if not self._has_answered and self.refused_by is not None and (self._has_failed or not self.visit.has_begun) and status >= 400:
                self._is_refused = True
                for ticket in self.visit.tickets.copy():
                    ticket.queue.refuse(ticket)
            self._has_answered = True
            self.visit.begin()
        if self._is_refused:
            call_off(self._admissions)
        return self._is_refused and status >= 500

    def refusal(self, request: Any, *, is_async: bool = False) -> Any:
        """The middleware's Verdict, or an awaitable of it. It is asked for once, although two layers may see the same response."""
        self._is_refused = False
        for verdict in self._admissions:  # they count what is refunded
            verdict.headers.clear()
        steps = self._without_waiting(self._middleware._refused_at_gate(request, self.refused_by))
        return self._middleware._follow_async(steps) if is_async else self._middleware._follow(steps)

    def _without_waiting(self, steps: Generator[Any, Any, Any]) -> Generator[Any, Any, Any]:
        """A page that shows the user would otherwise bring each refused request back to the full pool, where it holds a thread."""
        self.may_wait = False
        try:
            return (yield from steps)
        finally:
            self.may_wait = True

    def end(self) -> None:
        """Jobs and connections that began in its context keep this object, and must not keep the framework's request through it."""
        self.answer(0)  # a request that is cancelled, or whose exception is propagated, has no response
        self._admissions = []
        self.ahead.clear()


CURRENT: contextvars.ContextVar[GatedRequest | None] = contextvars.ContextVar("brigade.gated", default=None)


@contextlib.contextmanager
def entered(notes: MutableMapping[str, Any], threads: Threads | None) -> Iterator[GatedRequest]:
    """The block's checkouts are those of the request with this environ or scope. Blocks may nest."""
    outer, is_outermost = CURRENT.get(), GATED not in notes
    if is_outermost:
        notes[GATED] = GatedRequest(notes.setdefault(ADMISSIONS, []), threads)
    CURRENT.set(gated := notes[GATED])
    try:
        yield gated
    finally:
        CURRENT.set(outer)
        if is_outermost:
            notes.pop(GATED, None)
            gated.end()


def refusing_limit(error: BaseException | None, links: int = CAUSES_MAX) -> str | None:
    """If it is a PoolBusy, was raised from one, or is a group of nothing else. Its traceback would tell nothing."""
    if error is None or isinstance(error, PoolBusy) or not links:
        return error.limit if isinstance(error, PoolBusy) else None
    members = getattr(error, "exceptions", None)
    limits = [refusing_limit(one, links - 1) for one in (members if members and isinstance(members, tuple) else [error.__cause__])]
    return limits[0] if all(limits) else None
