"""The client for asyncio: every method is awaited. Each event loop that uses it has connections of its own."""

import asyncio
import collections
import contextlib
import functools
import math

from ._base import SETTLING, BaseClient
from ._calls import AsyncScope
from ._channel import Host
from ._connection import keep_alive, silence_of
from ._lines import Lines
from ._links import LoopLink, StepTimer, end_sending
from ._lobby import Lobby
from ._requests import LISTENING, OPENING, REMOTE, TRUSTED, Silence, Sleep
from ._resp import Failure, decode, encode

# To one node. Requests share them when there are more: a thousand at once must not open a thousand.
CONNECTIONS_MAX = 16
STEP = 0.005  # seconds after which a connection looks who has waited for too long
UNDER_WAY = 0.02  # seconds that a connection waits for the answer to a cancelled request, so that it can be used again


class AsyncClient(BaseClient):
    __doc__ = BaseClient.__doc__
    _scope = AsyncScope

    def __init__(self, nodes, **options):
        super().__init__(nodes, **options)
        self._pools = {}  # by event loop

    async def close(self):
        await self._close_pool()
        if not (courier := self._own_courier()).is_idle():
            await asyncio.to_thread(courier.drain)

    async def _close_pool(self):
        pool = self._pool()
        pool.lines.close()
        for target in self._reports.targets():
            self._start(self._report(target))
        await pool.close()

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_):
        await self.close()

    def _pool(self):
        loop = asyncio.get_running_loop()
        pool = self._pools.get(loop)
        if pool is None:
            for other in self._pools.copy():
                if other.is_closed():
                    self._pools.pop(other, None)
            pool = self._pools[loop] = _Pool(loop, self._nodes)
        return pool

    async def _close_with_loop(self):
        """asyncio.run() closes async generators at its end, while the loop can still close connections."""
        try:
            yield
        finally:
            if (pool := self._pools.get(asyncio.get_running_loop())) is not None:
                await self._close_pool()
                pool.closer = None

    def _start(self, steps):
        tasks = self._pool().tasks
        task = asyncio.get_running_loop().create_task(self._run(steps))
        tasks.add(task)
        task.add_done_callback(tasks.discard)
        return task

    _spawn = _start

    def _spawner(self):
        """Returns what runs steps in the present event loop, from any thread."""
        return functools.partial(self._spawn_in, asyncio.get_running_loop())

    def _spawn_in(self, loop, steps):
        with contextlib.suppress(RuntimeError):  # it is closed
            return bool(loop.call_soon_threadsafe(self._start, steps))
        return False

    def _lines(self):
        return self._pool().lines

    def _enter_lobby(self):
        return self._pool().lobby.enter()

    def _run_later(self, seconds, steps):
        """A thread without an event loop borrows one that uses this client. If none runs, the steps are dropped."""
        if loop := asyncio._get_running_loop():
            loop.call_later(seconds, self._start, steps)
        elif loop := next((one for one in self._pools.copy() if one.is_running()), None):
            with contextlib.suppress(RuntimeError):  # it has just been closed
                loop.call_soon_threadsafe(self._run_later, seconds, steps)

    async def _run(self, steps):
        try:
            pool = self._pool()
            if pool.closer is None:
                pool.closer = self._close_with_loop()
                await anext(pool.closer)
            answer = None
            while True:
                try:
                    ask = steps.send(answer)
                except StopIteration as end:
                    return end.value
                if ask is None or isinstance(ask, Sleep):
                    answer = await (ask.event.sleep(ask.seconds) if ask else asyncio.sleep(0))
                elif isinstance(ask, asyncio.Future):
                    answer = await ask
                else:
                    request = encode(ask.words)  # may raise: then no connection waits for an answer
                    answer = await self._exchange(pool, pool.connection(ask), ask, request)
                    if isinstance(answer, Silence) and answer.is_shortage and (shared := pool.open_connection(ask)):
                        answer = await self._exchange(pool, shared, ask, request)
        finally:
            steps.close()  # they must learn of a cancellation

    async def _exchange(self, pool, connection, ask, request):
        seconds = ask.answering
        is_idle = ask.pinging > 0 and connection.is_idle()
        if is_idle or ask.charge and ask.charge.checks_new and connection.heard_at is None:
            begun = connection.clock
            answer = await connection.ask(encode(["PING"]), ask.pinging if is_idle else ask.connecting)
            if isinstance(answer, Silence):
                answer = answer._replace(sent=False, was_idle=is_idle)
                if is_idle:
                    pool.close_idle()
            if isinstance(answer, (Silence, Failure)):
                return answer
            seconds -= connection.clock - begun
            connection = connection if connection.is_free() else pool.connection(ask)
        if pool.in_flight and ask.batch is not None:  # a lone caller does not wait for the end of the turn
            connection.gather(ask.batch)
        if ask.route is not None:
            self._ask_route(connection, ask)
        pool.in_flight += 1
        reply = connection.ask(request, seconds, ask if ask.charge and ask.charge.late else None)
        try:
            return await reply
        except asyncio.CancelledError:
            if reply.done() and not reply.cancelled() and isinstance(reply.result(), list):  # it came just before
                connection.give_back(ask, reply.result())
            raise
        finally:
            pool.in_flight -= 1

    def _ask_route(self, connection, ask):
        def learn(reply):
            if not isinstance(reply.result(), Silence):
                self._routes.learn(ask.route, ask.node, reply.result())

        connection.ask(encode(["CLIENT", "ROUTE", ask.route]), ask.connecting).add_done_callback(learn)


class _Pool:
    """What a client has in one event loop."""

    def __init__(self, loop, nodes):
        self.connections = collections.defaultdict(list)  # by node
        self.tasks = set()  # settlements and reports; the loop keeps only weak references
        self.in_flight = 0  # requests
        self.closer = None
        self.lines = Lines(Host(contextlib.nullcontext(), _Event, LoopLink, loop.call_later, lambda: self.lobby.let_one_in()), nodes)
        self.lobby = Lobby(loop, self.lines.channels.values())

    def connection(self, ask):
        if ask.batch is not None:
            for connection in self.connections[ask.node]:
                if connection.batch == ask.batch and connection.is_free():
                    return connection
        connections = self.connections[ask.node]
        if 0 < len(connections) <= CONNECTIONS_MAX and not ask.fresh:
            if (first := connections[0]).transport and not first.pending and first.is_free():
                return first
        connections = self.connections[ask.node] = [c for c in self.connections[ask.node] if not c.closed]
        free = [c for c in connections if c.is_free()]
        best = min(free, key=lambda c: (not c.transport, len(c.pending)), default=None)
        if best is None or ask.fresh or best.pending and len(free) < CONNECTIONS_MAX:
            connections.append(_Connection(ask))
            if best is None or ask.fresh or not best.transport or ask.node.opening_took < ask.connecting / 2:
                best = connections[-1]  # otherwise it is for later calls
        return best

    def open_connection(self, ask):
        """One that the request can share, or None."""
        usable = (c for c in self.connections[ask.node] if c.transport and c.is_free() and not ask.fresh)
        return min(usable, key=lambda c: len(c.pending), default=None)

    def close_idle(self):
        """A gateway that has forgotten one idle connection has forgotten the others, also those to other nodes."""
        for connection in self.all():
            if connection.is_idle() and not connection.pending:
                connection.close()

    def all(self):
        return [connection for connections in self.connections.values() for connection in connections]

    async def close(self):
        for _ in range(int(SETTLING / STEP)):
            if not any(connection.expects_holding() for connection in self.all()):
                break
            await asyncio.sleep(STEP)
        if self.tasks:
            await asyncio.wait(self.tasks)
        for connection in self.all():
            connection.close()


class _Connection(asyncio.Protocol):
    def __init__(self, ask):
        # As they were asked: a future, the clock at which it ends without an answer, and the Ask of an acquire.
        self.pending = collections.deque()
        self.closed = False
        self.transport = None
        self.unsent = self.unread = b""
        self.held = {}  # while it opens: the request for each future
        self.batch = None  # not None: requests are collected until the end of this turn of the loop
        self.refused = None  # the answer to a wrong token
        self.leaves = False  # its node is drained or full, or the client has ended its sending side
        self.loop = asyncio.get_running_loop()
        self.clock = 0.0  # seconds in which answers could be read, see _tick()
        self.ticking = None
        # It ends a connection that does not open, or on which only late answers are awaited.
        self.expiry = StepTimer(self.loop, max(OPENING, ask.connecting), self.close)
        self.asked_at = 0.0  # on that clock, the latest request
        self.opened_at = self.heard_at = None  # on the loop's clock; the latter is of the latest answer
        self.node, self.token, self.begun = ask.node, ask.node.token, self.loop.time()
        self.opening = self.loop.create_task(self._open(ask.node))
        self.login = None

    async def _open(self, node):
        try:
            await self.loop.create_connection(lambda: self, node.host, node.port, ssl=node.tls)
        except OSError as error:
            self.close(error)

    def is_idle(self):
        """Whether its node may have stopped, or a gateway may have forgotten it, since it opened or last answered."""
        return self.transport is not None and self.loop.time() - (self.heard_at or self.opened_at) > TRUSTED

    def ask(self, request, seconds, acquire=None):
        """A future of the answer, or of a Silence."""
        answer = self.loop.create_future()
        if self.closed:
            answer.set_result(Silence(sent=False, closed=False))
            return answer
        if self.ticking:
            seconds += STEP  # a part of this step is over
        else:
            self.ticking = self.loop.call_later(STEP, self._tick)
        self.pending.append((answer, self.clock + seconds, acquire))
        self.asked_at = self.clock
        if not self.transport:
            self.held[answer] = request
            return answer
        self.unsent += request
        if self.batch is None:
            self._write()
        return answer

    def gather(self, batch):
        """Collects the requests of this turn of the loop for one write."""
        if self.batch is None:
            self.batch = batch
            self.loop.call_soon(self._write)

    def _write(self):
        self.batch = None
        if self.transport and self.unsent and not self.closed:
            self.transport.write(self.unsent)
            self.unsent = b""

    def is_free(self):
        """Whether it may be asked more: an answer that is late holds up those behind it."""
        return not (self.closed or self.refused or self.leaves or self.pending and self.pending[0][0].done())

    def close(self, error=None):
        """`error`: the other side has refused or closed it."""
        self._write()
        self.closed = True
        self.opening.cancel()
        self.expiry.cancel()
        if self.transport:
            self.transport.abort()
        sent = self.transport is not None
        silence = Silence(sent, closed=False) if error is None else silence_of(error, sent=sent)
        while self.pending:
            answer, _, acquire = self.pending.popleft()
            _end(answer, silence)
            if silence.sent:
                self.give_back(acquire, silence)

    def give_back(self, ask, answer):
        if ask is not None and ask.charge is not None and ask.charge.late is not None:
            ask.charge.late(answer)

    def expects_holding(self):
        """Whether an answer that nobody waits for may still call for a settlement."""
        return any(answer.done() and acquire and acquire.charge.holds for answer, _, acquire in self.pending)

    def _is_abandoned(self):
        if not self.pending or not all(answer.done() for answer, _, _ in self.pending):
            return False
        return not self.pending[-1][0].cancelled() or self.clock - self.asked_at > UNDER_WAY

    def _abandon(self):
        """Nobody waits for the answers that are still to come."""
        acquires = [(acquire, answer.cancelled()) for answer, _, acquire in self.pending if acquire]
        if not acquires:
            self.close()
            return
        if not (self.closed or any(acquire.stays_open(cancelled=cancelled) for acquire, cancelled in acquires)):
            end_sending(self.transport)
        self.leaves = True
        self.expiry = self.loop.call_later(LISTENING, self.close)

    def _tick(self):
        """A step counts as one however late it comes: a program that is busy itself must not take its nodes for dead."""
        self.clock += STEP
        self.ticking = None
        for answer, until, _ in self.pending:
            if self.clock >= until:
                _end(answer, Silence(sent=self.transport is not None, closed=False))
        if not self.transport:
            self._forget_ended()
        if self._is_abandoned():
            self._abandon()
        elif self.pending:
            self.ticking = self.loop.call_later(STEP, self._tick)

    def _forget_ended(self):
        """Their requests are never sent."""
        self.pending = collections.deque(one for one in self.pending if not one[0].done())
        self.held = {answer: self.held[answer] for answer, _, _ in self.pending}

    # What the loop calls.

    def connection_made(self, transport):
        self.transport = transport
        if self.closed:
            transport.abort()
            return
        keep_alive(transport.get_extra_info("socket"))
        self.expiry.cancel()
        self.opened_at = self.loop.time()
        self.node.opening_took = self.opened_at - self.begun
        self._forget_ended()
        held, self.pending = self.pending, collections.deque()
        self.login = self.ask(encode(["AUTH", self.token]), TRUSTED) if self.token else None
        if self.node.is_fallback:
            self.ask(encode(REMOTE), TRUSTED)
        self.pending += held
        self.unsent += b"".join(self.held.values())
        self.held = {}
        self._write()

    def connection_lost(self, error):
        self.unsent = b""
        self.close(error or ConnectionError("closed by the node"))

    def data_received(self, data):
        heard_before, self.heard_at = self.heard_at or 0.0, self.loop.time()
        self.unread += data
        at = 0
        while at < len(self.unread):
            found = decode(self.unread, at)
            if found is None:
                break
            if not self.pending:  # nobody asked
                self.close()
                return
            answer, at = found
            request, _, acquire = self.pending.popleft()
            if request is self.login and isinstance(answer, Failure) and answer.code != "ERR":  # ERR: it has no users
                self.refused = answer
            self.leaves = self.leaves or isinstance(answer, Failure) and answer.moves
            if request.done():
                self.give_back(acquire, answer)
            _end(request, self.refused or answer)
        self.unread = self.unread[at:]
        if self.ticking and not self.pending and self.heard_at - heard_before > STEP:  # it would only wake the loop; close calls share one
            self.ticking.cancel()
            self.ticking = None
        if (self.refused or self.leaves) and not self.pending:
            self.close()  # the node may know the token by the next request


class _Event:
    """For one sleeper. It is much smaller than asyncio's, and each waiting call has one."""

    __slots__ = ("_is_set", "_woken")

    def __init__(self):
        self._is_set, self._woken = False, None

    def set(self):
        self._is_set = True
        if self._woken:
            _end(self._woken, None)

    def clear(self):
        self._is_set = False

    async def sleep(self, seconds):
        if self._is_set:
            return
        loop = asyncio.get_running_loop()
        self._woken, timer = loop.create_future(), loop.call_later(seconds, self.set) if seconds < math.inf else None
        try:
            await self._woken
        finally:
            self._woken = None
            if timer:
                timer.cancel()


def _end(answer, value):
    if not answer.done():
        answer.set_result(value)
