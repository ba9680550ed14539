"""Relays in front of the nodes' Redis ports, which can hold back, drop or replace the answer to one request."""

import contextlib
import re
import select
import socket
import threading
import typing
from collections.abc import Iterator

from lib.nodes import HOST, PATIENCE

CHARGING = (b"BRIGADE.ACQUIRE", b"CL.THROTTLE")
INSTEAD = {"unavailable": b"-UNAVAILABLE no leader\r\n", "rejected": b"-ERR no such limit\r\n",
           "no rights": b"-UNAVAILABLE no rights\r\n", "behind": b"-ERR no such limit\r\n",
           "busy": b"*7\r\n:0\r\n:100\r\n$8\r\nshop-one\r\n$11\r\nserver_busy\r\n*0\r\n$-1\r\n$-1\r\n",
           "full queue": b"-UNAVAILABLE too many requests wait for this limit: this is not charged, ask another node (limit wait-slots)\r\n"}
PROMISE = b"*8\r\n:0\r\n:0\r\n:1\r\n$4\r\nnone\r\n$-1\r\n$-1\r\n$-1\r\n$5\r\nempty\r\n"


class Fault:
    """What happens to the next acquire or throttle.

    late: its answer is held until release(). stalled: so is the request, as at a paused node. lost: the connection is closed in
    place of the answer. uncertain: the answer is replaced by -UNCERTAIN. crash: the relay ends, and the request never arrives.
    late crash: the relay ends in place of the answer. late loss: the connection is closed at release(), in place of the answer.
    dropped: the connection is closed, and the request never arrives. unavailable, rejected: the relays answer -UNAVAILABLE or
    -ERR by themselves until release(). behind: one relay does the latter once, as a node that has not heard of a new limit.
    no rights: one relay answers once as a node without a majority does.
    frozen: the relay answers nothing more until release(), on any connection.
    frozen late: the same, after the node has decided. full queue: the relay answers as a node of an earlier release does.
    busy: the relay refuses a BRIGADE.ACQUIREALL as a ceiling does.
    """

    def __init__(self, kind: str) -> None:
        self.kind, self.answer = kind, b""
        self.client: socket.socket | None = None
        self.struck, self.answered, self.released = threading.Event(), threading.Event(), threading.Event()

    def is_withdrawn(self) -> bool:
        """Whether the client has ended its sending side."""
        return bool(select.select([self.client], [], [], 0)[0]) and not self.client.recv(1, socket.MSG_PEEK)

    def release(self) -> bool:
        """Returns whether a request met this fault, and its node decided it if it arrived."""
        self.released.set()
        if self.kind in ("dropped", *INSTEAD):
            return self.struck.is_set()
        return self.struck.wait(1) and self.answered.wait(PATIENCE) and self.answer.startswith(b"*")


class Exchange(typing.NamedTuple):
    address: str  # of the relay
    is_remote: bool  # its connection has said CLIENT REMOTE
    command: bytes
    answer: bytes


class Relays:
    def __init__(self, targets: list[tuple[str, int]]) -> None:
        self.faults: list[Fault] = []
        self.decisions: list[bytes] = []  # of the nodes, about the acquires and throttles since arm()
        self.commands: list[bytes] = []  # all that clients have sent
        self.exchanges: list[Exchange] = []  # all that nodes have answered
        self.settles = threading.Event()  # while it is clear, settlements are held
        self.settles.set()
        self.reports = threading.Event()  # while it is clear, reports of undecided calls are held
        self.reports.set()
        self.greets = threading.Event()  # while it is clear, PINGs are held
        self.greets.set()
        self.is_down = False  # connections are closed at their next command
        self.unreachable: set[str] = set()  # the same, for the relays with these addresses
        self.hung_up = 0  # connections that were closed for either reason
        self._frozen: dict[str, Fault] = {}  # by address
        self.rejects_call = self.rejects_slot = self.rejects_several = self.rejects_pause = False  # as a node of an earlier release does
        self.rejects_route = self.rejects_reset = self.rejects_waited = self.rejects_queue = False  # likewise
        self.promises_slots = False  # a peek that finds no slot is told that its tokens are there in 1 ms
        self.is_queued = False  # each acquire says that it has waited for a minute at its server
        self.leader = b""  # the id of a node that all routes name as the leader of every shard; empty: they are true
        self._servers = [socket.create_server((HOST, 0)) for _ in targets]
        self.addresses = [f"{HOST}:{server.getsockname()[1]}" for server in self._servers]
        for server, target in zip(self._servers, targets, strict=True):
            threading.Thread(target=self._accept, args=(server, target), daemon=True).start()

    def arm(self, kind: str) -> Fault:
        self.faults[:], self.decisions = [Fault(kind)], []
        return self.faults[0]

    def close(self) -> None:
        for server in self._servers:
            _end(server)

    def _accept(self, server: socket.socket, target: tuple[str, int]) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(server, server.accept()[0], target), daemon=True).start()

    def _serve(self, server: socket.socket, client: socket.socket, target: tuple[str, int]) -> None:
        """One command at a time: the tests do not pipeline acquires."""
        with contextlib.suppress(OSError), client, socket.create_connection(target) as node:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            answers, address, is_remote = node.makefile("rb"), f"{HOST}:{client.getsockname()[1]}", False
            for command in _values(client.makefile("rb")):
                if self.is_down or address in self.unreachable:
                    self.hung_up += 1
                    break
                if address in self._frozen:
                    self._frozen[address].released.wait(PATIENCE)
                self.commands.append(command)
                if b"BRIGADE.SETTLE" in command:
                    self.settles.wait(PATIENCE)
                if b"BRIGADE.USED" in command:
                    self.reports.wait(PATIENCE)
                if b"PING" in command:
                    self.greets.wait(PATIENCE)
                if self.rejects_call and b"\r\nCALL\r\n" in command:
                    client.sendall(b"-ERR unknown command 'BRIGADE.USED'\r\n" if b"BRIGADE.USED" in command
                                   else b"-ERR unknown option 'CALL'; expected BRIGADE.ACQUIRE limit\r\n")
                    continue
                fault, decisions = None, []
                if any(word in command for word in CHARGING):
                    decisions = self.decisions
                    with contextlib.suppress(IndexError):
                        fault = self.faults.pop()
                        fault.client = client
                        fault.struck.set()
                kind = fault and fault.kind
                if kind == "crash":
                    _end(server)
                    break
                if kind == "dropped":
                    break
                if kind in INSTEAD:
                    if kind in ("unavailable", "rejected") and not fault.released.is_set():
                        self.faults.append(fault)
                    client.sendall(INSTEAD[kind])
                    continue
                if kind in ("frozen", "frozen late"):
                    self._frozen[address] = fault
                if kind in ("stalled", "frozen"):
                    fault.released.wait(PATIENCE)
                if self.rejects_slot and b"\r\nSLOT\r\n" in command:
                    client.sendall(b"-ERR unknown option 'SLOT'; expected BRIGADE.ACQUIRE limit\r\n")
                    continue
                if self.rejects_route and b"\r\nQUEUED\r\n" in command:
                    client.sendall(b"-ERR unknown option 'ROUTE'; expected BRIGADE.ACQUIRE limit\r\n")
                    continue
                if self.rejects_several and b"ACQUIREALL" in command:
                    client.sendall(b"-ERR unknown command 'BRIGADE.ACQUIREALL'; Brigade is a rate limiter\r\n")
                    continue
                if self.rejects_pause and b"BRIGADE.PAUSE" in command:
                    client.sendall(b"-ERR unknown command or wrong number of arguments for 'BRIGADE.PAUSE'\r\n")
                    continue
                if self.rejects_reset and b"BRIGADE.RESET" in command:
                    client.sendall(b"-ERR unknown command 'BRIGADE.RESET'; Brigade is a rate limiter\r\n")
                    continue
                if self.rejects_waited and b"\r\nWAITED\r\n" in command:
                    client.sendall(b"-ERR unknown option 'WAITED'; expected BRIGADE.ACQUIRE limit\r\n")
                    continue
                if self.rejects_queue and b"\r\nQUEUE\r\n" in command:
                    client.sendall(b"-ERR unknown option 'QUEUE'; expected BRIGADE.PEEK limit\r\n")
                    continue
                node.sendall(_queued(command) if self.is_queued and b"BRIGADE.ACQUIRE" in command else command)
                answer = next(_values(answers), b"")
                if not answer:  # the node has ended
                    break
                self.exchanges.append(Exchange(address, is_remote, command, answer))
                is_remote = is_remote or b"\r\nREMOTE\r\n" in command
                if answer.startswith(b"*"):
                    decisions.append(answer)
                if fault:
                    fault.answer = answer
                    fault.answered.set()
                if kind in ("late", "late loss", "frozen late"):
                    fault.released.wait(PATIENCE)
                if kind == "late crash":
                    _end(server)
                if kind in ("lost", "late crash", "late loss"):
                    break
                if self.promises_slots and b"BRIGADE.PEEK" in command and b"no_slot" in answer:
                    answer = PROMISE
                if self.leader and b"\r\nROUTE\r\n" in command:
                    answer = b"\r\n".join([*answer.split(b"\r\n")[:7], b"$%d" % len(self.leader), self.leader, b""])
                client.sendall(b"-UNCERTAIN may have been charged\r\n" if kind == "uncertain" else answer)
            client.shutdown(socket.SHUT_RDWR)


def _queued(command: bytes) -> bytes:
    count, _, words = command[1:].partition(b"\r\n")
    words, removed = re.subn(rb"\$\d\r\n(QUEUED|BUSY)\r\n\$\d+\r\n\d+\r\n", b"", words)
    return b"*%d\r\n%s$6\r\nQUEUED\r\n$5\r\n60000\r\n" % (int(count) + 2 - 2 * removed, words)


def _end(server: socket.socket) -> None:
    with contextlib.suppress(OSError):
        server.shutdown(socket.SHUT_RDWR)
    server.close()


def _values(stream) -> Iterator[bytes]:
    """Each value of the Redis protocol, as it was written."""
    while head := stream.readline():
        if head.startswith(b"*"):
            yield head + b"".join(next(_values(stream), b"") for _ in range(int(head[1:])))
        else:
            yield head + (stream.read(int(head[1:]) + 2) if head.startswith(b"$") and head != b"$-1\r\n" else b"")
