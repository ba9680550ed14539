"""The visitors of row 51."""
import collections
import random
import re
import select
import socket
import struct
import time
from collections.abc import Sequence
from dataclasses import dataclass

from measure import CannotRun
from servers import HOST

MOST_OPEN = 48  # requests; later ones are sent late
PATIENCE_S = 30
SO_TIMESTAMPNS, TIMESPEC = 35, struct.Struct("ll")


@dataclass
class Visit:
    port: int
    sent: float
    answer: bytes = b""  # in lower case
    ms: float = 0  # until the kernel had the answer, so without the time that this process takes to wake

    def read(self, connection: socket.socket) -> bool:
        """Returns whether the answer is complete."""
        more, stamps, _, _ = connection.recvmsg(4096, socket.CMSG_SPACE(TIMESPEC.size))
        if not more:
            raise CannotRun("an application hung up")
        seconds, nanoseconds = TIMESPEC.unpack(stamps[0][2]) if stamps else (time.time(), 0)
        self.ms = 1000 * (seconds - self.sent + nanoseconds / 1e9)
        self.answer += more.lower()
        head = re.search(rb"content-length: (\d+).*?\r\n\r\n", self.answer, re.DOTALL)
        return head is not None and len(self.answer) >= head.end() + int(head[1])


class Visitors:
    """They keep their connections."""

    def __init__(self) -> None:
        self._idle: dict[int, list[socket.socket]] = collections.defaultdict(list)
        self._open: dict[socket.socket, Visit] = {}

    def visit(self, ports: Sequence[int], customers: Sequence[str], seconds: float) -> list[list[Visit]]:
        """Each port gets a request of each customer, at random times of its own within `seconds`."""
        begun = time.monotonic()
        visits: dict[int, list[Visit]] = {port: [] for port in ports}
        for due, port, customer in sorted((begun + random.uniform(0, seconds), port, one) for port in ports for one in customers):
            self._read(due, MOST_OPEN - 1)
            connection = self._idle[port].pop() if self._idle[port] else socket.create_connection((HOST, port))
            connection.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
            self._open[connection] = Visit(port, time.time())
            connection.sendall(f"GET /items/7 HTTP/1.1\r\nHost: shop\r\nX-Customer: {customer}\r\n\r\n".encode())
            visits[port].append(self._open[connection])
        self._read(begun + seconds, 0)
        return list(visits.values())

    def close(self) -> None:
        for connections in (self._open, *self._idle.values()):
            for connection in connections:
                connection.close()

    def _read(self, until: float, most_open: int) -> None:
        """Uses select, because epoll rounds its timeout to milliseconds, which would send requests in bunches."""
        while (left := until - time.monotonic()) > 0 or len(self._open) > most_open:
            ready, _, _ = select.select(self._open, [], [], left if left > 0 else PATIENCE_S)
            if not ready and left <= 0:
                raise CannotRun(f"an application did not answer within {PATIENCE_S} s")
            for connection in ready:
                if self._open[connection].read(connection):
                    self._idle[self._open.pop(connection).port].append(connection)
