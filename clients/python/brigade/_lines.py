"""A client's waiting calls, in one line for the same limits, keys and classes (protocol 16.4). Does no I/O.

Only the first few calls of a line are sent, so that a batch does not stand before other processes. The rest are *held*. The node at
which the first ones wait is told of them, counts them, and refuses those that cannot wait.
"""

import collections
import os
import typing
from collections.abc import Callable, Hashable, Sequence

from ._channel import Channel, Errand, Host, Wire
from ._requests import Event, Part

WIDTH = 4  # calls that a line sends while its limits have no tokens to spare
WIDEST = 32  # otherwise; once a client has sent so many, each line sends one


class Place:
    """A call in its line. `event` is set whenever it has to look at it again."""

    line: Line

    def __init__(self, words: Callable[[], list[object]], event: Event) -> None:
        self.words, self.event = words, event
        self.is_sent = False  # it may ask the nodes
        self.hold: Errand | None = None  # that has told a node of it

    def is_queued(self) -> bool:
        """Whether a node has let it into its queue while it was held."""
        return bool(self.hold and self.hold.is_queued)

    def tell(self, wire: Wire | None) -> None:
        """Withdraws what another node was told."""
        if self.hold and self.hold.wire:
            self.hold.wire.cancel(self.hold)
        if wire and not wire.leaves and not (self.hold and self.hold.answer is not None):
            wire.send(hold := Errand(self.words, self.event))
            self.hold, hold.is_queued = hold, self.is_queued()


class Line:
    def __init__(self, name: Hashable, parts: Sequence[Part]) -> None:
        self.name = name
        self.is_tenant = len({bool(part.key) for part in parts}) > 1  # it shares its limits without a key
        self.width = 1 if self.is_tenant else WIDTH
        self.sent, self.held = collections.OrderedDict[Place, None](), collections.OrderedDict[Place, None]()
        self.node: typing.Any = None  # that was asked last
        self.wire: Wire | None = None  # on which a call was queued last
        self.alone_until = 0.0  # its calls take turns at the local rate

    def follow(self, wire: Wire) -> None:
        self.alone_until = wire.node.failed_until = wire.node.late_since = 0.0
        if wire is not self.wire:
            self.wire = wire
            for place in self.held:
                place.tell(wire)

    def note_spare(self, parts: Sequence[Part], spare: list[float]) -> None:
        """`spare`: how many more such calls each limit would admit. A tenant that lacks only shared tokens sends one, so tenants take turns."""
        lacking = {bool(part.key) for part, more in zip(parts, spare, strict=False) if more < 1}
        self.width = 1 if self.is_tenant and lacking == {False} else int(max(WIDTH, min([WIDEST, *spare])))


class Lines:
    def __init__(self, host: Host, nodes: Sequence[object]) -> None:
        self.host, self.process = host, os.getpid()
        self.closings = 0
        self.channels = {node: Channel(node, host) for node in nodes}
        self._lines: dict[Hashable, Line] = {}
        self._sent = 0

    def join(self, place: Place, parts: Sequence[Part]) -> None:
        name = tuple((str(part.limit), part.key, str(part.priority or "")) for part in parts)
        with self.host.lock:
            line = place.line = self._lines[name] = self._lines.get(name) or Line(name, parts)
            line.held[place] = None
            self._advance(line)
            if not place.is_sent:
                place.tell(line.wire)

    def release(self, place: Place) -> None:
        """Lets it ask the nodes, also out of its turn."""
        with self.host.lock:
            if not place.is_sent:
                del place.line.held[place]
                place.line.sent[place], place.is_sent = None, True
                self._sent += 1
                place.tell(None)
                place.event.set()

    def leave(self, place: Place) -> None:
        with self.host.lock:
            self.release(place)
            del (line := place.line).sent[place]
            self._sent -= 1
            self._advance(line)
            if not line.sent:
                del self._lines[line.name]
            elif line.alone_until:
                next(iter(line.sent)).event.set()

    def is_first(self, place: Place) -> bool:
        with self.host.lock:
            return next(iter(place.line.sent)) is place

    def close(self) -> None:
        with self.host.lock:
            self.closings += 1
            for line in self._lines.values():
                for place in [*line.sent, *line.held]:
                    place.event.set()
            for channel in self.channels.values():
                channel.close()

    def close_idle(self) -> None:
        with self.host.lock:
            for channel in () if self._lines else self.channels.values():
                channel.close()

    def _advance(self, line: Line) -> None:
        while line.held and len(line.sent) < (line.width if self._sent < WIDEST else 1):
            self.release(next(iter(line.held)))
