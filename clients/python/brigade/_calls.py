"""An admitted request from its start to its end, and the scopes that Client.call() and AsyncClient.call() return."""

import asyncio
import inspect
import time
from annotationlib import Format
from collections.abc import Callable, Sequence
from typing import Any

from ._base import Decision
from ._freeing import Bucket
from ._outcomes import OUTCOMES, outcome_of_error, outcome_of_status
from ._renewals import Renewal
from ._requests import FAILED


class Refused(Exception):
    """The limit did not admit a call. `decision` says when to try again."""

    def __init__(self, limit: str, decision: Decision) -> None:
        super().__init__(limit, decision)
        self.limit, self.decision = limit, decision

    def __str__(self) -> str:
        return f"limit {self.limit}: {'refused' if self.decision.decided or is_local(self.decision) else 'no node decided'}"


def is_local(decision: Decision) -> bool:
    """Whether a local rate has decided. A stub's decision may lack the field."""
    return getattr(decision, "source", None) == "client"


class Call:
    """Set `status` to the HTTP status of the answer, or `outcome` to "ok", "overload" or "ignore". If the call holds a slot or a
    reservation, set `cost` to its real cost, or at any time to its cost so far. `used` tells the cost when the call ends; it is given
    the status if it needs an argument."""

    _is_measured = False  # a middleware has reserved an estimate, and expects the real cost
    _is_refundable = True  # False: a short rate, which counts the request although a later limiter refuses it
    _is_socket = False  # its handler answers the handshake out of the middleware's sight
    _is_called_off = False
    _renewal: Renewal | None = None

    def __init__(self, client: Any, limit: str, decision: Decision, *, outgoing: bool,
                 used: Callable[..., object] | None = None, bucket: Callable[[], Bucket] | None = None) -> None:
        self._find_bucket = bucket  # for a middleware that must know when the slot is settled
        self._bucket: Bucket | None = None
        self._used = used and _taking_status(used)
        self.decision = decision
        self.status: int | None = None
        self.outcome: str | None = None
        self._cost: object = None
        self._client, self._limit, self._outgoing = client, limit, outgoing
        self._begun = time.monotonic()
        self._route: bytes | None = None  # while a ceiling waits for its first byte
        self._ended = False
        self._is_serverless = False  # its process may be frozen before the backlog can settle it
        self._telling: asyncio.Task[None] | None = None
        self._finishing: asyncio.Task[None] | None = None  # frees a slot that has replaced a lost one
        if getattr(decision, "call", None):
            client._begin_call(decision)

    @property
    def cost(self) -> object:
        return self._cost

    @cost.setter
    def cost(self, cost: object) -> None:
        is_first, self._cost = self._cost is None, cost
        if is_first and cost is not None and self._renewal:
            self._renewal.note_first_report()

    def end(self, error: BaseException | None = None, *, since: float | None = None) -> None:
        """Settles the slot or reports the outcome, once. An AsyncClient does so in a task: see ended(). `since`: a reading of
        time.monotonic(). The client's timeout after it, the settlement goes on in the background."""
        if not self._ended:
            self._announce_end()
            self._ended = True
            if self._renewal:
                self._client._own_watcher().stop(self._renewal)
            self._report_first_byte(error)
            seconds = time.monotonic() - self._begun
            cost = self._final_cost(error)
            self._telling = self._client._end_call(self._limit, self.decision, self._outcome(error), seconds, cost, since)
            if (bucket := self._bucket) and self._telling is not None:
                self._telling.add_done_callback(lambda _: bucket.note_freed(self))
            elif bucket:
                bucket.note_freed(self)
            elif self._find_bucket and (cost is FAILED or cost == 0):
                self._find_bucket().has_queued_refund = True
            if self._renewal and self._renewal.has_replacement():
                self._finishing = self._client._start(self._renewal.finish())

    def _final_cost(self, error: BaseException | None) -> object:
        """None: the estimate."""
        if self._is_called_off:
            return 0 if self._is_refundable else None
        cost = self._used(self.status) if self._used else None
        cost = self._cost if cost is None else cost
        if cost is not None or self._outgoing or self._is_socket:
            return cost
        status = self.status or (500 if isinstance(error, Exception) else 200)
        return FAILED if status >= 500 else 0 if status >= 300 and self._is_measured else None

    def _takes_reports(self) -> bool:
        return self._is_measured or bool((traits := self._client._limits.traits(self._limit)) and traits.hold)

    def _keep(self, key: object, priority: object) -> None:
        """Renews its reservation, or its report if it is undecided."""
        if self.decision.reservation is not None or getattr(self.decision, "call", None):
            self._renewal = Renewal(self._client, self._limit, (key, priority), self)
            self._client._own_watcher().add(self._renewal, self._client._spawner())

    def _report_first_byte(self, error: BaseException | None = None) -> None:
        route, self._route = self._route, None
        if route:
            self._client._add_outcome((self._limit, self.decision.node), self._outcome(error), time.monotonic() - self._begun, route)

    def _call_off(self) -> None:
        """It will end without a cost."""
        self._is_called_off, self.outcome = True, "ignore"

    def _announce_end(self) -> None:
        if self._find_bucket and not self._bucket and self.decision.reservation:
            self._bucket = self._find_bucket()
            self._bucket.under_way.add(self)

    async def ended(self, error: BaseException | None = None) -> None:
        """Ends the call and waits until its slot is settled. Cancelling the wait does not stop the settlement."""
        self.end(error)
        for task in (self._telling, self._finishing):
            if task is not None:
                await asyncio.shield(task)

    def _outcome(self, error: BaseException | None) -> str:
        if self.outcome is not None:
            return self.outcome if self.outcome in OUTCOMES else "ignore"
        outgoing, overloaded = self._outgoing, self._client.overload_statuses
        by_status = "ok" if self.status is None else outcome_of_status(self.status, outgoing=outgoing, overloaded=overloaded)
        if error is None or by_status == "overload":
            return by_status
        return outcome_of_error(error, outgoing=outgoing, overloaded=overloaded)


def _taking_status(used: Callable[..., object]) -> Callable[[int | None], object]:
    try:
        inspect.signature(used, annotation_format=Format.FORWARDREF).bind()
    except TypeError:
        return used
    except ValueError:  # a built-in function may have no signature
        pass
    return lambda _status: used()


def is_serverless(calls: Sequence[Call]) -> bool:
    return any(call._is_serverless for call in calls)


def must_flush(calls: Sequence[Call]) -> set[Any]:
    """The clients that may have the report of a call when these have ended, and may then be frozen."""
    return {call._client for call in calls if call._is_serverless and not call._ended
            and (getattr(call.decision, "call", None) or getattr(call.decision, "refundable", None))}


def report_first_byte(calls: Sequence[Call]) -> None:
    for call in calls:
        call._report_first_byte()
        if getattr(call.decision, "call", None) and (call.status or 0) < 500 and not call._is_called_off:
            call._client._confirm_call(call.decision)


def fail_before_body(calls: Sequence[Call], error: BaseException) -> None:
    """A WSGI server sends the status with the first part of the body, and 500 if there is an error instead."""
    for call in calls if isinstance(error, Exception) else ():
        call.status = 500


def end_calls(calls: Sequence[Call], error: BaseException | None = None) -> None:
    """Ends the calls of one request. They block its response for the client's timeout at most, unless they are serverless."""
    begun, clients = time.monotonic(), must_flush(calls)
    for call in calls:
        call._announce_end()
    for call in calls:
        call.end(error, since=None if call._is_serverless else begun)
    for client in clients:
        client._flush()


class _Scope:
    def __init__(self, client: Any, limit: str, bucket: tuple[object, object], acquire: Callable[[], Any]) -> None:
        """`bucket`: the call's key and priority."""
        self._client, self._limit, self._bucket, self._acquire = client, limit, bucket, acquire

    def _begin(self, decision: Decision) -> Call:
        if not decision.admitted:
            raise Refused(self._limit, decision)
        self._call = Call(self._client, self._limit, decision, outgoing=True)
        self._call._keep(*self._bucket)
        return self._call

    def _check_outcome(self) -> None:
        if self._call.outcome not in (None, *OUTCOMES):
            raise ValueError(f'outcome: expected "ok", "overload" or "ignore": {self._call.outcome!r}')


class Scope(_Scope):
    def __enter__(self) -> Call:
        return self._begin(self._acquire())

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        self._call.end(error)
        self._check_outcome()


class AsyncScope(_Scope):
    async def __aenter__(self) -> Call:
        return self._begin(await self._acquire())

    async def __aexit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        await self._call.ended(error)
        self._check_outcome()
