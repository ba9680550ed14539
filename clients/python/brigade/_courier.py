"""Takes a client's backlog to the nodes, in a thread and on connections of its own, so that no decision waits behind it."""

import atexit
import contextlib
import math
import os
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from ._backlog import Backlog, Job
from ._connection import Clock, Connection
from ._requests import OPENING, REMOTE, Silence
from ._resp import Failure, encode
from ._warnings import RareWarning

BATCH = 256  # commands in one write
GREETING = 1.0  # seconds for a node to answer a PING
ANSWERING = 5.0  # seconds for a batch
PAUSE, PAUSE_MAX = 0.1, 2.0  # seconds between batches; it doubles while none gets through
DRAINING = 3.0  # seconds that closing may take
POLLING = 0.005  # seconds between looks at what a flush waits for
REFUSED = -1

_working: set[Courier] = set()


class Courier:
    def __init__(self, nodes: Sequence[Any], backlog: Backlog, count: Callable[[int], int]) -> None:
        """`count` is given a number of dropped jobs, and returns their total."""
        self._nodes, self._count = nodes, count
        self.process = os.getpid()
        self._backlog, self._lock = backlog, threading.RLock()  # the collector may end a call in any thread
        self._warning = RareWarning()

    @contextlib.contextmanager
    def backlog(self, *, closing: bool = False) -> Iterator[Backlog]:
        """Lends it out, and then sees to what has changed."""
        with self._lock:
            yield self._backlog
            dropped, self._backlog.dropped = self._backlog.dropped, []
            starts = bool(self._backlog) and self not in _working
            if starts:
                _working.add(self)
        if dropped:
            self._warning.say(f"a settlement or the report of an undecided call was dropped, which a quota may miss: {dropped[-1]} "
                              f"({self._count(len(dropped))} so far)", always=closing)
        if starts:
            try:
                threading.Thread(target=self._run, name="brigade", daemon=True).start()
            except RuntimeError:  # the interpreter is ending, or has no thread left
                _working.discard(self)

    def is_idle(self) -> bool:
        return not self._backlog

    def end_calls(self) -> None:
        """Those that still run count at their estimate."""
        with self.backlog() as backlog:
            backlog.end_all(time.monotonic())

    def drain(self, begun: float | None = None) -> None:
        self.end_calls()
        self._work((begun or time.monotonic()) + DRAINING, PAUSE)
        with self.backlog(closing=True) as backlog:
            backlog.drop_all(time.monotonic())

    def flush(self, seconds: float) -> None:
        """For a process that may be frozen: offers what has ended to each node once. Late answers get half of the time."""
        ends, nodes = time.monotonic() + seconds, sorted(self._nodes, key=lambda node: node.failed_until)
        with self.backlog() as backlog:
            urgent = backlog.urgent()
        while nodes and (left := ends - time.monotonic()) > 0:
            with self.backlog() as backlog:
                if not backlog.hurry(urgent, time.monotonic(), awaits=left > seconds / 2):
                    return
                jobs = backlog.due(time.monotonic(), BATCH)
            if not jobs:
                time.sleep(POLLING)
            elif self._deliver(nodes[0], jobs, left / min(2, len(nodes)), ends) < len(jobs):
                nodes.pop(0)

    def _run(self) -> None:
        try:
            self._work(math.inf, PAUSE_MAX)
        finally:
            with self.backlog():  # it starts another thread for what has just come
                _working.discard(self)

    def _work(self, ends: float, pause_max: float) -> None:
        node = min(self._nodes, key=lambda node: node.failed_until)
        pause, failures, refusals = PAUSE, 0, 0
        while self._backlog and time.monotonic() < ends:
            with self.backlog() as backlog:
                jobs = backlog.due(time.monotonic(), BATCH)
            opening = OPENING if failures + 1 >= len(self._nodes) else node.opening_took  # a silent node must not hold up the others
            done = self._deliver(node, jobs, opening + GREETING, ends) if jobs else 0
            refusals = refusals + 1 if done == REFUSED else 0
            if refusals == len(self._nodes) and ends < math.inf:
                return
            if done < len(jobs):
                failures += 1
                node = self._nodes[(self._nodes.index(node) + 1) % len(self._nodes)]
            if jobs:
                pause = PAUSE if done > 0 else min(2 * pause, pause_max)
            if self._backlog and done < BATCH:
                time.sleep(pause)

    def _deliver(self, node: Any, jobs: list[Job], greeted: float, ends: float) -> int:
        """Returns how many are done, or REFUSED. A PING comes first, because only a report's first copy can say UNCHARGED."""
        taken: list[tuple[Job, list[object]]] = []
        answers: list[object] = []
        skipped = 0  # another delivery has taken them meanwhile, which is no fault of the node
        clock, left = Clock(), ends - time.monotonic()
        greeted, answered = min(left, greeted), min(left, ANSWERING)
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            try:
                connection = stack.enter_context(contextlib.closing(Connection(node.host, node.port, node.tls)))
                connection.open(clock, greeted)
            except OSError as error:
                return 0 if isinstance(error, TimeoutError) else REFUSED
            greeting = [["AUTH", node.token]] * bool(node.token) + [REMOTE] * node.is_fallback + [["PING"]]
            connection.send(b"".join(map(encode, greeting)), len(greeting), clock, greeted)
            if isinstance([connection.receive(clock, greeted) for _ in greeting][-1], Failure):
                return 0
            with self.backlog() as backlog:
                taken = backlog.take(jobs, time.monotonic())
            skipped = len(jobs) - len(taken)
            connection.send(b"".join(encode(words) for _, words in taken), len(taken), clock, answered)
            while connection.unanswered:
                answers.append(connection.receive(clock, answered))
        answers += [Silence(sent=True, closed=True)] * (len(taken) - len(answers))
        one_of_several = node if len(self._nodes) > 1 else None
        with self.backlog() as backlog:
            return skipped + sum(backlog.answered(job, answer, time.monotonic(), one_of_several)
                                 for (job, _), answer in zip(taken, answers, strict=True))


@atexit.register
def _drain_all() -> None:
    begun, couriers = time.monotonic(), [courier for courier in _working.copy() if courier.process == os.getpid()]
    for courier in couriers:
        courier.end_calls()  # its own thread delivers them while another is drained
    for courier in couriers:
        courier.drain(begun)
