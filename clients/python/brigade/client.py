"""The client for threads: a call blocks its own. May be shared by all of them, and by processes that fork later."""

import contextlib
import os
import threading

from ._base import BaseClient
from ._calls import Scope
from ._channel import Host
from ._connection import Clock, Connection, silence_of
from ._lines import Lines
from ._links import ThreadLink
from ._renewals import started
from ._requests import LISTENING, REMOTE, Silence, Sleep
from ._resp import Failure, encode

IDLE_MAX = 64  # connections to a node that are kept while nobody needs them


class Client(BaseClient):
    __doc__ = BaseClient.__doc__
    _scope = Scope

    def __init__(self, nodes, **options):
        super().__init__(nodes, **options)
        self._process = os.getpid()
        self._waiting = self._new_lines()

    def close(self):
        for target in self._reports.targets():
            self._run(self._report(target))
        self._own_courier().drain()
        for node in self._nodes:
            node.close()
        self._lines().close_idle()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _spawner(self):
        """Returns what runs steps for the present caller, from any thread."""
        return self._spawn

    def _lines(self):
        if self._waiting.process != os.getpid():  # the threads that wait are the parent's
            self._waiting = self._new_lines()
        return self._waiting

    def _enter_lobby(self):
        """Threads have none: each call has cost one already."""

    def _new_lines(self):
        lock = threading.RLock()  # the collector may end a call in any thread
        return Lines(Host(lock, threading.Event, ThreadLink, _later), self._nodes)

    def _start(self, steps):
        self._run(steps)

    def _spawn(self, steps):
        return started(threading.Thread(target=self._run, args=[steps], daemon=True))

    def _run_later(self, seconds, steps):
        _later(seconds, lambda: self._run(steps))

    def _run(self, steps):
        answer = None
        while True:
            try:
                ask = steps.send(answer)
            except StopIteration as end:
                return end.value
            try:
                if isinstance(ask, Sleep):
                    ask.event.wait(min(ask.seconds, threading.TIMEOUT_MAX))
                elif ask:
                    answer = self._exchange(ask)
            except BaseException:
                steps.close()
                raise

    def _exchange(self, ask):
        if self._process != os.getpid():  # the parent goes on to use its connections
            for node in self._nodes:
                node.close()
            self._process = os.getpid()
        clock = Clock()
        request = encode(ask.words)
        if ask.route is not None:
            request = encode(["CLIENT", "ROUTE", ask.route]) + request
        if ask.node.connections and not ask.fresh:
            try:
                connection = ask.node.connections.pop()
            except IndexError:  # another thread took the last one
                pass
            else:
                answer = self._on(connection, ask, request, clock)
                if not (isinstance(answer, Silence) and answer.closed) or answer.sent and ask.charge:
                    return answer
                ask.was_resent = answer.sent
        try:
            connection = Connection(ask.node.host, ask.node.port, ask.node.tls)
        except OSError as error:
            return silence_of(error, sent=False)
        return self._on(connection, ask, request, clock)

    def _on(self, connection, ask, request, clock):
        """A connection is used again only after all answers: what comes late must not answer the next request."""
        sent, is_idle = False, ask.pinging > 0 and connection.is_idle()
        marks = connection.is_new and ask.node.is_fallback
        try:
            connection.open(clock, ask.pinging if is_idle else ask.connecting)
            answer = self._greet(connection, ask, clock, is_idle)
            if answer is None:
                sent = True
                connection.send(encode(REMOTE) + request if marks else request, 1 + marks + (ask.route is not None), clock, ask.answering)
                if marks:
                    connection.receive(clock, ask.answering)
                if ask.route is not None:
                    self._routes.learn(ask.route, ask.node, connection.receive(clock, ask.answering))
                answer = connection.receive(clock, ask.answering)
        except BaseException as error:
            if sent and ask.charge and ask.charge.late:
                self._listen_later(connection, ask, not isinstance(error, OSError))
            elif isinstance(error, TimeoutError) and connection.may_still_open():
                ask.node.connections.insert(0, connection)
            else:
                connection.close()
            if not isinstance(error, OSError):
                raise
            if isinstance(error, TimeoutError):
                if is_idle and not sent:
                    self._close_idle()
                return Silence(sent, closed=False, was_idle=is_idle and not sent)
            ask.node.close()  # the others are closed, too
            return silence_of(error, sent=sent)
        if not sent or isinstance(answer, Failure) and answer.moves:
            connection.close()
            ask.node.close()  # so may the others
        elif len(ask.node.connections) < IDLE_MAX:
            ask.node.connections.append(connection)
        else:
            connection.close()
        return answer

    def _close_idle(self):
        """A gateway that has forgotten one idle connection has forgotten the others, also those to other nodes."""
        for node in self._nodes:
            for connection in [one for one in node.connections.copy() if one.is_idle()]:
                with contextlib.suppress(ValueError):  # another thread has taken it
                    node.connections.remove(connection)
                    connection.close()

    def _greet(self, connection, ask, clock, is_idle):
        """Logs in, or makes sure that the node answers before it gets a charge. Returns its objection, if it has one."""
        logs_in = connection.is_new and ask.node.token
        if not (logs_in or is_idle or ask.charge and (ask.charge.checks_new if connection.is_new else connection.is_closed())):
            return None
        connection.send(encode(["AUTH", ask.node.token] if logs_in else ["PING"]), 1, clock, ask.connecting)
        answer = connection.receive(clock, ask.pinging if is_idle else ask.connecting)
        return answer if isinstance(answer, Failure) and not (logs_in and answer.code == "ERR") else None  # ERR: it has no users

    def _listen_later(self, connection, ask, cancelled):
        if not ask.stays_open(cancelled=cancelled):
            connection.stop_sending()
        started(threading.Thread(target=self._listen, args=(connection, ask), daemon=True))

    def _listen(self, connection, ask):
        answer = lost = Silence(sent=True, closed=True)
        clock = Clock()
        try:
            while connection.unanswered:
                answer = connection.receive(clock, LISTENING)
        except OSError:
            answer = lost
        connection.close()
        ask.charge.late(answer)


def _later(seconds, action):
    timer = threading.Timer(seconds, action)
    timer.daemon = True
    started(timer)
