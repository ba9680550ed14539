"""Web servers that a test stops, starts and freezes, and visitors who keep asking a balancer."""

import concurrent.futures
import contextlib
import http.client
import http.server
import itertools
import socket
import threading
import time
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from lib.nodes import HOST, PATIENCE, free_ports, until

BODY = b"order" * 1000
VISITORS = 16  # more than there are servers, so that a stopped one has the fewest requests
WORK = 0.04  # seconds


class Handler(http.server.BaseHTTPRequestHandler):
    """Answers /N with the status N, /crash by closing the connection, and /heavy as a gate answers a customer who floods it."""

    protocol_version = "HTTP/1.1"
    server: WebServer

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        self.server.received.append(self.headers["X-Visit"])
        if self.server.is_frozen:
            self.server.held.append(self.headers["X-Visit"])
            self.rfile.read()
        if self.server.is_frozen or self.path == "/crash":
            self.close_connection = True
            return
        time.sleep(self.server.work)
        if self.path == "/heavy" and self.server.is_pool_full:
            self.wfile.write(b"HTTP/1.1 503 -\r\nBrigade-Reason: pool_busy\r\nRetry-After: 1\r\nContent-Length: 0\r\n\r\n")
            return
        status = int(self.path[1:].replace("heavy", "200")) if body == (b"" if self.command == "GET" else BODY) else 400
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: 6\r\n\r\nserved" % status)

    do_POST = do_GET


class WebServer:
    def __init__(self) -> None:
        (self.port,) = free_ports(1)
        self.received: list[str] = []  # the names of visits
        self.held: list[str] = []  # those that came while it was frozen
        self.is_frozen = self.is_pool_full = False
        self.work = WORK
        self.sockets: list[socket.socket] = []  # the listener comes first
        self.start()

    def start(self) -> None:
        self.stop()
        self.sockets = [socket.create_server((HOST, self.port))]
        self.acceptor = threading.Thread(target=self._accept, daemon=True)
        self.acceptor.start()

    def stop(self) -> None:
        for one in self.sockets:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
            self.acceptor.join()
            one.close()
        self.sockets = []

    def switch_off(self) -> None:
        """Nothing answers a new connection, because the listen queue is full."""
        self.stop()
        self.sockets = [socket.create_server((HOST, self.port), backlog=0), socket.socket()]
        self.sockets[1].setblocking(False)
        self.sockets[1].connect_ex((HOST, self.port))

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection, address = self.sockets[0].accept()
                self.sockets.append(connection)
                threading.Thread(target=self._serve, args=(connection, address), daemon=True).start()

    def _serve(self, connection: socket.socket, address: tuple[str, int]) -> None:
        with contextlib.suppress(OSError), connection:
            Handler(connection, address, self)


@contextlib.contextmanager
def web_servers(count: int) -> Iterator[list[WebServer]]:
    servers = [WebServer() for _ in range(count)]
    try:
        yield servers
    finally:
        for server in servers:
            server.stop()


def visit(port: int, method: str = "GET", path: str = "/200", key: str = "alice", name: str = "-") -> tuple[int, str | None]:
    """Returns the status and Brigade-Reason."""
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request(method, path, None if method == "GET" else BODY, {"X-Customer": key, "X-Visit": name})
        reply = connection.getresponse()
        body, reason = reply.read(), reply.headers["Brigade-Reason"]
    assert reason not in ("server_busy", "pool_busy") or int(reply.headers["Retry-After"]) > 0
    assert (body == b"served") == (path == f"/{reply.status}" or reply.status == 200), body
    assert "Brigade-Try" not in reply.headers
    return reply.status, reason


class Visit(NamedTuple):
    name: str
    request: str  # such as "GET /200"
    status: int
    reason: str | None


class Traffic:
    """Its visitors make the requests in turn."""

    def __init__(self, port: int, requests: Sequence[str]) -> None:
        self.port = port
        self.visits: list[Visit] = []
        self.open: set[str] = set()
        self.is_over = False
        self._next = enumerate(itertools.cycle(requests))
        self._gate = threading.Lock()

    def keep_visiting(self) -> None:
        while not self.is_over:
            with self._gate:
                number, request = next(self._next)
                self.open.add(name := str(number))
            self.visits.append(Visit(name, request, *visit(self.port, *request.split(), name=name)))
            self.open.remove(name)

    def go_on(self, count: int) -> None:
        enough = len(self.visits) + count
        until(lambda: len(self.visits) >= enough, f"{count} more visits have ended")

    @contextlib.contextmanager
    def none_on_its_way(self, held: Sequence[str] = ()) -> Iterator[None]:
        """A request that meets a closing connection counts as sent, and may fail. So servers stop in such a gap."""
        with self._gate:
            until(lambda: self.open <= set(held), "the open visits have ended")
            yield

    def answers(self, request: str) -> set[tuple[int, str | None]]:
        return {(one.status, one.reason) for one in self.visits if one.request == request}


@contextlib.contextmanager
def traffic(port: int, *requests: str, at_once: int = VISITORS) -> Iterator[Traffic]:
    running = Traffic(port, requests)
    with concurrent.futures.ThreadPoolExecutor(at_once) as threads:
        visitors = [threads.submit(running.keep_visiting) for _ in range(at_once)]
        try:
            yield running
        finally:
            running.is_over = True
            for visitor in visitors:
                visitor.result()
