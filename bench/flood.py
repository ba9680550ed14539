"""Offers more requests than servers can answer, by the Redis protocol, HTTP or gRPC."""

import collections
import contextlib
import itertools
import re
import resource
import select
import socket
import struct
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

KEYS = 10_000
GRPC_METHOD = b"/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"
SLOT = re.compile(rb"\$\d+\r\n(?:[0-9a-f]+-){3}[0-9a-f]+\r\n")


@dataclass(frozen=True)
class Kind:
    """The request for a key, and how a reply with a decision begins. gRPC has no such text."""

    request: Callable[[str], bytes]
    decided: tuple[bytes, ...] = ()
    settles: bool = False
    keys: int = KEYS


def redis(command: str, reply: bytes = b"*5\r\n", settles: bool = False, keys: int = KEYS) -> Kind:
    def request(key: str) -> bytes:
        words = command.format(key=key).encode().split()
        return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)

    return Kind(request, (reply,), settles, keys)


def http(limit: str) -> Kind:
    def request(key: str) -> bytes:
        body = f'{{"limit":"{limit}","key":"{key}"}}'
        return f"POST /v1/acquire HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()

    return Kind(request, (b"HTTP/1.1 200", b"HTTP/1.1 429"))


def envoy(domain: str, entry: str) -> Kind:
    def part(number: int, data: bytes) -> bytes:
        return bytes([number << 3 | 2, len(data)]) + data

    def request(key: str) -> bytes:
        message = part(1, domain.encode()) + part(2, part(1, part(1, entry.encode()) + part(2, key.encode())))
        return struct.pack(">BI", 0, len(message)) + message

    return Kind(request)


class Connection:
    def __init__(self, port: int, kind: Kind) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setblocking(False)
        self.kind = kind
        self.unanswered = self.settled = 0
        self.unsent = b""
        self.rest = b""

    def flush(self) -> None:
        with contextlib.suppress(BlockingIOError):
            self.unsent = self.unsent[self.socket.send(self.unsent):]

    def add(self, requests: Sequence[bytes]) -> None:
        self.unsent += b"".join(requests)

    def count(self, data: bytes) -> tuple[int, int]:
        """Returns how many replies these bytes have with a decision, and without."""
        lines, newline, self.rest = (self.rest + data).rpartition(b"\n")
        lines += newline
        if self.kind.settles:
            self.unsent += b"".join(b"*3\r\n$14\r\nBRIGADE.SETTLE\r\n%s$1\r\n1\r\n" % one for one in SLOT.findall(lines))
            self.settled += lines.count(b"*2\r\n")
        return sum(map(lines.count, self.kind.decided)), lines.count(b"-UN") + lines.count(b"HTTP/1.1 503")


class GrpcConnection(Connection):
    """Needs no flow control of its own: all open calls together are smaller than the server's window."""

    def __init__(self, port: int, kind: Kind) -> None:
        super().__init__(port, kind)
        self.streams = itertools.count(1, 2)
        self.decided: set[bytes] = set()
        self.unsent = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + self.frame(4, 0, 0, b"") + self.frame(8, 0, 0, struct.pack(">I", 1 << 30))
        # The first call adds :authority, :path and content-type to HPACK's table.
        self.head = b"\x83\x86\x41\x01b\x44" + bytes([len(GRPC_METHOD)]) + GRPC_METHOD + b"\x5f\x10application/grpc"

    @staticmethod
    def frame(kind: int, flags: int, stream: int, data: bytes) -> bytes:
        return struct.pack(">IBI", len(data) << 8 | kind, flags, stream) + data

    def add(self, requests: Sequence[bytes]) -> None:
        for request, stream in zip(requests, self.streams, strict=False):
            self.unsent += self.frame(1, 4, stream, self.head) + self.frame(0, 1, stream, request)
            self.head = b"\x83\x86\xc0\xbf\xbe"

    def count(self, data: bytes) -> tuple[int, int]:
        data, at, counts = self.rest + data, 0, [0, 0]
        while at + 9 <= len(data) and (end := at + 9 + int.from_bytes(data[at:at + 3], "big")) <= len(data):
            kind, flags, stream = data[at + 3], data[at + 4], data[at + 5:at + 9]
            if kind == 0:
                self.decided.add(stream)
            elif kind == 3 or (kind == 1 and flags & 1):
                counts[stream not in self.decided] += 1
                self.decided.discard(stream)
            at = end
        self.rest = data[at:]
        return counts[0], counts[1]


class Flood(contextlib.ExitStack):
    """Connections that each send `depth` requests at once, and more when all of those are answered."""

    def __init__(self, ports: Sequence[int], kind: Kind, connections: int, depth: int) -> None:
        super().__init__()
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        requests = [kind.request(f"user:{i % kind.keys}") for i in range(KEYS)]
        self.batches = itertools.cycle([requests[i:i + depth] for i in range(0, KEYS, depth)])
        self.poll = self.enter_context(select.epoll())
        self.all: dict[int, Connection] = {}
        for i in range(connections):
            one = (Connection if kind.decided else GrpcConnection)(ports[i % len(ports)], kind)
            self.all[self.enter_context(one.socket).fileno()] = one
            self.poll.register(one.socket, select.EPOLLIN)
        self.idle = collections.deque(self.all.values())
        self.decided = self.undecided = 0
        self.settles = kind.settles

    def offer(self, rate: float, seconds: float) -> float:
        """Returns the decisions a second. A request that finds no idle connection waits for one."""
        began, before, sent = time.monotonic(), self.done(), 0
        while (elapsed := time.monotonic() - began) < seconds:
            while self.idle and sent <= rate * elapsed:
                one, batch = self.idle.popleft(), next(self.batches)
                one.unanswered = len(batch)
                sent += len(batch)
                one.add(batch)
                one.flush()
            self.receive()
        return (self.done() - before) / elapsed

    def done(self) -> float:
        """A slot's decision and its settlement count half each, since deep pipelines send seconds of each in turn."""
        return (self.decided + sum(one.settled for one in self.all.values())) / 2 if self.settles else self.decided

    def receive(self) -> None:
        for descriptor, _ in self.poll.poll(0.002):
            one = self.all[descriptor]
            if not (data := one.socket.recv(1 << 16)):
                raise ConnectionError("a server has closed a connection")
            decided, undecided = one.count(data)
            self.decided += decided
            self.undecided += undecided
            one.unanswered -= decided + undecided
            if one.unsent:
                one.flush()
            if decided + undecided and not one.unanswered:
                self.idle.append(one)

    def finish(self, within: float) -> None:
        """Waits for all replies."""
        ends = time.monotonic() + within
        while len(self.idle) < len(self.all):
            if time.monotonic() > ends:
                raise TimeoutError(f"{len(self.all) - len(self.idle)} connections lack replies")
            self.receive()
