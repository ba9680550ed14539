"""The gate before a pool or any other scarce thing (protocol 16.8): lets threads and tasks wait in the order of _pool_queue.py."""

import asyncio
import contextlib
import functools
import math
import os
import threading
import time
import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from ._gate_lock import LOCK
from ._gate_reports import GateReports
from ._gated_requests import CURRENT, GatedRequest, PoolBusy
from ._pool_queue import PoolQueue, State, Ticket, Visit
from ._route_limits import Reserving
from ._threads import LOOKING, ThreadShortage

NAME_MAX = 64  # bytes

Leave = Callable[[], None]


class Gate:
    """Each `with` or `async with` holds one of its places. Entering raises PoolBusy if a request has waited for too long."""

    def __init__(self, client: Any, limits: Sequence[str], size: int, name: str) -> None:
        if isinstance(size, bool) or not isinstance(size, int) or size < 1:
            raise ValueError(f"brigade: expected a gate's size to be a whole number from 1: {size!r}")
        if not (isinstance(name, str) and 0 < len(name.encode()) <= NAME_MAX):
            raise ValueError(f"brigade: expected a gate's name to have 1 to {NAME_MAX} bytes: {name!r}")
        self._name, self._size = name, size
        self._reports = GateReports(client, limits, name)
        self._empty()
        _gates.add(self)
        GatedRequest.is_on = Reserving.is_on = True

    def __enter__(self) -> None:
        self._hold(self._enter())

    def __exit__(self, *_: object) -> None:
        with LOCK:
            holder = _current_visit()
            if holder not in self._holders:  # the block has ended in another context, and any place is as good as its own
                holder = next(iter(self._holders), None)
            if places := self._holders.get(holder):
                places.pop()()
                if not places:
                    del self._holders[holder]

    async def __aenter__(self) -> None:
        self._hold(await self._enter_async())

    async def __aexit__(self, *_: object) -> None:
        self.__exit__()

    def _empty(self) -> None:
        self._queue = PoolQueue(self._size)
        self._holders: dict[Visit | None, list[Leave]] = {}
        self._shortage = ThreadShortage()
        self._reports.forget()

    def _resize(self, size: int) -> None:
        with LOCK:
            self._queue.grow(size - self._size)
            self._size = size

    def _hold(self, leave: Leave) -> None:
        with LOCK:
            self._holders.setdefault(_current_visit(), []).append(leave)

    def _enter(self, timeout: float = math.inf, error: Callable[[], Exception] = TimeoutError) -> Leave:
        """Begun work gets `error` after `timeout` seconds."""
        with (checkout := _Checkout(self, timeout, error)).leaving_on_error():
            woken = threading.Event()
            ticket = checkout.join(woken.set)
            with checkout.sparing_thread(ticket):
                for seconds in checkout.waits(ticket, holds_thread=True):
                    woken.wait(min(seconds, threading.TIMEOUT_MAX))
        return functools.partial(_leave, ticket)

    async def _enter_async(self, timeout: float = math.inf, error: Callable[[], Exception] = TimeoutError) -> Leave:
        loop, woken = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(woken.set)

        with (checkout := _Checkout(self, timeout, error)).leaving_on_error():
            ticket = checkout.join(wake)
            for seconds in checkout.waits(ticket, holds_thread=False):
                timer = loop.call_later(min(seconds, threading.TIMEOUT_MAX), woken.set)
                try:
                    await woken.wait()
                finally:
                    timer.cancel()
                woken.clear()
        return functools.partial(_leave, ticket)


def _current_visit() -> Visit | None:
    return request.visit if (request := CURRENT.get()) else None


def _leave(ticket: Ticket) -> None:
    """A place refers to its ticket alone. It must not keep the request alive, whose collection may be what returns the connection."""
    LOCK.run(functools.partial(ticket.queue.leave, ticket))


class _Checkout:
    """One wait for a place."""

    def __init__(self, gate: Gate, timeout: float, error: Callable[[], Exception]) -> None:
        self._gate, self._reports, self._error = gate, gate._reports, error
        self._request = CURRENT.get()
        self._visit = self._request.visit if self._request else Visit(has_begun=True)
        self._is_first = not self._visit.has_begun
        self._customer = self._request.customer if self._request else b""
        self._since = time.monotonic()
        self._ends = self._since + timeout
        self._ticket: Ticket | None = None
        self._is_counted = False

    @contextlib.contextmanager
    def leaving_on_error(self) -> Iterator[None]:
        try:
            yield
        except BaseException:
            if self._ticket:
                _leave(self._ticket)
            raise

    def join(self, wake: Callable[[], object]) -> Ticket:
        terms, queue = self._reports.terms, self._gate._queue
        if self._request:
            self._request.note_checkout()
        with LOCK:
            if terms.is_shadow:
                self._visit.begin()
            elif self._request and not self._visit.tickets:
                self._visit.rank = terms.rank_of(self._request.priority)
            queue.wait = terms.wait
            self._ticket = queue.join(self._visit, wake, self._since)
        return self._ticket

    def sparing_thread(self, ticket: Ticket) -> contextlib.AbstractContextManager[None]:
        """A request that has had its turn cannot be refused to free its thread, which the holders may need to finish.
        Other begun work has passed no queue, so its threads would have no bound."""
        threads, had_turn = self._request and self._request.threads, not self._is_first and self._visit.since > -math.inf
        return threads.one_more() if threads and had_turn and ticket.state is State.WAITING else contextlib.nullcontext()

    def waits(self, ticket: Ticket, *, holds_thread: bool) -> Iterator[float]:
        """Yields for how many seconds to sleep unless the ticket is woken. Ends with a place, or raises."""
        request = self._request
        count_queued = request.threads.count_queued if request and request.threads and holds_thread else None
        if ticket.state is State.WAITING:
            if request and not request.may_wait:
                raise PoolBusy(f"gate {self._gate._name} has no free place for the page of its refusal")
            self._reports.note()
        while ticket.state is State.WAITING and (seconds := self._look(ticket, count_queued)) > 0:
            yield min(seconds, self._count_if_late())
        terms, has_place = self._reports.terms, ticket.state is State.ADMITTED
        shortage = self._gate._shortage
        shortage.served += has_place
        if has_place and self._is_first:
            shortage.best_rank = min(shortage.best_rank, self._visit.rank)
        if (has_place or ticket.was_refused) and not self._is_counted:
            self._reports.note(entered=has_place, refused=ticket.was_refused, waited=time.monotonic() - self._since, customer=self._customer)
        if request and ticket.was_refused:
            request.refused_by = terms.limit
            raise PoolBusy(f"limit {terms.limit}: gate {self._gate._name} has no free place", limit=terms.limit)
        if not has_place:
            raise self._error()

    def _count_if_late(self) -> float:
        """Shadow mode counts it as refused when it would be. Returns the seconds until then."""
        waited, terms = time.monotonic() - self._since, self._reports.terms
        if self._is_counted or not (terms.is_shadow and self._is_first):
            return math.inf
        if waited < terms.wait:
            return terms.wait - waited
        self._is_counted = True
        self._reports.note(refused=1, waited=waited, customer=self._customer)
        return math.inf

    def _look(self, ticket: Ticket, count_queued: Callable[[], int] | None) -> float:
        """Ends the waits that are due. Returns the seconds until the next look, or 0 if this wait is over."""
        queued, now = count_queued() if count_queued else 0, time.monotonic()
        with LOCK:
            if self._reports.terms.is_shadow:
                self._visit.begin()
            elif count_queued and self._gate._shortage.needs_thread(queued, now, waiting=len(ticket.queue._waiters), places=self._gate._size,
                                                                    wait=ticket.queue.wait, is_newcomer=now - self._since < LOOKING,
                                                                    last_rank=max(ticket.queue._lines, default=0)):
                ticket.queue.refuse_last()
            ends = self._ends if self._visit.has_begun else min(self._ends, ticket.until)
            if now >= ends and ticket.state is State.WAITING:
                ticket.queue.refuse(ticket)
                ticket.queue.leave(ticket)
            return min(ends - now, LOOKING if count_queued else math.inf) if ticket.state is State.WAITING else 0


_gates: weakref.WeakSet[Gate] = weakref.WeakSet()


def _empty_all() -> None:
    """The holders and waiters are the parent's, and one of its threads may have the lock."""
    LOCK.reset()
    CURRENT.set(None)
    for gate in _gates:
        gate._empty()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_empty_all)
