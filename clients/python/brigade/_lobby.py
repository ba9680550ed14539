"""Lets the waiting calls of a large batch begin only as fast as their nodes take them (protocol 16.4). For asyncio. No socket.

A call that has begun consists of dozens of objects, and the garbage collector would spend most of the batch's time on them.
"""

import asyncio
import collections
import time
from collections.abc import Collection

from ._channel import DECIDING_MAX, Channel

STEP = 0.005  # seconds after which a lobby looks again whether there is room
SILENT_STEPS = 50  # after which a node holds up no calls: they must begin, in order to move on or to end in time


class Lobby:
    def __init__(self, loop: asyncio.AbstractEventLoop, channels: Collection[Channel]) -> None:
        self._loop, self._channels = loop, channels
        self._turns = collections.deque[asyncio.Future[None]]()
        self._is_in_use = False  # also while the last calls wake up, so that none overtakes them
        self._let_in = 0  # calls since the last look, which no channel may have yet

    def enter(self) -> asyncio.Future[None] | None:
        """What a new call must await, if anything."""
        if not self._is_in_use:
            if max(map(Channel.count_undecided, self._channels)) < DECIDING_MAX:
                return None
            self._is_in_use = True
            self._loop.call_soon(self._look, time.monotonic(), 0)
        self._turns.append(turn := self._loop.create_future())
        return turn

    def let_one_in(self) -> None:
        """At each answer. Calls then end and begin in turn, and the collector seldom runs, since it waits for objects to grow in number."""
        if self._turns and not (turn := self._turns.popleft()).cancelled():
            self._let_in += 1
            turn.set_result(None)

    def _look(self, looked_at: float, silent: int) -> None:
        """Fills the room that no answer has made: that of calls which are held, or have failed."""
        self._is_in_use = bool(self._turns or self._let_in)
        if not self._is_in_use:
            return
        fullest = max(self._channels, key=Channel.count_undecided)
        silent = 0 if fullest.heard_at > looked_at else silent + 1
        room = DECIDING_MAX - self._let_in - (fullest.count_undecided() if silent < SILENT_STEPS else 0)
        for _ in range(min(room, len(self._turns))):
            self.let_one_in()
        self._let_in = 0
        self._loop.call_later(0 if room > 0 else STEP, self._look, time.monotonic(), silent)
