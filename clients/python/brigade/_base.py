"""What Client and AsyncClient share: the commands, which node is asked next, what its answer means. No socket."""

import asyncio
import contextlib
import dataclasses
import functools
import logging
import math
import operator
import os
import random
import threading
import time
import typing

from ._arrivals import ARRIVAL
from ._backlog import Attempt, Backlog, has_ended
from ._costs import cost_word, whole_word
from ._courier import Courier
from ._endpoints import endpoints
from ._gate import Gate
from ._keys import key_bytes
from ._limits import Limits
from ._local_rates import LocalRates
from ._outage import PATIENT, Outage
from ._outcomes import OVERLOADED
from ._rejections import Rejections
from ._renewals import Watcher
from ._reports import COLLECTING, Reports
from ._requests import FAILED, LEFT_ALONE, REFUNDABLE, WATCHING, Ask, Charge, Part, RequestError, Silence
from ._resp import UNFINISHED, Failure
from ._routes import Routes
from ._waiting_call import DECIDING, Closed, WaitingCall, full_queue
from ._warnings import RareWarning

SETTLING = 2.0  # seconds for a settlement: it has to reach whoever decided
CHARGING = 2.0  # seconds for a cost that was used already
GRACE = 1.0  # seconds for which a server's own node may decide nothing before it counts as failed
_FAILED_UNTIL = operator.attrgetter("failed_until")


@dataclasses.dataclass(frozen=True)
class Decision:
    decided: bool  # False: no node decided, and `admitted` is what the client was told to say then
    admitted: bool
    remaining: int = 0  # whole tokens that are left
    retry_after_ms: int = -1  # -1: admitted or not decided, -2: no wait helps
    reset_after_ms: int = -1  # until the bucket is full again; only throttle() knows it
    source: str = "none"  # local, borrowed, home, strict or shadow; client: no node decided, and a local rate has
    reservation: typing.Optional[str] = None
    node: typing.Optional[str] = None  # HOST:PORT of the node that decided
    wants_report: bool = dataclasses.field(default=False, repr=False)  # the limit's rate follows the outcomes of requests
    # With the option `reasons`: why it was refused, such as "empty", "blocked", "banned" or "too_costly"
    reason: typing.Optional[str] = dataclasses.field(default=None, repr=False)
    reserved: object = dataclasses.field(default=None, repr=False, compare=False)  # the cost of the reservation
    repeated: bool = dataclasses.field(default=False, repr=False)  # the limit had counted its id before
    call: typing.Optional[str] = dataclasses.field(default=None, repr=False, compare=False)  # names an undecided call for settle()
    wants_first_byte: bool = dataclasses.field(default=False, repr=False)  # only a middleware gets this, and reports it
    refundable: object = dataclasses.field(default=None, repr=False, compare=False)  # by this, a middleware takes back a strict quota's cost
    _has_ended = False  # this client has settled the reservation, or has counted its loss


@dataclasses.dataclass(frozen=True)
class Decisions:
    """The answer of several limits together."""
    decided: bool
    admitted: bool
    retry_after_ms: int = -1  # the longest wait
    refused_by: typing.Optional[str] = None  # the limit with that wait
    reason: typing.Optional[str] = None
    results: tuple = ()  # a Decision for each request; none if no node decided and the client refuses
    headers: dict = dataclasses.field(default_factory=dict)  # RateLimit-Policy and RateLimit, as the node writes them


@dataclasses.dataclass(frozen=True)
class Settlement:
    settled: bool  # False: nothing was reserved, it was settled before, or it is left to the backlog
    refunded: int = 0
    overdraft: int = 0


class Counts(typing.NamedTuple):
    undecided: int  # decisions that no node took
    failovers: int  # requests that one node did not answer, or could not decide
    unsettled: int  # settlements, and reports of undecided calls, that took no effect


class Node:
    def __init__(self, endpoint, is_fallback=False):
        self.address, self.host, self.port = endpoint.address, endpoint.host, endpoint.port
        self.token, self.tls = endpoint.token, endpoint.tls
        self.is_fallback = is_fallback  # its connections say CLIENT REMOTE
        self.remote = self if is_fallback else Node(endpoint, is_fallback=True)  # for the outcomes of another node's requests
        self.failed_until = 0.0  # 0: it answered last time
        self.is_own = False  # it is the only node before the fallback, and a middleware asks its ceiling
        self.late_since = 0.0  # its first failure since it last answered; 0: none
        self.trouble = ""  # why it last gave no decision
        self.id, self.id_expires = "", 0.0  # kept by Routes
        self.opening_took = 0.0  # AsyncClient: seconds, for its latest connection
        self.outage = Outage(self)
        self.connections = []  # Client: those that wait for a request

    def note_failure(self, is_gone: bool) -> None:
        """A server's own node keeps its place while it may only be late, because the fallback applies no ceiling."""
        now = time.monotonic()
        since = self.late_since = self.late_since or now
        if is_gone or not self.is_own or now - since >= GRACE:
            self.failed_until = now + LEFT_ALONE

    def close(self):
        connections, self.connections = self.connections, []
        for connection in connections:
            connection.close()
        if not self.is_fallback:
            self.remote.close()


@dataclasses.dataclass(slots=True)
class Request:
    words: list
    timeout: float  # seconds, for all nodes that are asked
    limit: object = None  # of a decision
    key: bytes = b""
    wait: float = 0.0  # seconds more, for tokens that are still to come
    once: bool = False  # each copy that arrives has its effect
    parts: tuple = ()  # of an acquire
    holds: bool = False  # its answer is likely to call for a settlement
    hurried: bool = False  # it may have too little time to judge a node by
    undecided: object = None  # "admit" or "refuse", in place of the client's option
    waiter: object = None  # the WaitingCall that sends it
    answered: object = None  # the Attempt that a node has decided
    may_have_arrived: bool = False  # a copy whose result is unknown


class _Undecided(typing.NamedTuple):
    """What acquire() and acquire_all() return if no node decides."""
    alone: Decision
    together: Decisions


class BaseClient:
    """`nodes`: the addresses that the nodes have for --redis (HOST:PORT, redis:// or rediss://), as a list or with commas; the order is each client's own,
    so that they spread. `timeout_ms`: for a decision, however many nodes are asked for it. `undecided`: "admit" or
    "refuse" when no node decides.
    `token`: sent as AUTH. `tls`: an ssl.SSLContext that trusts the nodes' certificates; None:
    in the clear. `route_keys`: whether a key is sent to the one of `nodes` that owns it. `reasons`: whether peek()
    asks why a request would be refused. `overload_statuses`: the HTTP statuses that
    tell an adaptive limit of overload. `fallback`: more addresses, which are asked in this order once all of `nodes` have failed.
    `fallback_tls`: in place of `tls`, for those addresses alone.
    `local_rates`: such as {"api": "100/m"}, what this process admits for each key of a limit while no node decides. Or
    {"*": "50%"}: that part of what the nodes allow, for every limit."""

    _refused_as = "refused"  # in the log; an adapter that raises instead has other words

    def __init__(self, nodes, *, timeout_ms=80, undecided="admit", token=None, tls=None, route_keys=True, reasons=False,
                 overload_statuses=OVERLOADED, fallback=None, local_rates=None, fallback_tls=None):
        _check_undecided(undecided)
        preferred = [Node(one) for one in endpoints(nodes, "node", token, tls)]
        random.shuffle(preferred)
        self._nodes = preferred + [Node(one, is_fallback=True) for one in endpoints(fallback or (), "fallback", token, fallback_tls or tls)]
        self._routes = Routes(preferred) if route_keys and len(preferred) > 1 else None
        self._limits = Limits()
        self._local_rates = LocalRates(local_rates or {}, self._limits)
        self._watcher = Watcher()
        self._reports = Reports()
        self._timeout = timeout_ms / 1000
        self._admit_undecided = undecided != "refuse"
        self.overload_statuses = frozenset(overload_statuses)
        self._reason = ["REASON"] if reasons else []
        self._counts = dict.fromkeys(Counts._fields, 0)
        self._counting = threading.Lock()
        self._courier = self._new_courier()
        self._warning, self._shortage_warning = RareWarning(), RareWarning()
        self._told_of_cost = False

    def acquire(self, limit, key=None, *, cost=1, wait_ms=0, priority=None, reserve=False, id=None, charge=False, undecided=None):
        """Takes `cost` tokens of the limit. `reserve`: the unused part can be given back with settle(). `charge`: they were
        used already, and are taken below zero, too. `undecided`: the client's option, for this call."""
        return self._run(self._acquire(limit, key, cost, wait_ms, priority, reserve, id, charge, undecided))

    def acquire_all(self, requests, *, wait_ms=0, undecided=None):
        """Either all limits admit their request, or none is charged. Each request is a dict with `limit`, and perhaps `key`,
        `cost`, `priority`, `reserve` and `id`. Returns Decisions."""
        return self._run(self._acquire_all([self._part(**request) for request in requests], wait_ms, undecided))

    def peek(self, limit, key=None, *, cost=1, priority=None):
        """What acquire() would say; takes nothing. Of a spread limit: whether the asked node has enough without loans."""
        return self._run(self._peek(limit, key, cost, priority))

    def throttle(self, key, max_burst, count, period, quantity=1):
        """A bucket of max_burst + 1 tokens for the key, `count` more in `period` seconds; nothing has to be declared."""
        numbers = [whole_word(number) for number in (max_burst, count, period, quantity)]
        key = key_bytes(key)
        limit = f"cl.throttle/{numbers[0]}/{numbers[1]}/{numbers[2]}"
        request = Request(["CL.THROTTLE", key, *numbers], self._timeout, limit, key, once=quantity != 0)
        return self._run(self._decide(request, _throttled))

    def settle(self, decision, cost=None, *, outcome=None):
        """Frees the decision's slot, and makes the limit count `cost` in place of the estimate; None: the estimate. `outcome`: "ok",
        "overload" or "ignore". Does nothing when the decision reserved nothing. The cost of an undecided call is reported in the
        background, and a settlement that no node takes is repeated there."""
        return self._run(self._settle(decision, cost, outcome))

    def renew(self, decision, cost=None):
        """Keeps the decision's reservation or slot, and returns the milliseconds for which it now lasts. `cost`: the call's total so far.
        0: nothing is reserved, or no node confirmed it. A RequestError with the code GONE says that it has ended."""
        return self._run(self._renew(decision, cost))

    def pause(self, limit, for_ms, key=None):
        """Makes the limit, or its key, admit nothing for so long, for all clients. The limit needs `max_pause`. Returns the
        milliseconds for which it is now paused. 0: no node confirmed it."""
        return self._run(self._pause(limit, max(1, math.ceil(for_ms)), _optional_key(key)))

    def reset(self, limit, key):
        """Fills the key's bucket, and lifts its ban or pause. The limit needs `client_reset`. Returns False if no node confirmed
        it, or an operator has blocked the key."""
        return self._run(self._reset(limit, _optional_key(key)))

    def call(self, limit, key=None, *, cost=1, wait_ms=0, priority=None, reserve=False, undecided=None):
        """A scope around an outgoing call, for `with` (Client) or `async with` (AsyncClient). Entering it acquires, and raises
        Refused unless admitted. It renews the call's slot or reservation, and leaving it tells the limit how the call ended.
        `reserve`: the call's `cost` replaces the estimate in a limit without slots, too."""
        self._limits.follow(limit)
        options = {"cost": cost, "wait_ms": wait_ms, "priority": priority}
        if reserve:  # an application's own acquire() may not take it
            options["reserve"] = reserve
        if undecided is not None:
            options["undecided"] = undecided
        return self._scope(self, limit, (key, priority), lambda: self.acquire(limit, key, **options))

    def gate(self, limit, size, *, name="gate"):
        """A gate with `size` places in this process, for `with` and `async with`. It orders the requests that wait for a place, and
        raises PoolBusy for those that wait too long. The limit gives it its classes, `shadow` and `adapt.latency`."""
        return Gate(self, [limit], size, name)

    def undecided(self):
        """The answer when no node decides."""
        self._count("undecided")
        return Decision(decided=False, admitted=self._admit_undecided)

    @property
    def counts(self):
        return Counts(**self._counts)

    def _new_courier(self):
        return Courier(self._nodes, Backlog(self._limits), functools.partial(self._count, "unsettled"))

    def _own_courier(self):
        if self._courier.process != os.getpid():  # the parent goes on with its backlog
            self._courier = self._new_courier()
        return self._courier

    def _own_watcher(self):
        if self._watcher.process != os.getpid():  # the parent goes on to renew its calls
            self._watcher = Watcher()
        return self._watcher

    def _backlog(self):
        return self._own_courier().backlog()

    def _flush(self):
        """Blocks for the timeout at most."""
        self._own_courier().flush(self._timeout)

    async def _flush_async(self):
        if not self._own_courier().is_idle():
            await asyncio.to_thread(self._flush)

    def _begin_call(self, decision):
        with self._backlog() as backlog:
            backlog.hold(decision.call, time.monotonic())

    def _confirm_call(self, decision):
        with self._backlog() as backlog:
            backlog.confirm(decision.call, time.monotonic())

    def _end_undecided(self, name, cost, outcome):
        with self._backlog() as backlog:
            taken = backlog.end(name, cost, outcome, time.monotonic())
        if taken and cost is not None and cost is not FAILED:
            self._local_rates.settle(taken, cost, time.monotonic())

    def _note_ended(self, decision, why):
        vars(decision)["_has_ended"] = True
        with self._backlog() as backlog:
            backlog.dropped.append(why)

    def _end_call(self, limit, decision, outcome, seconds, cost, since=None):
        """Returns the task of an AsyncClient that settles the slot, if there is one."""
        if cost is FAILED and ((traits := self._limits.traits(limit)) or decision.decided):
            cost = 0 if traits and traits.is_quota else None
        if refundable := getattr(decision, "refundable", None):
            if cost == 0:
                with self._backlog() as backlog:
                    backlog.take_back(*refundable, time.monotonic())
            return None
        if decision.reservation is not None or decision.call:
            ends = None if since is None else since + min(self._timeout, SETTLING)
            return self._start(self._release(decision, cost, outcome, ends))
        if cost is not None and decision.decided and not self._told_of_cost:
            self._told_of_cost = True
            logging.getLogger("brigade").warning("limit %s: call.cost has no effect: pass reserve=True to call()", limit)
        if decision.wants_report and not getattr(decision, "wants_first_byte", False):
            self._add_outcome((limit, decision.node), outcome, seconds)
        return None

    def _add_outcome(self, target, outcome, seconds, route=None):
        if self._reports.add(target, outcome, seconds, route):
            self._run_later(COLLECTING, self._report(target))

    # Generators: they yield an Ask and are sent the node's answer, or a Silence; or a Sleep; or None, to let other tasks run;
    # or a turn in the lobby. _run() does what they ask.

    def _acquire(self, limit, key, cost, wait_ms=0, priority=None, reserve=False, id=None, charge=False, undecided=None):
        part = self._part(limit, key, cost, priority, reserve, id)
        if charge:
            part = part._replace(charge=True)
        reserve = part.reserve
        words = ["BRIGADE.ACQUIRE", limit, *_options(part.key, cost, priority, part.id)]
        words += ["RESERVE"] * reserve + ["CHARGE"] * charge
        timeout = max(CHARGING, self._timeout) if charge else self._timeout
        once = not part.id  # a strict limit charges an id once, however often it comes
        holds = reserve or (once and not charge and self._limits.may_have_slots(limit))
        request = Request(words, timeout, limit, part.key, wait_ms / 1000, once, (part,), holds, undecided=undecided)
        return self._decide(request, _acquired, shows_slot=not (reserve or charge))

    def _acquire_all(self, parts, wait_ms, undecided):
        if not parts:
            raise ValueError("requests: expected at least one")
        words = ["BRIGADE.ACQUIREALL"]
        for part in parts:
            words += [part.limit, *_options(part.key, part.cost, part.priority, part.id), *["RESERVE"] * part.reserve, "AND"]
        words[-1] = "EACH"  # for WAIT, SLOT and CALL
        once = not all(part.id for part in parts)
        holds = any(part.reserve or (once and self._limits.may_have_slots(part.limit)) for part in parts)
        first = next((part for part in parts if part.key), parts[0])  # its owner is asked
        request = Request(words, self._timeout, first.limit, first.key, wait_ms / 1000, once, tuple(parts), holds, undecided=undecided)
        address, answer = yield from self._answer(request)
        if isinstance(answer, _Undecided):
            return answer.together
        admitted, retry_after_ms, refused_by, reason, each, policy, state = answer[:7]
        results = tuple(_acquired(one, address, part.cost) for one, part in zip(each, parts))
        for part, one in zip(parts, results if admitted else ()):
            self._learn(part.limit, one, not part.reserve)
        if admitted and any(part.refundable for part in parts):
            results = tuple(self._kept(request, answer, index, one) for index, one in enumerate(results))
        headers = {"RateLimit-Policy": policy, "RateLimit": state} if policy else {}
        if policy:
            self._limits.note_policy(policy)
        return Decisions(True, admitted == 1, retry_after_ms, refused_by, reason, results, headers)

    def _peek(self, limit, key, cost, priority):
        key = _optional_key(key)
        words = ["BRIGADE.PEEK", limit, *_options(key, cost, priority), *self._reason]
        return self._decide(Request(words, self._timeout, limit, key), _acquired)

    def _renew(self, decision, cost=None):
        if decision.call:
            with self._backlog() as backlog:
                backlog.prolong(decision.call, cost, time.monotonic())
        if decision.reservation is None:
            return 0
        giver = next((node for node in self._nodes if node.address == decision.node), None)
        request = Request(["BRIGADE.RENEW", decision.reservation, *([] if cost is None else [cost_word(cost)])], SETTLING)
        _, hold_ms = yield from self._ask(self._awake(self._in_order(time.monotonic(), giver)), request)
        return hold_ms or 0

    def _pause(self, limit, for_ms, key):
        return self._change(["BRIGADE.PAUSE", limit, for_ms], key)

    def _reset(self, limit, key):
        self._local_rates.reset(limit, key)
        return (yield from self._change(["BRIGADE.RESET", limit], key)) == 1

    def _change(self, words, key):
        """The number that a node answers, or 0."""
        request = Request(words + (["KEY", key] if key else []), max(SETTLING, self._timeout))
        _, answer = yield from self._ask(self._awake(self._in_order(time.monotonic(), None)), request)
        return answer or 0

    def _decide(self, request, read, shows_slot=False):
        address, answer = yield from self._answer(request)
        if isinstance(answer, _Undecided):
            return answer.alone
        decision = read(answer, address, request.parts[0].cost if request.parts else None)
        self._learn(request.limit, decision, shows_slot)
        return self._kept(request, answer, 0, decision) if request.parts and decision.admitted else decision

    def _part(self, limit, key=None, cost=1, priority=None, reserve=False, id=None):
        refundable = reserve is REFUNDABLE
        reserve = not self._limits.is_strict_quota(limit) if refundable else reserve
        return Part(limit, _optional_key(key), 1 if cost is None else cost, priority, reserve, _optional_key(id), False, refundable)

    def _kept(self, request, answer, index, decision):
        """A strict quota's admission of a refundable part can be taken back without a reservation."""
        if request.parts[index].refundable and decision.source == "strict" and decision.reservation is None and request.answered:
            request.answered.answer = answer
            vars(decision)["refundable"] = request.answered, index
        return decision

    def _answer(self, request):
        """A node's address and its answer. Or else None, and the client's own refusal or an _Undecided."""
        if request.undecided is not None:
            _check_undecided(request.undecided)
        begun = time.monotonic()
        if request.wait > 0:
            since = begun, self._lines().closings
            if turn := self._enter_lobby():
                yield turn
        attempts, silences = [], []
        is_charge = bool(request.parts) and request.parts[0].charge
        waiter = WaitingCall(self, request, attempts, silences, since) if request.wait > 0 else None
        try:
            node, answer = yield from (waiter.run() if waiter else self._ask_owner(request, attempts, silences, request.timeout < PATIENT))
        except BaseException as error:
            self._give_up(attempts, is_charge and not isinstance(error, RequestError))
            if isinstance(error, Closed):
                return None, _Undecided(dataclasses.replace(self.undecided(), admitted=False), Decisions(False, False))
            raise
        if node:
            if attempts:
                self._give_up(attempts, False)
            if request.parts:
                self._learn_terms(request.parts, answer[4] if isinstance(answer[4], list) else [answer])
            return node.address, answer
        is_short = any(one.is_shortage for one in silences) and not any(one.sent for one in silences)
        if waiter and is_short and not (attempts or is_charge or waiter.local):
            return None, full_queue(request.words[0], request.parts)
        return None, self._without_nodes(request, attempts, time.monotonic() if waiter else begun, local=waiter and waiter.local)

    def _learn_terms(self, parts, answers):
        for part, answer in zip(parts, answers):
            if len(answer) > 10 and answer[10]:
                self._limits.note_traits(part.limit, answer[10])
            if len(answer) > 9 and answer[9]:
                self._local_rates.learn(part, answer[9])

    def _ask_owner(self, request, attempts, silences, skips_silent=False):
        """One round of the nodes."""
        now = time.monotonic()
        owner = request.waiter and request.waiter.line_node() or self._routes and self._routes.owner(request.limit, request.key, now)
        nodes = self._in_order(now, owner, probes=not request.waiter)
        if skips_silent and not (nodes := [node for node in nodes if not node.outage.skips(now, self._spawn)]):
            yield None  # a loop of such calls must not starve the probes
        node, answer = yield from self._ask(nodes, request, owner, attempts, silences)
        if node and self._routes:
            self._routes.decided(request.limit)
        return node, answer

    def _awake(self, nodes):
        """Leaves out those that stay silent, unless the client has a long timeout, and so wants all asked."""
        now = time.monotonic()
        return [node for node in nodes if self._timeout >= PATIENT or not node.outage.skips(now, self._spawn)]

    def _is_cut_off(self, seconds):
        """Whether each node stays silent, or has failed for so long."""
        now = time.monotonic()
        awake = [node for node in self._nodes if not node.outage.skips(now, self._spawn)]  # this keeps all probes going
        return all(0 < node.late_since <= now - seconds for node in awake)

    def _fetch_route(self, node, limit):
        yield Ask(node, ["PING"], WATCHING, WATCHING, limit)

    def _without_nodes(self, request, attempts, now, is_rejected=False, local=None):
        """Answers every call that no node decides. A middleware has counted and logged one that `is_rejected`. `local`: what the local
        rates have admitted at its turn."""
        decision = Decision(decided=False, admitted=False) if is_rejected else self.undecided()
        local = local or (self._local_rates.take(request.parts, time.monotonic()) if self._has_local_rate(request) else {})
        longest = max(local.values(), key=lambda one: one.wait, default=None)
        if local or request.undecided:
            decision = dataclasses.replace(decision, admitted=not longest.wait if local else request.undecided == "admit")
        fate = "held to their local rates" if local else "admitted" if decision.admitted else self._refused_as
        causes = "; ".join(f"{one.address}: {one.trouble}" for one in self._nodes if one.trouble) or "no answer in time"
        if not is_rejected:
            self._warning.say(f"no node decided, so calls are {fate}: {causes}")
        if local and longest.wait:
            self._give_up(attempts, False)
            refusal = dataclasses.replace(decision, **longest.fields())
            return _Undecided(refusal, Decisions(False, False, refusal.retry_after_ms, longest.limit, refusal.reason))
        if not (request.parts and self._serves(request)):
            self._give_up(attempts, False)
            return _Undecided(decision, Decisions(False, decision.admitted))
        if request.parts[0].charge:
            self._local_rates.charge(request.parts[0], time.monotonic())
        last = attempts or [Attempt.unsent(request.parts, now)]
        last[-1].taken = {index: one.taken for index, one in local.items()}
        calls = self._give_up(last, True)
        results = tuple(dataclasses.replace(decision, call=call, **(local[i].fields() if i in local else {})) for i, call in enumerate(calls))
        return _Undecided(results[0], Decisions(False, decision.admitted, results=results))

    def _has_local_rate(self, request):
        return any(map(self._local_rates.covers, request.parts)) and not request.parts[0].charge and self._admits(request)

    def _admits(self, request):
        """If no node decides, and no local rate refuses."""
        if request.undecided:
            return request.undecided == "admit"
        return self._admit_undecided or bool(request.parts) and all(map(self._local_rates.covers, request.parts))

    def _serves(self, request):
        return self._admits(request) or request.parts[0].charge

    def _answer_rejected(self, requests, admits):
        """For a middleware whose request acquire_all() has rejected. Local rates overrule only the client's own refusal."""
        choice = "admit" if admits else "refuse" if self._admit_undecided else None
        request = Request([], 0, parts=tuple(self._part(**one) for one in requests), undecided=choice)
        return self._without_nodes(request, [], time.monotonic(), is_rejected=True).together

    def _give_up(self, attempts, served):
        """If the call is served, the last attempt bears its cost, and the names of its calls are returned."""
        if not attempts:
            return []
        with self._backlog() as backlog:
            names = [backlog.give_up(one, time.monotonic(), served and one is attempts[-1]) for one in attempts]
        return names[-1] if served else []

    def _hear(self, node, attempt, answer):
        if isinstance(answer, list) and len(answer) > 4 and answer[0] == 1:
            for part, one in zip(attempt.parts, answer[4] if isinstance(answer[4], list) else [answer]):
                if one[6:7] == ["report"] and one[4] is None:  # a reservation's settlement has the outcome
                    self._add_outcome((part.limit, node.address), "ignore", 0)
                elif one[6:7] == ["first_byte"]:
                    self._add_outcome((part.limit, node.address), "ignore", time.monotonic() - attempt.sent, attempt.arrival.route)
        with self._backlog() as backlog:
            backlog.hear(attempt, answer, time.monotonic())

    def _release(self, decision, cost, outcome, ends=None):
        """Raises nothing: the request is over, and its own result or exception must not be lost."""
        try:
            yield from self._settle(decision, cost, outcome, ends)
        except RequestError as error:
            logging.getLogger("brigade").error("a slot was not settled: %s", error)
            self._count("unsettled")

    def _report(self, target):
        """To the node that has admitted the requests. What has not reached it goes to another, which must not take it as its own."""
        giver, *others = sorted(self._nodes, key=lambda node: (node.address != target[1], node.failed_until))
        nodes = [giver, *(node.remote for node in others[:1])]
        with contextlib.suppress(RequestError):  # the limit has changed, and the next decisions will say so
            for words in self._reports.commands(target):
                node, _ = yield from self._ask(nodes, Request(words, SETTLING, once=True))
                if node is None:
                    return

    def _ask_own(self, words):
        """The answer of the server's own node to a report, or None."""
        with contextlib.suppress(RequestError):  # the limit is not declared
            own = min(self._nodes, key=lambda node: (node.is_fallback, node.failed_until))
            return (yield from self._ask([own], Request(words, SETTLING, once=True)))[1]
        return None

    def _settle(self, decision, cost, outcome, ends=None):
        """`ends`: until then one node is asked, and the backlog does the rest."""
        if decision.call:
            self._end_undecided(decision.call, cost, outcome or "ok")
        if decision.reservation is None:
            return Settlement(settled=False)
        nodes = self._awake(sorted(self._nodes, key=lambda node: node.address != decision.node))
        cost = decision.reserved if cost is None else cost
        words = ["BRIGADE.SETTLE", decision.reservation] + ([] if cost is None else [cost_word(cost)])
        if outcome is not None or cost is None:
            words += ["OUTCOME", outcome or "ok"]
        request = Request(words, SETTLING) if ends is None else Request(words, ends - time.monotonic(), hurried=True)
        request.may_have_arrived, vars(decision)["_has_ended"] = getattr(decision, "_has_ended", False), True
        answer, repeats, is_repeat = None, True, True
        try:
            _, answer = yield from self._ask(nodes[:1] if request.hurried else nodes, request)
            repeats, is_repeat = answer is None, request.may_have_arrived
        except RequestError as error:
            repeats = False
            if not has_ended(error.code, str(error)):
                vars(decision)["_has_ended"] = request.may_have_arrived
                raise
            if not request.may_have_arrived:
                self._note_ended(decision, str(error))
        finally:
            if repeats:  # also if the caller was cancelled
                with self._backlog() as backlog:
                    backlog.settle(words, time.monotonic(), is_repeat=is_repeat)
        return Settlement(settled=False) if answer is None else Settlement(True, *answer)

    def _ask(self, nodes, request, owner=None, attempts=None, silences=None):
        """The first node that answers, and its answer. Each but the last may take half of the time that is left, beside
        what the request may wait for tokens. A request that must arrive only once keeps to the node that it was sent to,
        unless it waits.
        `attempts` gets those of an acquire that may have arrived, but were not decided, and `silences` each Silence."""
        left = request.wait + request.timeout
        nodes, rejections, waiter = list(nodes), Rejections(), request.waiter
        for i, node in enumerate(nodes):
            if left <= 0:
                break
            begun = time.monotonic()
            if waiter and waiter.has_rate and node.outage.skips(begun, self._spawn):
                continue
            # A request that is forwarded or retried may wait for an election: it must not hold up those sent to their owner.
            batch = None if i or request.wait or request.limit is None else (request.limit, node is owner)
            attempt = None
            if request.parts:
                names_slot = request.once and not request.parts[0].charge  # any limit may have got slots since the last call
                attempt = Attempt(request.parts, begun, names_slot=names_slot)
                if (arrival := ARRIVAL.get()) and any(part.limit in arrival.limits for part in request.parts):
                    attempt.arrival = arrival
                    node.is_own = not node.is_fallback and len(self._nodes) > 1 and self._nodes[1].is_fallback
                attempts.append(attempt)
            ask = self._try(node, request, left, i + 1 < len(nodes), batch, attempt)
            answer = (yield from waiter.exchange(ask)) if waiter else (yield ask)
            if not isinstance(answer, Silence):
                node.outage.note_reply()
            elif answer.is_timeout:
                for one in self._nodes if waiter and waiter.has_rate and waiter.goes_on() else ():  # all may be frozen
                    one.outage.doubt(self._spawn)
                node.outage.note_timeout(begun)
            if waiter:
                attempt.sent = max(begun, time.monotonic() - DECIDING)
            if attempt and isinstance(answer, Failure) and answer.code == "UNCERTAIN":
                attempt.answer = answer
            elif attempt and not (isinstance(answer, Silence) and answer.sent):
                attempts.pop()
            if not isinstance(answer, (Silence, Failure)):
                if overruled := rejections.overrule():
                    self._count("failovers", overruled)
                if request.words[0] not in ("BRIGADE.REPORT", "BRIGADE.GATE"):  # a node that takes a report may still be too slow to decide
                    node.failed_until, node.late_since, node.trouble = 0.0, 0.0, ""
                request.answered = attempt
                return node, answer
            silent = isinstance(answer, Silence)
            if (answer.sent or ask.was_resent) if silent else answer.code in UNFINISHED:
                request.may_have_arrived = True
            if silent and silences is not None:
                silences.append(answer)
            if silent and answer.is_shortage:
                self._shortage_warning.say(f"this process cannot open a connection, so calls may be undecided, or refused if they wait: {answer.cause}")
                continue
            if waiter and (not silent or answer.sent):
                waiter.queued_at = waiter.queued_at or begun
            if silent and (request.hurried or waiter and not waiter.goes_on()):
                break
            # More is the time of a program that was busy.
            allowed = ask.answering if not silent or answer.sent else ask.pinging if answer.was_idle else ask.connecting
            left -= min(time.monotonic() - begun, allowed)
            if rejections.note(node, answer):
                if answer.code == "WRONGPASS" and len(nodes) == 1:  # a new connection to the only address may reach another node
                    nodes.append(node)
                continue
            if silent or answer.code == "UNAVAILABLE":
                is_far = silent and node.is_fallback and i  # the nodes before it may have left too little time
                has_waited = silent and waiter and answer.sent and not answer.closed  # its Channel judges the node
                moves = not silent and answer.moves and not (node.is_own and answer.lacks_rights)  # it can still shed load
                if not (is_far or has_waited):
                    node.note_failure(is_gone=answer.closed if silent else moves)
                if (answer.was_idle if silent else moves) and sum(one.is_fallback == node.is_fallback for one in nodes) == 1:
                    nodes.insert(i + 1, node)
            elif answer.startswith("ERR unknown"):
                raise RequestError(f"{answer} (expected a Brigade node of this client's release or later at {node.address})")
            elif answer.code not in ("UNCERTAIN", "TRYAGAIN"):
                raise RequestError(answer)
            node.trouble = answer.cause if silent else str(answer)
            self._count("failovers")
            if waiter:
                if left < request.timeout / 4 or not waiter.goes_on():  # less is too little for another node
                    break
                with self._backlog() as backlog:
                    while attempts:
                        backlog.replace(attempts.pop(), time.monotonic())
                        waiter.replaced_at = time.monotonic()
            elif request.once and (answer.sent if silent else answer.code == "UNCERTAIN"):
                begun = time.monotonic()
                may_go_on = silent and answer.closed and left > 0 and i + 1 < len(nodes) and len(request.parts) <= 1
                if not (may_go_on and (yield from self._share_has_crashed(request.limit, node, nodes[i + 1], left / 3))):
                    break
                left -= min(time.monotonic() - begun, 2 * left / 3)
        if mistake := rejections.mistake(len(self._nodes)):
            raise RequestError(mistake)
        return None, None

    def _try(self, node, request, left, has_next, batch, attempt):
        now = time.monotonic()
        waiting = max(0.0, left - request.timeout)
        patience = (left - waiting) / (2 if has_next else 1)
        greeting, words = min(waiting / 4, WATCHING), request.words
        route = request.limit if self._routes and not node.is_fallback and self._routes.begin_query(request.limit, node, now) else None
        # After a rejected token, the node would decide the request as an anonymous one.
        charge, checks_new = None, has_next or node.failed_until > 0 or bool(node.token)
        if attempt:
            name = attempt.name.encode()
            words = words + ["SLOT", name] * attempt.names_slot + ["CALL", name]
            words += attempt.arrival.words() if attempt.arrival else ()
            if self._limits.needs_traits(request.parts, now) or self._local_rates and self._local_rates.needs_terms(request.parts):
                words.append("TERMS")
            charge = Charge(checks_new, functools.partial(self._hear, node, attempt), request.holds, self._serves(request))
        elif request.once:
            charge = Charge(checks_new, None, False, False)
        return Ask(node, words, max(patience, greeting), left if request.once else waiting + patience, route, batch, charge, False,
                   max((left - waiting) / 2, greeting))

    def _share_has_crashed(self, limit, node, other, seconds):
        """Whether the node refuses connections, and the limit is still spread: then the node has forwarded nothing."""
        if not self._limits.is_spread(limit):
            return False
        pong = yield Ask(node, ["PING"], seconds, seconds, fresh=True)
        if not (isinstance(pong, Silence) and pong.closed):
            return False
        peeked = yield Ask(other, ["BRIGADE.PEEK", limit, "COST", 0], seconds, seconds)
        return isinstance(peeked, list) and peeked[3] == "local"

    def _in_order(self, now, owner, probes=True):
        """The owner comes first. Nodes that failed come last, but for one request after LEFT_ALONE, which finds out how they
        are. One that waits would tell that too late."""
        nodes = self._nodes.copy()
        if owner:
            nodes.remove(owner)
            nodes.insert(0, owner)
        if any(map(_FAILED_UNTIL, nodes)):
            nodes.sort(key=lambda node: node.failed_until if node.failed_until > now else 0.0)
            if probes and nodes[0].failed_until:
                nodes[0].failed_until = now + LEFT_ALONE
        return nodes

    def _learn(self, limit, decision, shows_slot):
        self._limits.note_source(limit, decision.source)
        if shows_slot and decision.admitted:
            self._limits.note_admission(limit, decision.reservation is not None)

    def _count(self, what, number=1):
        with self._counting:
            self._counts[what] += number
            return self._counts[what]


def _check_undecided(undecided):
    if undecided not in ("admit", "refuse"):
        raise ValueError(f'undecided: expected "admit" or "refuse": {undecided!r}')


def _optional_key(key):
    return b"" if key is None else key_bytes(key)


def _options(key, cost, priority, id=b""):
    words = ["KEY", key] if key else []
    if cost is not None and cost != "":
        words += ("COST", cost_word(cost))
    if priority is not None and priority != "":
        words += ("PRIORITY", priority)
    if id:
        words += ("ID", id)
    return words


def forbids_key(error):
    """Whether the client's user may use the limit, but not this key, which a visitor may have chosen."""
    return error.code == "NOPERM" and " may not use the key " in str(error)


def _acquired(answer, node, cost):
    admitted, remaining, retry_after_ms, source, reservation = answer[:5]
    reason = answer[7] if len(answer) > 7 else None
    wants = answer[6] if len(answer) > 6 else None
    decision = object.__new__(Decision)  # the constructor of a frozen dataclass takes several times as long
    object.__setattr__(decision, "__dict__", {
        "decided": True, "admitted": admitted == 1, "remaining": remaining, "retry_after_ms": retry_after_ms, "reset_after_ms": -1,
        "source": source, "reservation": reservation, "node": node, "wants_report": wants in ("report", "first_byte"), "reason": reason,
        "reserved": reservation and cost, "repeated": answer[8:9] == [1], "call": None, "wants_first_byte": wants == "first_byte"})
    return decision


def _throttled(answer, node, _cost):
    if node is None:  # the client's own refusal
        return _acquired(answer, None, None)
    limited, _, remaining, retry_after, reset_after = answer
    # -1 means both here: it was admitted, or it never can be.
    wait = 1000 * retry_after if retry_after >= 0 else -2 if limited else -1
    return Decision(True, not limited, remaining, wait, 1000 * reset_after, "home", None, node)
