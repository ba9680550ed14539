"""Relays in front of the nodes' Redis ports, which can hold back, drop or replace the answer to one request."""

import contextlib
import queue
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
           "busy": b"*7\r\n:0\r\n:100\r\n$8\r\nshop-one\r\n$11\r\nserver_busy\r\n*0\r\n$-1\r\n$-1\r\n"}
TAGGED = re.compile(rb"\*(\d+)\r\n\$\d+\r\nBRIGADE\.TAG\r\n\$\d+\r\n(\d+)\r\n")
TAG = b"*3\r\n+TAG\r\n:%s\r\n"


class Fault:
    """What happens to the next acquire or throttle.

    late: its answer is held until release(). stalled: so is the request, as at a paused node. lost: the connection is closed in
    place of the answer. uncertain: the answer is replaced by -UNCERTAIN. crash: the relay ends, and the request never arrives.
    late crash: the relay ends in place of the answer. late loss: the connection is closed at release(), in place of the answer.
    dropped: the connection is closed, and the request never arrives. unavailable, rejected: the relays answer -UNAVAILABLE or
    -ERR by themselves until release(). behind: one relay does the latter once, as a node that has not heard of a new limit.
    no rights: one relay answers once as a node without a majority does.
    frozen: the relay answers nothing more until release(), on any connection.
    frozen late: the same, after the node has decided.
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


class _Upstream:
    """A relay's connection to its node. What no command waits for goes straight to the client."""

    def __init__(self, node: socket.socket, client: socket.socket) -> None:
        self.node, self.client, self.is_remote, self.has_ended = node, client, False, False
        self.answers: dict[bytes, queue.SimpleQueue[bytes]] = {b"": queue.SimpleQueue()}  # by tag
        self.writing = threading.Lock()
        self.faults: list[Fault] = []  # whose requests the node must decide even if the client has gone
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        with contextlib.suppress(OSError):
            for answer in values(self.node.makefile("rb")):
                found = re.fullmatch(rb"\*3\r\n\+TAG\r\n:(\d+)\r\n(.*)", answer, re.DOTALL)
                tag, answer = found.groups() if found else (b"", answer)
                if tag in self.answers and answer != b"+QUEUED\r\n":
                    self.answers[tag].put(answer)
                else:
                    self.reply(tag, answer)
        self.has_ended = True
        for answers in list(self.answers.values()):
            answers.put(b"")

    def reply(self, tag: bytes, answer: bytes) -> None:
        with self.writing:
            self.client.sendall(TAG % tag + answer if tag else answer)


class Relays:
    def __init__(self, targets: list[tuple[str, int]]) -> None:
        self.faults: list[Fault] = []
        self.decisions: list[bytes] = []  # of the nodes, about the acquires and throttles since arm()
        self.commands: list[bytes] = []  # all that clients have sent, without their tags, but for the next
        self.holds: list[bytes] = []  # each BRIGADE.HOLD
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
        """One command at a time, unless it has a tag: the tests do not pipeline other acquires."""
        with contextlib.suppress(OSError), client, socket.create_connection(target) as node:
            for one in (client, node):
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            upstream, address = _Upstream(node, client), f"{HOST}:{client.getsockname()[1]}"
            try:
                for command in values(client.makefile("rb")):
                    if self.is_down or address in self.unreachable:
                        self.hung_up += 1
                        break
                    if address in self._frozen:
                        self._frozen[address].released.wait(PATIENCE)
                    if b"\nBRIGADE.HOLD\r" in command or b"\nBRIGADE.CANCEL\r" in command:
                        self.holds += [command] * (b"HOLD" in command)
                        node.sendall(command)
                    elif not self._pass_on(server, upstream, address, command):
                        break
                client.shutdown(socket.SHUT_RDWR)
            finally:
                for fault in upstream.faults:
                    fault.answered.wait(PATIENCE)
                node.shutdown(socket.SHUT_RDWR)

    def _pass_on(self, server: socket.socket, upstream: _Upstream, address: str, sent: bytes) -> bool:
        """Returns whether the connection goes on."""
        found = TAGGED.match(sent)
        tag, command = (found[2], b"*%d\r\n" % (int(found[1]) - 2) + sent[found.end():]) if found else (b"", sent)
        self.commands.append(command)
        for word, gate in [(b"BRIGADE.SETTLE", self.settles), (b"BRIGADE.USED", self.reports), (b"PING", self.greets), (b"\nTAGS\r", self.greets)]:
            if word in command:
                gate.wait(PATIENCE)
        fault, decisions = None, []
        if any(word in command for word in CHARGING):
            decisions = self.decisions
            with contextlib.suppress(IndexError):
                fault = self.faults.pop()
                fault.client = upstream.client
                fault.struck.set()
        kind = fault and fault.kind
        if kind == "crash":
            _end(server)
        if kind in ("crash", "dropped"):
            return False
        if kind in ("unavailable", "rejected") and not fault.released.is_set():
            self.faults.append(fault)
        if kind in ("frozen", "frozen late"):
            self._frozen[address] = fault
        if kind in ("stalled", "frozen"):
            fault.released.wait(PATIENCE)
        if instead := INSTEAD.get(kind):
            upstream.reply(tag, instead)
            return True
        upstream.faults += [fault] if fault else []
        answers = upstream.answers.setdefault(tag, queue.SimpleQueue())
        if upstream.has_ended:
            return False
        upstream.node.sendall(_queued(sent) if self.is_queued and b"BRIGADE.ACQUIRE" in command else sent)

        def pass_back() -> bool:
            if not (answer := answers.get()):  # the node has ended
                return False
            self.exchanges.append(Exchange(address, upstream.is_remote, command, answer))
            upstream.is_remote = upstream.is_remote or b"\r\nREMOTE\r\n" in command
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
                return False
            if self.leader and b"\r\nROUTE\r\n" in command:
                answer = b"\r\n".join([*answer.split(b"\r\n")[:7], b"$%d" % len(self.leader), self.leader, b""])
            upstream.reply(tag, b"-UNCERTAIN may have been charged\r\n" if kind == "uncertain" else answer)
            return True

        def pass_back_or_end() -> None:
            with contextlib.suppress(OSError):
                if not pass_back():
                    upstream.client.shutdown(socket.SHUT_RDWR)

        if not (tag or b"\nWAIT\r" in command):
            return pass_back()
        threading.Thread(target=pass_back_or_end, daemon=True).start()  # the client may cancel it meanwhile
        return True


def _queued(command: bytes) -> bytes:
    count, _, words = command[1:].partition(b"\r\n")
    words, removed = re.subn(rb"\$\d\r\n(QUEUED|BUSY)\r\n\$\d+\r\n\d+\r\n", b"", words)
    return b"*%d\r\n%s$6\r\nQUEUED\r\n$5\r\n60000\r\n" % (int(count) + 2 - 2 * removed, words)


def _end(server: socket.socket) -> None:
    with contextlib.suppress(OSError):
        server.shutdown(socket.SHUT_RDWR)
    server.close()


def values(stream) -> Iterator[bytes]:
    """Each value of the Redis protocol, as it was written."""
    while head := stream.readline():
        if head.startswith(b"*"):
            yield head + b"".join(next(values(stream), b"") for _ in range(int(head[1:])))
        else:
            yield head + (stream.read(int(head[1:]) + 2) if head.startswith(b"$") and head != b"$-1\r\n" else b"")
