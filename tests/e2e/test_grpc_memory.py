"""Unfinished calls on the Envoy port hold a bounded amount of memory, and one connection cannot use it up for the others."""

import contextlib
import pathlib
import socket
import struct
from collections.abc import Iterator

import pytest
from lib.nodes import HOST, PATIENCE, cluster, free_ports
from lib.protobuf import field, fields

MIB = 2**20
DATA, HEADERS, SETTINGS, PING, GOAWAY = 0, 1, 4, 6, 7
END_STREAM = ACK = 1
END_HEADERS = 4
FRAME_MAX = 16_384
OK, OVER_LIMIT = 1, 2
HEAD = {":method": "POST", ":scheme": "http", ":authority": "localhost", "content-type": "application/grpc",
        ":path": "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"}


class Connection:
    """HTTP/2 by hand, since no gRPC library leaves a call unfinished."""

    def __init__(self, opened: socket.socket) -> None:
        self.socket = opened
        self.replies = opened.makefile("rb")
        self.stream = -1
        self.codes: dict[int, int] = {}  # of the calls that are answered
        opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        opened.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0, b"")

    def send(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self.socket.sendall(len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload)

    def read(self) -> int:
        """Returns the kind of the next frame."""
        head = self.replies.read(9)
        if len(head) < 9 or head[3] == GOAWAY:
            raise ConnectionError(self.replies.read())
        payload = self.replies.read(int.from_bytes(head[:3]))
        if head[3] == DATA and payload:
            self.codes[int.from_bytes(head[5:])] = fields(payload[5:])[1][0]
        return head[3]

    def call(self, size: int, finished: bool) -> int | None:
        """Sends a call of about `size` bytes, or all but its last one. Returns its code, or None while the node holds it."""
        self.stream += 2
        head = b"".join(b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode()) for name, value in sorted(HEAD.items()))
        self.send(HEADERS, END_HEADERS, self.stream, head)
        message = field(1, "d") + field(2, field(1, field(1, "user") + field(2, "ann"))) + field(99, bytes(size))
        data = (struct.pack(">BI", 0, len(message)) + message)[:None if finished else -1]
        for at in range(0, len(data), FRAME_MAX):
            self.send(DATA, END_STREAM if finished and at + FRAME_MAX >= len(data) else 0, self.stream, data[at:at + FRAME_MAX])
            self.send(PING, 0, 0, bytes(8))  # once that is answered, the node has made room for the next frame
            while self.read() != PING:
                pass
            if self.stream in self.codes:
                break
        while finished and self.stream not in self.codes:
            self.read()
        return self.codes.get(self.stream)

    def hoard(self, size: int, most: int) -> int:
        """Leaves calls unfinished until one is refused. Returns how many the node holds."""
        return next((held for held in range(most) if self.call(size, False) == OVER_LIMIT), most)


@pytest.fixture
def connections(tmp_path: pathlib.Path) -> Iterator[Iterator[Connection]]:
    (tmp_path / "d.yaml").write_text("domain: d\ndescriptors: [{key: other, rate_limit: {unit: day, requests_per_unit: 5}}]\n")
    (port,) = free_ports(1)
    with cluster(1, "--shards", "1", "--envoy", f"{HOST}:{port}", "--envoy-config", tmp_path), contextlib.ExitStack() as opened:
        yield (Connection(opened.enter_context(socket.create_connection((HOST, port), PATIENCE))) for _ in range(100))


def test_one_connection_gets_a_quarter_and_leaves_room_for_large_calls(connections: Iterator[Connection]) -> None:
    hoarder, other = next(connections), next(connections)
    assert 14 <= hoarder.hoard(MIB, 64) <= 16
    assert other.call(3 * MIB, True) == OK
    assert hoarder.call(100, True) == OK


def test_all_together_get_half_for_large_calls_and_small_ones_go_on(connections: Iterator[Connection]) -> None:
    assert 30 <= sum(next(connections).hoard(MIB, 64) for _ in range(4)) <= 32
    other = next(connections)
    assert other.call(MIB, True) == OVER_LIMIT
    assert other.call(100, True) == OK


def test_beyond_the_ports_memory_a_hoarder_of_small_calls_is_closed(connections: Iterator[Connection]) -> None:
    other = next(connections)
    for _ in range(4):
        assert next(connections).hoard(16_000, 1000) == 1000
    with pytest.raises(ConnectionError):
        next(connections).hoard(16_000, 1000)
    assert other.call(100, True) == OK
