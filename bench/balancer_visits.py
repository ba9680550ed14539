"""The visitors of row 44, and what can be read from their visits."""
import asyncio
import collections
import random
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from servers import HOST

DEADLINE = 1.5  # seconds
WINDOW = 2.0  # seconds over which a server is judged
NEARLY_ALL = 0.9
LAG_MAX = 0.3  # seconds


@dataclass(frozen=True)
class Phase:
    name: str
    seconds: float
    rate: float  # visits a second
    trouble: str = ""


@dataclass(frozen=True)
class Visit:
    """As the balancer logged it."""
    at: float  # seconds from the start
    tries: tuple[tuple[int, str], ...]  # the number of each server that was asked, and its status
    in_time: bool

    def refused_by(self, server: int) -> bool:
        return (server, "503") in self.tries or (server, "429") in self.tries

    def taken_by(self, server: int) -> bool:
        return self.tries[-1][0] == server and not self.refused_by(server)


class Browser:
    """Keeps its connections to one balancer."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._idle: collections.deque[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = collections.deque()

    async def is_answered(self, path: str) -> bool:
        while self._idle and self._idle[0][0].at_eof():
            self._idle.popleft()[1].close()
        reader, writer = self._idle.popleft() if self._idle else await asyncio.open_connection(HOST, self._port)
        writer.write(f"GET {path} HTTP/1.1\r\nHost: shop\r\n\r\n".encode())
        try:
            async with asyncio.timeout(DEADLINE):
                head = await reader.readuntil(b"\r\n\r\n")
                await reader.readexactly(int(head.partition(b"Content-Length: ")[2].split()[0]))
        except (EOFError, OSError):  # also the timeout
            writer.close()
            return False
        if b"Connection: close" in head:
            writer.close()
        else:
            self._idle.append((reader, writer))
        return head.startswith(b"HTTP/1.1 200")


async def visit_all(ports: Sequence[int], phases: Sequence[Phase], enter: Callable[[Phase], None]) -> list[dict[float, bool]]:
    """Every port gets the same random arrivals. Returns for each whether its visits were answered in time, by their time, which is also
    their path."""
    arrivals, browsers = random.Random(), [Browser(port) for port in ports]
    visits: dict[float, asyncio.Future[list[bool]]] = {}
    start, due, end, lag = time.monotonic(), 0.0, 0.0, 0.0
    for phase in phases:
        enter(phase)
        end += phase.seconds
        while due < end:
            if (ahead := start + due - time.monotonic()) > 0:
                await asyncio.sleep(ahead)
            lag = max(lag, time.monotonic() - start - due)
            visits[due] = asyncio.gather(*(browser.is_answered(f"/{due}") for browser in browsers))
            due += arrivals.expovariate(phase.rate)
    if lag > LAG_MAX:
        print(f"row 44: the machine stalled the visitors for {1000 * lag:.0f} ms", file=sys.stderr)
    answered = {at: await visit for at, visit in visits.items()}
    return [{at: each[i] for at, each in answered.items()} for i in range(len(ports))]


def read_visits(log: str, servers: Sequence[int], in_time: dict[float, bool]) -> list[Visit]:
    """A line has the path, the addresses of the servers, and their statuses. `servers` are ports. A visit without a line has the server -1."""
    tries: dict[float, tuple[tuple[int, str], ...]] = {}
    for line in log.splitlines():
        path, addresses, statuses = line.split("|")
        if addresses != "-":
            numbers = (servers.index(int(address.rpartition(":")[2])) for address in addresses.split(", "))
            tries[float(path[1:])] = tuple(zip(numbers, statuses.split(", "), strict=True))
    return [Visit(at, tries.get(at, ((-1, "-"),)), answered) for at, answered in in_time.items()]


def percent(facts: Sequence[bool]) -> float:
    return 100 * sum(facts) / max(1, len(facts))


def settled_after(facts: dict[float, bool], begin: float) -> float:
    """The seconds from `begin` to the last failure that ends a WINDOW in which not nearly all facts are true."""
    def is_bad(end: float) -> bool:
        return percent([fact for at, fact in facts.items() if end - WINDOW < at <= end]) < 100 * NEARLY_ALL

    return max((at for at, fact in facts.items() if not fact and is_bad(at)), default=begin) - begin
