"""What the logic of _base.py and the connections of the two clients say to each other."""

import typing
from collections.abc import Callable, Generator

LISTENING = 600.0  # seconds for which a connection is kept for a late answer: as long as a reservation can be settled
TRUSTED = 1.0  # seconds after its last answer in which a connection gets a charge without a PING first

Steps = Generator["Ask", object, typing.Any]


class Silence(typing.NamedTuple):
    """In place of an answer."""
    sent: bool  # the request may have reached the node
    closed: bool  # the other side refused or closed the connection; False: the time was over


class Charge(typing.NamedTuple):
    """A request that takes something each time it arrives, so it must arrive only once."""
    checks_new: bool  # a new connection must answer a PING first, too: there is still time to ask another node
    # Given the answer that nobody waited for, or a Silence if it never came. Returns the steps that give back what it took.
    late: Callable[[object], Steps] | None
    holds: bool  # its answer may call for a settlement


class Ask(typing.NamedTuple):
    """One try: whom to ask what, and how many seconds connecting and the whole try may take."""
    node: typing.Any
    words: list[object]
    connecting: float
    answering: float
    alone: bool = False  # it may wait for long: no other request should wait behind it
    route: object = None  # a limit for which CLIENT ROUTE is sent before the words
    batch: object = None  # requests with equal values take about equally long, and may share a write; None: with no other
    charge: Charge | None = None  # None: it may be repeated
    fresh: bool = False  # it needs a new connection

    @property
    def stays_open(self) -> bool:
        """Whether the connection stays open both ways when nobody waits for the answer. Otherwise the client ends its sending
        side, so that the node withdraws what it has not decided. Some proxies then drop the answer."""
        return self.charge is not None and self.charge.holds and not self.alone
