"""A service whose requests stay in flight for as long as a test wants, and a visitor who can leave in the middle of one."""

import collections
import contextlib
import http.client
import http.server
import socket
import threading

from lib.nodes import HOST, PATIENCE, until


class HeldService(http.server.ThreadingHTTPServer):
    """/status/N answers N. A path with /hold/ answers 200 after release(PATH). /grpc/N, /tokens/N and /reason/N put N in a header."""

    request_queue_size = 64

    def __init__(self):
        super().__init__((HOST, 0), Handler)
        self.address = f"{HOST}:{self.server_port}"
        self.arrived = set()
        self.gates = collections.defaultdict(threading.Event)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def await_request(self, path):
        until(lambda: path in self.arrived, f"{path} reaches the service")

    def release(self, path):
        self.gates[path].set()

    def handle_error(self, *_):
        """Callers hang up on purpose."""


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length") or 0))
        gate = self.server.gates[self.path]
        self.server.arrived.add(self.path)
        if "/hold/" in self.path:
            gate.wait(PATIENCE)
        self.send_response(int(self.path.partition("/status/")[2][:3] or 200))
        for part, header in (("/grpc/", "Grpc-Status"), ("/tokens/", "X-Tokens"), ("/reason/", "Brigade-Reason")):
            if part in self.path:
                self.send_header(header, self.path.partition(part)[2])
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_POST = do_GET

    def log_message(self, *_):
        pass


def begin_visit(port, path, headers=None, body=None):
    """Sends the request. Closing the result is the visitor leaving."""
    connection = http.client.HTTPConnection(HOST, port, timeout=PATIENCE)
    connection.request("POST" if body else "GET", path, body, headers or {})
    return connection


def end_visit(connection):
    """The status, after the whole answer."""
    with contextlib.closing(connection):
        reply = connection.getresponse()
        reply.read()
        return reply.status


def visit(port, path, headers=None, body=None):
    return end_visit(begin_visit(port, path, headers, body))


def answers(port, path="/status/200"):
    with contextlib.suppress(OSError, http.client.HTTPException):
        return visit(port, path)
    return None


def would_admit(node, limit, key=None):
    """Takes nothing."""
    with socket.create_connection(node.redis, PATIENCE) as connection, connection.makefile() as reply:
        connection.sendall(f"BRIGADE.PEEK {limit} {f'KEY {key}' if key else ''}\r\n".encode())
        return reply.readline().startswith("*") and reply.readline().strip() == ":1"
