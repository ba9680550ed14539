"""What the middlewares of all frameworks do with a request and its decision. No socket."""

import asyncio
import contextlib
import dataclasses
import functools
import inspect
import logging
import os
import time
import typing
from annotationlib import Format

from ._arrivals import ARRIVAL, UNMATCHED, Arrival, Wait, route_word, visitor_of
from ._base import BaseClient, Decision, Decisions, RequestError, forbids_key
from ._calls import Call, is_local
from ._costs import is_cost
from ._exemptions import is_preflight, skips
from ._freeing import Freeing
from ._gated_requests import CURRENT, Standing
from ._keys import is_pending, key_bytes, key_text, wait_for
from ._limit_headers import LimitHeaders, retry_after
from ._limits import Limits
from ._outcomes import BUSY, POOL_BUSY
from ._refusal_pages import RefusalPages
from ._requests import REFUNDABLE
from ._route_limits import Reserving, admissions_of, call_off
from ._sqlalchemy import guard
from ._threads import ThreadShortage

SAID_AGAIN_AFTER = 60.0  # seconds
KEYS_MAX = 200 * 1024  # bytes of all keys, so that they fit into one command
PRIORITY_MAX = 128
ASKS_MAX = 4  # for a request whose key keeps getting slots back
NAME_SHOWN = 64  # characters of a limit's name in a node's NOPERM
PAUSE = 0.001  # seconds
SHIPPED = (BaseClient.acquire, BaseClient.acquire_all)  # before an application can patch them


@dataclasses.dataclass(frozen=True)
class Limit:
    """One limit of a middleware. `key` is given the request and says who is limited, for a limit with `per: key`. `cost` and
    `priority` are values, or such functions; these three may be async. `used` is given the request when its response has
    ended, and tells the real cost, or None; `cost` is then reserved. `reserve` does that too, for a handler that calls set_used().
    A 3xx or 4xx without a real cost is free. `skip`: what
    this limit does not count, as in the middleware's own `skip`. `suffix`, such as "-tokens", gives it X-RateLimit headers of its own.
    `headers=False` leaves it out of the RateLimit and X-RateLimit headers."""
    name: str
    key: typing.Any = None
    cost: typing.Any = 1
    priority: typing.Any = None
    used: typing.Any = None
    skip: typing.Any = ()
    reserve: bool = False
    suffix: typing.Optional[str] = None
    headers: bool = True


class Verdict(typing.NamedTuple):
    """What becomes of a request."""
    headers: dict  # for its response
    calls: typing.Sequence = ()  # to end with it
    status: typing.Optional[int] = None  # None: it may pass
    body: bytes = b""
    content_type: str = "text/plain; charset=utf-8"
    page: typing.Any = None  # the application's own response to a refusal, in place of `body`
    error: typing.Optional[Exception] = None  # of `refusal`: a route's limit raises it, and the application's handlers make the page

    def own_response(self) -> typing.Any:
        """`page`, if there is one, with the status and the headers."""
        if self.page is not None:
            self.page.status_code = self.status
            for name, value in self.headers.items():
                self.page.headers[name] = value
        return self.page


class HttpLimit(RefusalPages):
    """`limit` and `key` name one limit, and `limits` is a list of Limit. `skip`: paths such as "/health" or "/static/*", methods,
    and functions of the request. `headers`: whether responses get RateLimit and RateLimit-Policy. `x_ratelimit`: whether
    they get X-RateLimit-Limit, -Remaining and -Reset; "unix" makes the last a Unix time. `refusal` is given the request and the Decisions, and returns the body of a
    refusal: text, bytes, or what JSON can hold. Or it returns or raises whatever a view may. That gets the limit's headers, and
    the refusal's status in place of 200. If it fails, the default refusal is sent. `serverless`: the process
    may be frozen once it has answered, so a response ends only after its settlement. It is always on in AWS Lambda.
    `route` is given the request, and names its kind for a ceiling, in place of the router's pattern. `pools`: SQLAlchemy
    engines or Django's database aliases, each of which gets a gate. `customer` is given the request, and says whose turn it takes
    at a gate; by default its visitor's. A RouteLimit takes neither of these two."""

    _is_beside_route = False
    _follows_login = False  # a request has come to a gate before it came here

    def __init__(self, client, limit=None, key=None, *, limits=None, skip=(), headers=True, refusal=None, serverless=False, route=None,
                 pools=(), customer=None, x_ratelimit=False):
        if (limit is None) == (not limits) or (limits and key):
            raise TypeError("brigade: expected either limit and key, or limits")
        if self._is_beside_route and (pools or customer):
            raise TypeError("brigade: pools and customer belong to the middleware RateLimit")
        if not (customer is None or callable(customer)):
            raise TypeError(f"brigade: expected customer to be a function of the request: {customer!r}")
        self.client, self.limit, self.key = client, limit, key
        self.limits = list(limits or [Limit(limit, key)])
        self._skip = _rules(skip)
        self._headers, self._refusal = LimitHeaders(self.limits, standard=headers, x_ratelimit=x_ratelimit), refusal
        self._serverless = serverless or bool(os.environ.get("AWS_LAMBDA_FUNCTION_NAME"))
        self._said = float("-inf")
        self._freeing = Freeing()
        self._warned = set()  # limits that were asked without a key
        self._route = route
        self._adaptive = set()  # limits that may have a ceiling
        self._customer = customer
        for number, pool in enumerate(pools if isinstance(pools, (list, tuple)) else [pools], 1):
            self._guard_pool([one.name for one in self.limits], pool, f"pool{number}" if number > 1 else "pool")

    def _guard_pool(self, limits, pool, name):
        guard(self.client, limits, pool, name)

    def key_of(self, request):
        """Visitors without a key share one: without any the limit could not count them."""
        return self.key(request) or "-" if self.key else None

    def undecided(self, error: RequestError):
        """A limit that somebody deleted must not take the whole site down. A forbidden key or an unknown priority must not get
        a visitor in."""
        self._complain(error)
        if forbids_key(error) or str(error).startswith("the PRIORITY is none"):
            return Decision(decided=True, admitted=False, retry_after_ms=-2)
        return self.client.undecided()

    def _wait_of(self, request):
        """Each framework has its own, as for _route_of() and _addresses_of()."""
        return Wait()

    def _route_of(self, request):
        return UNMATCHED

    def _addresses_of(self, request):
        return ""

    def _rejected(self, error):
        decision = self.undecided(error)
        is_plain = decision.admitted or decision == Decision(decided=False, admitted=False)
        return _Rejected(getattr(decision, "decided", True), bool(decision.admitted), error=str(error)) if is_plain else _as_decisions(decision)

    def _judge(self, request, *paths):
        """For a Client."""
        return self._follow(self._steps(request, *paths))

    def _judge_async(self, request, *paths):
        return self._follow_async(self._steps(request, *paths))

    def _follow(self, steps):
        value = None
        while True:
            try:
                value = steps.send(value)
            except StopIteration as end:
                return end.value
            if isinstance(value, _Acquire):
                ARRIVAL.set(value.arrival)
                try:
                    value = value.call()
                except RequestError as error:
                    value = self._rejected(error)
                finally:
                    ARRIVAL.set(None)
            elif value is _Pause:
                time.sleep(PAUSE)
            elif value is _Flush:
                self.client._flush()
            elif is_pending(value):
                value = wait_for(value)

    async def _follow_async(self, steps):
        value = None
        while True:
            try:
                value = steps.send(value)
            except StopIteration as end:
                return end.value
            if isinstance(value, _Acquire):
                ARRIVAL.set(value.arrival)
                try:
                    value = value.call()
                    value = await value if is_pending(value) else value
                except RequestError as error:
                    value = self._rejected(error)
                finally:
                    ARRIVAL.set(None)
            elif value is _Pause:
                await asyncio.sleep(PAUSE)
            elif value is _Flush:
                await self.client._flush_async()
            elif is_pending(value):
                value = await value

    def _steps(self, request, *paths):
        """Yields what may have to be awaited, and is sent its result. Returns a Verdict."""
        is_excused = self._serverless or time.monotonic() < ThreadShortage.excused_until  # being frozen is no queue
        wait = self._wait_of(request) if self._adaptive and not is_excused else Wait()
        if self._skip and (yield from _is_skipped(self._skip, request, paths)):
            yield from self._tell_gates(request, ())
            return Verdict({})
        counting, wanted = [], []
        for limit in self.limits:
            if limit.skip and (yield from _is_skipped(_rules(limit.skip), request, paths)):
                continue
            counting.append(limit)
            key = (yield self.key_of(request)) if self.limit is not None else limit.key and (yield limit.key(request))
            key = None if key is None and not limit.key else key_bytes(key or "-") or b"-"
            cost = (yield limit.cost(request)) if callable(limit.cost) else limit.cost
            priority = (yield limit.priority(request)) if callable(limit.priority) else limit.priority
            wanted.append({"limit": limit.name, "key": key, "cost": _checked(cost), "priority": priority, "reserve": self._reserve_of(limit, cost)})
        yield from self._tell_gates(request, [one["priority"] for one in wanted])
        if not wanted:
            return Verdict({})
        fits = sum(len(one["key"] or "") for one in wanted) <= KEYS_MAX and all(len(str(one["priority"])) <= PRIORITY_MAX for one in wanted)
        arrival = None
        if self._adaptive and any(limit.name in self._adaptive for limit in counting):
            route = (self._route and (yield self._route(request))) or self._route_of(request)
            arrival = Arrival(self._adaptive, route_word(route, self._addresses_of(request)), wait)
        begun = time.monotonic()
        decisions = (yield from self._decide_usable(wanted, arrival)) if fits else Decisions(decided=True, admitted=False, retry_after_ms=-2)
        if self._serverless and issubclass(type(self.client), BaseClient) and (decisions.decided or not decisions.admitted):
            yield _Flush  # a request that is let in undecided does so when it ends
        for one in wanted:
            if one["key"] == b"-" and one["limit"] not in self._warned and decisions.decided:
                self._warn_of_missing_key(one["limit"])
        is_busy = not decisions.admitted and decisions.reason == BUSY  # this server is full, not the visitor's quota
        if is_busy:
            self._adaptive.add(decisions.refused_by)
        headers = {} if is_busy else self._headers.of(decisions)
        if decisions.admitted:
            calls = [self._call_of(limit, asked, one, request, arrival) for limit, asked, one in zip(counting, wanted, decisions.results)
                     if one.reservation is not None or one.wants_report or getattr(one, "call", None) or getattr(one, "refundable", None)]
            # A node admits from its share at once, so the answer has waited for this process. Other decisions take time of their own.
            if calls and all(getattr(one, "source", None) == "local" for one in decisions.results):
                for call in calls:
                    call._begun = begun
            return Verdict(headers, calls)
        if self._is_beside_route:  # first, since `refusal` may raise or be cancelled
            call_off(admissions_of(request))
        return (yield from self._refused(request, decisions, headers, is_busy))

    def _known_limits(self):
        """A stub has none."""
        limits = getattr(self.client, "_limits", None)
        return limits if isinstance(limits, Limits) else None

    def _reserve_of(self, limit, cost):
        """A fixed cost of 0 has nothing to refund, and a node would refuse its reservation at an empty bucket."""
        limits = self._known_limits()
        is_refundable = Reserving.applies_to(limits.follow(limit.name), limits.has_slow_keys(limit.name)) if limits else Reserving.is_on
        return limit.used is not None or bool(limit.reserve) or (is_refundable and cost != 0 and limit.name not in self._adaptive and REFUNDABLE)

    def _tell_gates(self, request, priorities):
        """`priorities` has an entry for each limit that counts the request."""
        if self._is_beside_route or not (gated := CURRENT.get()):
            return
        gated.ahead.discard(self)
        yield from self._note_standing(gated, request, priorities, self._customer)

    def _expect(self, gated, request, *paths):
        """Steps for where the request enters the application, since a login may come to a gate before the limiter has seen it.
        The application's functions are written to run after the login, so they are tried only once there has been one, and may fail."""
        def tried(function):
            return functools.partial(_or_none, function) if self._follows_login else lambda _: None

        def is_skipped(skip):
            return _is_skipped([tried(rule) if callable(rule) else rule for rule in _rules(skip)], request, paths)

        gated.ahead.add(self)
        gated.note(self, self._standing(request, None, ()))  # for the functions' own checkouts
        priorities = []
        for limit in () if (yield from is_skipped(self._skip)) else self.limits:
            if not (limit.skip and (yield from is_skipped(limit.skip))):
                priorities.append((yield tried(limit.priority)(request)) if callable(limit.priority) else limit.priority)
        with contextlib.suppress(TypeError):  # it is no key
            yield from self._note_standing(gated, request, priorities, self._customer and tried(self._customer))

    def _note_standing(self, gated, request, priorities, customer_of):
        """The class is noted first, because `customer` may make a checkout."""
        gated.note(self, self._standing(request, None, priorities) if priorities else None)
        if priorities and customer_of:
            gated.note(self, self._standing(request, (yield customer_of(request)), priorities))

    def _standing(self, request, customer, priorities):
        priority = next((key_text(one) for one in priorities if one), None)
        return Standing(visitor_of(self._addresses_of(request)), key_bytes(customer) if customer else None, priority)

    def _refused_at_gate(self, request, limit):
        return self._refused(request, Decisions(True, False, 1000, limit, POOL_BUSY), {}, is_busy=True)

    def _refused(self, request, decisions, headers, is_busy):
        if decisions.retry_after_ms >= 0:
            headers["Retry-After"] = retry_after(decisions)
        named = {"Brigade-Limit": decisions.refused_by, "Brigade-Reason": decisions.reason}
        headers.update((name, str(value)) for name, value in named.items() if value)
        if is_preflight(request) and not is_busy:  # a CORS layer that only adds headers can still approve it
            return Verdict(headers, (), 204)
        status, body = (429, "too many requests\n") if decisions.decided or isinstance(decisions.reason, str) else (503, "no decision\n")
        if is_busy:
            status, body = 503, "server busy\n"
        default = Verdict(headers, (), status, body.encode())
        return (yield from self._with_own_page(request, decisions, default)) if self._refusal else default

    def _decide_usable(self, wanted, arrival):
        """A limit that the nodes reject is undecided, and the others are asked without it. The client answers for the rejected
        one first, because the others could not take back their charge if it refused."""
        decisions = yield from self._decide_patiently(wanted, arrival)
        if not (isinstance(decisions, _Rejected) and issubclass(type(self.client), BaseClient)):
            return decisions
        at = next((i for i, one in enumerate(wanted) if _names(decisions.error, str(one["limit"]))), None)
        if at is None or len(wanted) == 1:
            return self.client._answer_rejected(wanted, decisions.admitted)
        own = self.client._answer_rejected([wanted[at]], decisions.admitted)
        if not own.admitted:
            return own
        others = yield from self._decide_usable(wanted[:at] + wanted[at + 1:], arrival)
        if not others.admitted:
            self.client._end_undecided(own.results[0].call, 0, "ignore")
        return dataclasses.replace(others, results=(*others.results[:at], *own.results, *others.results[at:])) if others.results else others

    def _decide_patiently(self, wanted, arrival):
        """Asks again after a refusal that a settlement for that key may lift, if one was under way."""
        begun = time.monotonic()
        for _ in range(ASKS_MAX):
            asked = time.monotonic()
            decisions = yield from self._decide(wanted, arrival)
            if decisions.admitted or decisions.reason not in ("no_slot", "empty") or not issubclass(type(self.client), BaseClient):  # nor a mock
                break
            refused = next((one for one in wanted if one["limit"] == decisions.refused_by), None)
            if refused is None or (decisions.reason == "empty" and not refused["reserve"]):
                break
            bucket, ends = self._freeing.of(decisions.refused_by, refused["key"] or b""), begun + self.client._timeout
            if bucket.has_queued_refund:  # the courier may pause for longer than a request can wait
                bucket.has_queued_refund = False
                bucket.under_way.add(flush := object())
                try:
                    yield _Flush
                finally:
                    bucket.note_freed(flush)
            while bucket.under_way and bucket.freed_at < asked and time.monotonic() < ends:
                yield _Pause
            if bucket.freed_at < asked or time.monotonic() >= ends:
                break
        return decisions

    def _decide(self, wanted, arrival):
        """With `limit` and `key`, an application's own acquire() decides, unless it has its own acquire_all() too."""
        asks_one = self.limit is not None and (_has_own(self.client, "acquire") or not hasattr(self.client, "acquire_all"))
        if not asks_one or _has_own(self.client, "acquire_all"):
            answer = yield _Acquire(lambda: self.client.acquire_all(wanted), arrival)
            # A mock has every method, but only those that its test has set up give an answer.
            if not asks_one or isinstance(getattr(answer, "admitted", None), bool):
                return _as_decisions(answer) if isinstance(answer, Decision) else answer
        options = {"reserve": wanted[0]["reserve"]} if wanted[0]["reserve"] and _takes_reserve(self.client.acquire) else {}
        answer = yield _Acquire(lambda: self.client.acquire(self.limit, wanted[0]["key"], **options), arrival)
        return answer if isinstance(answer, Decisions) else _as_decisions(answer, self.limit)

    def _call_of(self, limit, asked, decision, request, arrival):
        key = asked["key"]
        bucket = functools.partial(self._freeing.of, limit.name, key) if key and (decision.reservation or getattr(decision, "refundable", None)) else None
        call = Call(self.client, limit.name, decision, outgoing=False, bucket=bucket)
        call._used = limit.used and functools.partial(self._used, limit, request)  # Call() would inspect it for each request
        call._is_serverless = self._serverless
        call._is_measured = asked["reserve"] is True
        call._is_refundable = bool(asked["reserve"] or decision.reservation)
        if issubclass(type(self.client), BaseClient):
            call._keep(key, asked["priority"])
        if getattr(decision, "wants_report", False) is True:  # a mock has every attribute
            self._adaptive.add(limit.name)
        if arrival and getattr(decision, "wants_first_byte", False):
            call._route = arrival.route
        return call

    def _used(self, limit, request, status):
        """Raises nothing: the slot must be freed, also if a handler that failed has left no cost."""
        try:
            used = limit.used(request)
            return None if used is None else _checked(used)
        except Exception as error:
            if status is None or status < 300:  # otherwise the handler may have failed, or may not have run
                self._complain(f"`used` failed, so the last report or else the reserved cost counts: {error!r}")
            return None

    def _warn_of_missing_key(self, name):
        traits = (limits := self._known_limits()) and limits.traits(name)
        self._warned.add(name)
        logging.getLogger("brigade").warning("limit %s: requests without a key share one %s, and are all refused once it is used up: "
                                             "authenticate before the limiter, or skip them", name, "quota" if traits and traits.refills_slowly else "bucket")

    def _complain(self, what):
        if time.monotonic() - self._said > SAID_AGAIN_AFTER:
            self._said = time.monotonic()
            logging.getLogger("brigade").error("limit %s: %s", ", ".join(str(limit.name) for limit in self.limits), what)


class _Acquire(typing.NamedTuple):
    """A call of the client, which may raise RequestError."""
    call: typing.Callable
    arrival: typing.Optional[Arrival]


class _Pause:
    """Stands for a sleep of PAUSE."""


class _Flush:
    """Stands for the delivery of the client's backlog."""


@dataclasses.dataclass(frozen=True)
class _Rejected(Decisions):
    """The middleware's answer to a RequestError, before any local rate."""
    error: str = ""


def _names(error, limit):
    """Whether a node's error is about this one of several limits."""
    shown = limit if len(limit) <= NAME_SHOWN else limit[:NAME_SHOWN] + "..."
    return error.endswith(f" (limit {limit})") or f" may not use the limit '{shown}'" in error


def _rules(skip):
    return [skip] if isinstance(skip, str) or callable(skip) else list(skip)


def _is_skipped(rules, request, paths):
    for rule in rules:
        if (yield rule(request)) if callable(rule) else any(skips(rule, getattr(request, "method", "GET"), path) for path in paths):
            return True
    return False


def _or_none(function, request):
    async def awaited(value):
        with contextlib.suppress(Exception):
            return await value

    with contextlib.suppress(Exception):
        value = function(request)
        return awaited(value) if is_pending(value) else value
    return None


def _has_own(client, name):
    method = getattr(client, name, None)
    return method is not None and getattr(method, "__func__", None) not in SHIPPED


def _takes_reserve(acquire):
    parameters = inspect.signature(acquire, annotation_format=Format.FORWARDREF).parameters
    return any(one.name == "reserve" or one.kind == one.VAR_KEYWORD for one in parameters.values())


def _as_decisions(one, limit=None):
    """`limit` has decided `one`. A stub's decision may lack the fields that its case does not need."""
    if one.admitted:
        return Decisions(getattr(one, "decided", True), True, results=(one,) if limit else ())
    if not (one.decided or is_local(one)):
        return Decisions(False, False)
    return Decisions(one.decided, False, one.retry_after_ms, limit, getattr(one, "reason", None), (one,) if limit else ())


def _checked(cost):
    """A node would reject any other, and the visitor, who may have chosen it, would pass."""
    if not is_cost(cost):
        raise ValueError(f"brigade: expected a cost from 0 to 1e12: {cost!r}")
    return cost
