"""A blocking connection to a node. `ends` is always a reading of time.monotonic()."""

import contextlib
import select
import socket
import ssl
import time

from ._requests import TRUSTED
from ._resp import decode


class Connection:
    def __init__(self, host: str, port: int, tls: ssl.SSLContext | None, ends: float) -> None:
        self._socket = socket.create_connection((host, port), _left(ends))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self._socket.settimeout(_left(ends))
            self._socket = tls.wrap_socket(self._socket, server_hostname=host)
        self._poll = select.poll() if hasattr(select, "poll") else None  # Windows has none
        if self._poll:
            self._poll.register(self._socket, select.POLLIN)
        self._unread = b""
        self._heard_at = 0.0
        self._timed = False  # the socket's timeout was set just now
        self.is_new = True
        self.unanswered = 0

    def is_doubtful(self) -> bool:
        """Whether its node may have stopped since the last answer. An idle connection is readable only if it was closed."""
        if time.monotonic() - self._heard_at > TRUSTED:
            return True
        return bool(self._poll.poll(0) if self._poll else select.select([self._socket], [], [], 0)[0])

    def send(self, request: bytes, commands: int, ends: float) -> None:
        self.is_new, self._timed = False, True
        self.unanswered += commands
        self._socket.settimeout(_left(ends))
        self._socket.sendall(request)

    def receive(self, ends: float) -> object:
        while not (found := self._unread and decode(self._unread)):
            if not self._timed:
                self._socket.settimeout(_left(ends))
            self._timed = False
            part = self._socket.recv(4096)
            if not part:
                raise ConnectionError("closed by the node")
            self._unread += part
        self._unread = self._unread[found[1]:]
        self.unanswered -= 1
        self._heard_at = time.monotonic()
        return found[0]

    def stop_sending(self) -> None:
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self._socket, socket.SHUT_WR)  # an SSLSocket's own would stop decrypting

    def close(self) -> None:
        self._socket.close()


def _left(ends: float) -> float:
    return max(0.001, ends - time.monotonic())
