"""A receiver for `brigade notices --post`, and that command with a real clock and none of the machine's proxies."""

import contextlib
import dataclasses
import email.message
import http.server
import itertools
import json
import os
import pathlib
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from lib.nodes import BRIGADE, HOST, PATIENCE, Node, ask

NAMES = (f"calls{number}" for number in itertools.count())


@dataclasses.dataclass
class Posted:
    path: str
    headers: email.message.Message
    body: bytes
    at: float
    status: int = 0

    @property
    def key(self) -> str:
        return json.loads(self.body)["key"]


@contextlib.contextmanager
def receiver(answer: Callable[[Posted], Any], tls: ssl.SSLContext | None = None) -> Iterator[tuple[int, list[Posted]]]:
    """Its port, and what it has answered. `answer` gives a status, or a status and headers."""
    seen: list[Posted] = []

    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            posted = Posted(self.path, self.headers, self.rfile.read(int(self.headers["Content-Length"])), time.monotonic())
            reply = answer(posted)
            posted.status, headers = reply if isinstance(reply, tuple) else (reply, {})
            seen.append(posted)
            self.send_response_only(posted.status)
            for name, value in {"Content-Length": "0", **headers}.items():
                self.send_header(name, value)
            self.end_headers()

    with http.server.HTTPServer((HOST, 0), Hook) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True) if tls else server.socket
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server.server_port, seen
        finally:
            server.shutdown()


def accepted(seen: list[Posted]) -> list[str]:
    return [one.key for one in seen if one.status < 300]


class Sender:
    """Has a limit of its own, and a cursor file."""

    def __init__(self, node: Node, folder: pathlib.Path) -> None:
        self.node, self.limit, self.cursor, self.rejected = node, next(NAMES), folder / "cursor", folder / "cursor.rejected"
        self.environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy") and not name.startswith("SSL_CERT")}
        node.cli("limit", "apply", "-", stdin=f"limits: [{{name: {self.limit}, per: key, window: year, burst: 100, mode: strict, notify_at: 80%}}]")

    def notify(self, *keys: str) -> None:
        for key in keys:
            assert ask(self.node, {"limit": self.limit, "key": key, "cost": 85})[0] == 200

    def command(self, url: str | int, *flags: Any) -> list[Any]:
        url = url if isinstance(url, str) else f"http://{HOST}:{url}/hook"
        return [BRIGADE, "notices", self.limit, "--node", self.node.http, "--cursor-file", self.cursor, "--post", url, *flags]

    def run(self, url: str | int, *flags: Any, within: tuple[Any, ...] = (), **variables: str) -> tuple[int, str]:
        done = subprocess.run([*within, *self.command(url, *flags)], env={**self.environment, **variables}, capture_output=True, text=True,
                              timeout=2 * PATIENCE, check=False)
        return done.returncode, done.stderr

    @contextlib.contextmanager
    def following(self, url: str | int) -> Iterator[None]:
        """It ends as in a crash."""
        with subprocess.Popen(self.command(url, "--follow"), env=self.environment) as follower:
            try:
                yield
                assert follower.poll() is None
            finally:
                follower.kill()

    def set_aside(self) -> list[str]:
        return [json.loads(line)["key"] for line in self.rejected.read_text().split("\n")[:-1]] if self.rejected.exists() else []
