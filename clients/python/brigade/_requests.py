"""What the logic of _base.py and the connections of the two clients say to each other."""

import dataclasses
import typing
from collections.abc import Callable, Generator

LISTENING = 600.0  # seconds for which a connection is kept for a late answer: as long as a reservation can be settled
OPENING = 5.0  # seconds for which a connection goes on opening, for later calls
TRUSTED = 1.0  # seconds after its last answer in which a connection gets a request without a PING first
LEFT_ALONE = 2.0  # seconds for which a node that failed is asked last
WATCHING = 1.0  # seconds between the PINGs to a node at which calls wait, and for their answers
KEEPALIVE = 30  # seconds after which TCP probes an idle connection, so that gateways remember it
REMOTE = ["CLIENT", "REMOTE"]  # this server is not the one beside the node

type Steps = Generator[Ask, object, typing.Any]


class RequestError(Exception):
    """The caller's mistake, which every node would answer alike: no such limit, a key that is missing, a wrong token.
    `code` is the first word of the node's answer."""

    def __init__(self, answer: object) -> None:
        code, _, text = str(answer).partition(" ")
        super().__init__(text if code == "ERR" else str(answer))
        self.code = code


class Silence(typing.NamedTuple):
    """In place of an answer."""
    sent: bool  # the request may have reached the node
    closed: bool  # the other side refused or closed the connection; False: the time was over
    cause: str = "no answer in time"
    was_idle: bool = False  # an idle connection has failed its PING, so a new one may work
    is_shortage: bool = False  # this process could not make a socket, which says nothing about the node

    @property
    def is_timeout(self) -> bool:
        return not (self.closed or self.is_shortage)


class Event(typing.Protocol):
    """That of threading, or of asyncio."""

    def set(self) -> None: ...

    def clear(self) -> None: ...


class Sleep(typing.NamedTuple):
    seconds: float
    event: Event  # ends it early


class Part(typing.NamedTuple):
    """What an acquire asks of one limit."""
    limit: object
    key: bytes
    cost: object
    priority: object
    reserve: bool
    id: bytes
    charge: bool = False
    refundable: bool = False  # it was asked with REFUNDABLE


class _Refundable(int):
    """Equals True, so it passes through an application's own acquire()."""


# A value of `reserve`: the cost is fixed, but may be taken back in full. A strict quota needs no reservation for that.
REFUNDABLE = _Refundable(1)


class _Failed(int):
    """Equals 0."""


# The cost of a failed request while its limit's kind is unknown: nothing for a quota, and the estimate for any other.
FAILED = _Failed(0)


@dataclasses.dataclass(slots=True)
class Charge:
    """A request that takes something, so a connection must not send it again."""
    checks_new: bool  # a new connection must answer a PING first, too: there is still time to ask another node, or it has a token
    late: Callable[[object], None] | None  # is given the answer that nobody waited for, or a Silence if it never came
    holds: bool  # its answer may call for a settlement
    serves: bool  # its call is let in if no answer comes


@dataclasses.dataclass(slots=True)
class Ask:
    """One try: whom to ask what, and how many seconds connecting and the whole try may take."""
    node: typing.Any
    words: list[object]
    connecting: float
    answering: float
    route: object = None  # a limit for which CLIENT ROUTE is sent before the words
    batch: object = None  # requests with equal values take about equally long, and may share a write; None: with no other
    charge: Charge | None = None  # None: it may be repeated
    fresh: bool = False  # it needs a new connection
    pinging: float = 0.0  # seconds for the PING of an idle connection; 0: it gets none
    was_resent: bool = False  # a connection has closed after it was sent, and it was tried on a new one

    def stays_open(self, *, cancelled: bool) -> bool:
        """Whether the connection stays open both ways when nobody waits for the answer. Otherwise the client ends its sending
        side, so that the node withdraws what it has not decided. Some proxies then drop the answer."""
        return self.charge is not None and ((self.charge.serves and not cancelled) or self.charge.holds)
