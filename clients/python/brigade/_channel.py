"""Carries a client's waiting calls to one node (protocol 16.4). No socket.

The calls share one connection, a *wire*, and their tags let the answers come in any order.
"""

import collections
import contextlib
import itertools
import math
import time
import typing
from collections.abc import Callable, Generator

from ._backlog import UNSENT
from ._requests import REMOTE, TRUSTED, WATCHING, Ask, Event, Silence, Sleep
from ._resp import Failure, decode, encode

DECIDING_MAX = 256  # calls on a wire that the node has neither answered nor queued
STEPS = 8  # of a timeout; a step counts as one however late it ends, so a busy program does not take its nodes for dead
PINGS = 2  # that a node must miss in a row
IDLE_BEATS = 30  # after which a channel without calls closes its wires
WIRES_MAX = 32  # to one address; all but the last lead to a node that decides no more, and wait for its answers
GREETING = encode(["CLIENT", "TAGS"])  # unlike a PING, it fails at a server that knows no tags


class Link(typing.Protocol):
    """The socket of a wire. It passes what it reads to receive(), and a failure to end(). No method blocks."""

    def write(self, data: bytes) -> None: ...

    def close(self) -> None: ...


class Host(typing.NamedTuple):
    """What a channel needs of threads, or of an event loop."""
    lock: contextlib.AbstractContextManager[object]  # for all channels and lines
    new_event: Callable[[], Event]
    new_link: Callable[[Wire], Link]
    later: Callable[[float, Callable[[], None]], object]
    on_answer: Callable[[], None] = lambda: None  # a node has answered or queued a call, which makes room on its wire


class Errand:
    """One command. `event` is set when it has an answer."""

    def __init__(self, words: Callable[[], list[object]], event: Event, on_queued: Callable[[Wire], None] | None = None) -> None:
        """A held call has no `on_queued`."""
        self.words, self.event, self.on_queued = words, event, on_queued
        self.wire: Wire | None = None
        self.tag, self.is_queued = 0, False
        self.answer: typing.Any = None
        self.late: Callable[[object], None] | None = None  # is given the answer if nobody waits for it any more

    def end(self, answer: object) -> None:
        self.answer = answer
        if self.late:
            self.late(answer)
        self.event.set()


class Wire:
    def __init__(self, channel: Channel) -> None:
        self.channel, self.node, self.lock = channel, channel.node, channel.host.lock
        self.calls: dict[int, Errand] = {}
        self.deciding: set[Errand] = set()
        self.leaves = False  # it takes no further calls
        self.heard_at = -math.inf
        self._held: dict[int, Errand] = {}
        self._tags = itertools.count(1)
        self._unread = b""
        logins = [["AUTH", self.node.token]] * bool(self.node.token) + [REMOTE] * self.node.is_fallback
        self.greetings = len(logins)  # answers that are due to them
        self.link = channel.host.new_link(self)
        self.link.write(b"".join(map(encode, logins)))

    def greet(self) -> None:
        if self.heard_at == -math.inf or not self.greetings:
            self.greetings, self.heard_at = self.greetings + 1, max(self.heard_at, 0)
            self.link.write(GREETING)

    def send(self, errand: Errand) -> None:
        errand.wire, errand.tag = self, next(self._tags)
        (self.calls if errand.on_queued else self._held)[errand.tag] = errand
        if errand.on_queued:
            self.deciding.add(errand)
        self.link.write(encode(["BRIGADE.TAG" if errand.on_queued else "BRIGADE.HOLD", errand.tag, *errand.words()]))

    def cancel(self, errand: Errand) -> None:
        with self.lock:
            if self._held.pop(errand.tag, None) or errand.tag in self.calls:
                self.link.write(encode(["BRIGADE.CANCEL", errand.tag]))

    def receive(self, data: bytes) -> None:
        with self.lock:
            data, at = self._unread + data, 0
            while at < len(data) and (found := decode(data, at)):
                answer, at = found
                self._hear(answer)
            self._unread = data[at:]
            if self.leaves and not self.calls:
                self.end(None)
            self.channel.pump()

    def _hear(self, answer: typing.Any) -> None:
        if isinstance(answer, list) and answer[0] == "TAG":
            self._answer(answer[1], answer[2])
        elif self.greetings and not (isinstance(answer, Failure) and not answer.startswith("ERR no password")):
            self.greetings -= 1
            if self.greetings:
                return
        else:  # such as a wrong token
            self.end(answer if isinstance(answer, Failure) else Silence(sent=False, closed=True, cause="an answer to nothing"))
        self.heard_at = self.channel.heard_at = time.monotonic()

    def _answer(self, tag: int, answer: object) -> None:
        if not (errand := self.calls.get(tag) or self._held.get(tag)):
            return
        if errand in self.deciding:
            self.deciding.remove(errand)
            self.channel.host.on_answer()
        if answer == "QUEUED":
            errand.is_queued = True
            if errand.on_queued:
                errand.on_queued(self)
        else:
            del (self.calls if errand.on_queued else self._held)[tag]
            # Another connection to the same address may lead to a node that decides.
            self.leaves |= isinstance(answer, Failure) and answer.moves and len(self.channel.wires) < WIRES_MAX
            errand.end(Silence(sent=True, closed=False) if isinstance(answer, Failure) and answer.code == "CANCELLED" else answer)

    def end(self, why: Silence | Failure | None) -> None:
        """Unless `why` is None, it also ends the calls that were not sent."""
        with self.lock:
            if self not in self.channel.wires:
                return
            self.channel.wires.remove(self)
            self.link.close()
            calls, self.calls, self._held, self.leaves = self.calls, {}, {}, True
            for errand in calls.values():
                errand.end((why if isinstance(why, Silence) else Silence(sent=True, closed=True))._replace(sent=True))
            if why is not None:
                self.channel.end_unsent(why)
            self.channel.pump()


class Channel:
    def __init__(self, node: typing.Any, host: Host) -> None:
        self.node, self.host = node, host
        self.wires: list[Wire] = []
        self.heard_at = 0.0
        self._unsent = collections.OrderedDict[Errand, None]()  # each looks several times a second whether the node still answers
        self._behind = collections.OrderedDict[Errand, None]()  # the further ones sleep: their looking would keep the program from reading
        self._is_watching = False

    def exchange(self, errand: Errand, ask: Ask, ends: float, timeout: float) -> Generator[Sleep, None, object]:
        """Returns the answer, or a Silence. `ends`: the call's wait."""
        assert ask.charge
        charge, is_cancelled, was_idle = ask.charge, True, False
        with self.host.lock:
            (self._behind if len(self._unsent) >= DECIDING_MAX else self._unsent)[errand] = None
            self.pump()
        try:
            if (yield from self._await_wire(errand, ask.pinging if self.heard_at else ask.connecting)):
                yield from _sleep(errand, ends - time.monotonic())
                for _ in range(STEPS):
                    yield from _sleep(errand, timeout / STEPS)
            is_cancelled = False
        finally:
            with self.host.lock:
                wire, answer, errand.late = errand.wire, errand.answer, charge.late
                self._unsent.pop(errand, None)
                self._behind.pop(errand, None)
                self._move_up(DECIDING_MAX)
                if is_cancelled and not wire:
                    errand.end(UNSENT)
                elif wire and (isinstance(answer, Silence) or is_cancelled and answer is not None):
                    errand.end(answer)  # the backlog must hear of it too
                elif answer is None and wire:
                    if is_cancelled or not charge.serves:
                        wire.cancel(errand)
                elif answer is None:
                    was_idle = self._close_idle()
        return Silence(sent=bool(wire), closed=False, was_idle=was_idle) if answer is None else answer

    def _await_wire(self, errand: Errand, patience: float) -> Generator[Sleep, None, bool]:
        """Returns whether it was sent. Its patience lasts as long as the node answers others."""
        while errand in self._behind:
            yield Sleep(math.inf, errand.event)
            errand.event.clear()
        begun, missed = time.monotonic(), 0
        while not errand.wire and errand.answer is None and missed < STEPS:
            heard_at = self.heard_at
            yield from _sleep(errand, patience / STEPS if missed else max(patience / STEPS, (time.monotonic() - begun) / 2))
            missed = 0 if self.heard_at > heard_at else missed + 1
        if missed == STEPS and not errand.wire:
            self._move_up(math.inf)  # the node is silent, and each call has its own patience with that
        return bool(errand.wire)

    def _move_up(self, most: float) -> None:
        with self.host.lock:
            while self._behind and len(self._unsent) < most:
                self._unsent[errand := self._behind.popitem(last=False)[0]] = None
                errand.event.set()

    def count_undecided(self) -> int:
        """The calls that the node has neither answered nor queued."""
        return len(self._unsent) + len(self._behind) + sum(len(wire.deciding) for wire in self.wires)

    def _close_idle(self) -> bool:
        """A gateway may have forgotten them. One that is still opening goes on, for later calls."""
        idle = [wire for wire in self.wires if wire.heard_at > 0 and not wire.calls]
        for wire in idle:
            wire.end(None)
        return bool(idle)

    def _free_wire(self) -> Wire:
        wire = next((wire for wire in self.wires if not wire.leaves), None)
        if not wire:
            self.wires.append(wire := Wire(self))
        if not self._is_watching:
            self._is_watching = True
            self._watch(self.heard_at, 0, 0)
        return wire

    def pump(self) -> None:
        """Sends what it can, in order. A node must show that it answers before it gets a call."""
        while self._unsent and len((wire := self._free_wire()).deciding) < DECIDING_MAX:
            if time.monotonic() > wire.heard_at + TRUSTED:
                wire.greet()
                break
            wire.send(self._unsent.popitem(last=False)[0])
            self._move_up(DECIDING_MAX)

    def end_unsent(self, why: Silence | Failure) -> None:
        self._move_up(math.inf)
        while self._unsent:
            self._unsent.popitem(last=False)[0].end(why._replace(sent=False) if isinstance(why, Silence) else why)

    def _watch(self, heard_at: float, missed: int, idle: int) -> None:
        """Leaves a node that has stopped answering."""
        def beat() -> None:
            with self.host.lock:
                has_calls = any(wire.calls for wire in self.wires)
                silent = missed + 1 if has_calls and self.heard_at == heard_at else 0
                if silent > PINGS:
                    self.node.note_failure(is_gone=True)
                if silent > PINGS or idle >= IDLE_BEATS and not (has_calls or self._unsent):
                    self.close()
                elif silent:
                    self._free_wire().greet()
                self._is_watching = bool(self.wires)
                if self._is_watching:
                    self._watch(self.heard_at, silent, 0 if has_calls or self.heard_at > heard_at else idle + 1)

        self.host.later(WATCHING, beat)

    def close(self) -> None:
        with self.host.lock:
            self.end_unsent(lost := Silence(sent=False, closed=False))
            for wire in self.wires.copy():
                wire.end(lost)


def _sleep(errand: Errand, seconds: float) -> Generator[Sleep]:
    """Ends early at its answer."""
    ends = time.monotonic() + seconds
    while errand.answer is None and (left := ends - time.monotonic()) > 0:
        yield Sleep(left, errand.event)
        errand.event.clear()
