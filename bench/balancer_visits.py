"""The visitors of row 44. They use plain sockets, because asyncio would take much of the CPU that the servers need."""
import collections
import contextlib
import random
import selectors
import socket
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass

from measure import CannotRun
from servers import HOST

DEADLINE = 2.0  # seconds
LAG_MAX = 0.3  # seconds
CUSTOMERS = 200


@dataclass(frozen=True)
class Stream:
    rate: float  # visits a second
    is_important: bool
    balancer: int
    customer: str = ""  # empty: any of the ordinary ones
    is_cached: bool = False
    is_scored: bool = True


@dataclass(frozen=True)
class Phase:
    name: str
    seconds: float
    streams: Sequence[Stream]
    path: str


@dataclass(frozen=True)
class Visit:
    phase: str
    is_important: bool
    in_time: list[bool]  # at each farm


@dataclass
class Request:
    visit: Visit
    farm: int
    port: int
    connection: socket.socket
    deadline: float
    answer: bytes = b""
    is_open: bool = True


class Browser:
    """Keeps the connections on which it was served, and hangs up at the deadline."""

    def __init__(self) -> None:
        self._selector = selectors.DefaultSelector()
        self._idle: dict[int, list[socket.socket]] = collections.defaultdict(list)
        self._sent: collections.deque[Request] = collections.deque()

    def send(self, visit: Visit, stream: Stream, path: str, ports: Sequence[int]) -> None:
        path += "&cached=1" if stream.is_cached else ""
        headers = f"X-Customer: {stream.customer or random.randrange(CUSTOMERS)}\r\n" + ("" if visit.is_important else "X-Class: batch\r\n")
        for farm, port in enumerate(ports):
            request = Request(visit, farm, port, self._connect(port), time.monotonic() + DEADLINE)
            request.connection.sendall(f"GET {path} HTTP/1.1\r\nHost: shop\r\n{headers}\r\n".encode())
            self._selector.register(request.connection, selectors.EVENT_READ, request)
            self._sent.append(request)

    def read_until(self, end: float) -> None:
        while True:
            for key, _ in self._selector.select(0):
                self._read(key.data)
            now = time.monotonic()
            while self._sent and self._sent[0].deadline <= now:
                if (request := self._sent.popleft()).is_open:
                    self._end(request).close()
            if now >= end:
                return
            time.sleep(min(0.01, end - now))

    def close(self) -> None:
        self._selector.close()
        for connections in self._idle.values():
            for connection in connections:
                connection.close()

    def _connect(self, port: int) -> socket.socket:
        while self._idle[port]:
            connection = self._idle[port].pop()
            try:
                with contextlib.suppress(ConnectionError):
                    connection.recv(1, socket.MSG_DONTWAIT)
            except BlockingIOError:  # the balancer has not closed it
                return connection
            connection.close()
        return socket.create_connection((HOST, port))

    def _read(self, request: Request) -> None:
        """An answer with 200 has no body."""
        more = b""
        with contextlib.suppress(ConnectionError):
            more = request.connection.recv(4096)
        request.answer += more
        if more and b"\r\n\r\n" not in request.answer:
            return
        is_served = request.visit.in_time[request.farm] = request.answer.startswith(b"HTTP/1.1 200")
        if is_served and b"connection: close" not in request.answer.lower():
            self._idle[request.port].append(self._end(request))
        else:
            self._end(request).close()

    def _end(self, request: Request) -> socket.socket:
        request.is_open = False
        self._selector.unregister(request.connection)
        return request.connection


def visit_all(farms: Sequence[Sequence[int]], phases: Sequence[Phase], stalls_max: float) -> list[Visit]:
    """`farms` has the ports of each one's balancers. All get the same random arrivals. `stalls_max`: seconds in one phase."""
    visits, due = [], time.monotonic()
    with contextlib.closing(Browser()) as browser:
        for phase in phases:
            end, rates, stalled = due + phase.seconds, [stream.rate for stream in phase.streams], 0.0
            while due < end:
                browser.read_until(due)
                if (lag := time.monotonic() - due) > LAG_MAX:
                    print(f"row 44, {phase.name or 'between scenes'}: the machine stalled for {1000 * lag:.0f} ms", file=sys.stderr)
                    due += lag  # to catch up would be an overload of its own
                    if (stalled := stalled + lag) > stalls_max:
                        raise CannotRun("the machine is too busy to send the visits on time")
                (stream,) = random.choices(phase.streams, rates)
                visits.append(Visit(phase.name if stream.is_scored else "", stream.is_important, [False] * len(farms)))
                browser.send(visits[-1], stream, phase.path, [farm[stream.balancer] for farm in farms])
                due += random.expovariate(sum(rates))
        browser.read_until(time.monotonic() + DEADLINE)
    return visits


def percent(facts: Sequence[bool]) -> float:
    return 100 * sum(facts) / max(1, len(facts))
