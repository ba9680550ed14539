"""A blocking connection to a node. `until` is always a reading of the Clock that comes with it."""

import contextlib
import errno
import os
import select
import socket
import ssl
import time
from collections.abc import Callable
from typing import Any

from ._requests import KEEPALIVE, OPENING, TRUSTED, WATCHING, Silence
from ._resp import decode

STEP = 0.005  # seconds; the shortest that a Clock waits at a time
SHORTAGES = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


def keep_alive(opened: Any) -> None:
    with contextlib.suppress(OSError, AttributeError):  # not every system has TCP_KEEPIDLE
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, KEEPALIVE)


def silence_of(error: BaseException, *, sent: bool) -> Silence:
    """For a connection that has failed."""
    if isinstance(error, socket.gaierror):  # a resolver without files may say that it does not know the name
        try:
            socket.socket().close()
        except OSError as cause:
            error = cause
    is_shortage = not sent and getattr(error, "errno", None) in SHORTAGES
    return Silence(sent, closed=not is_shortage, cause=str(error) or repr(error), is_shortage=is_shortage)


class Clock:
    """Counts the seconds that a node was waited for. A step counts as one however late it ends: a program that is busy itself, in
    other threads or greenlets, must not take its nodes for dead."""

    def __init__(self) -> None:
        self.spent = 0.0

    def wait[Result](self, until: float, step: Callable[[float], Result]) -> Result:
        """Repeats `step` while it raises TimeoutError after the seconds that it is given."""
        longest = STEP if until < 8 * STEP else WATCHING if until > 8 * WATCHING else until / 8
        while True:
            begun, left = time.monotonic(), until - self.spent
            seconds = longest if left > longest else max(0.001, left)
            try:
                result = step(seconds)
            except TimeoutError:
                self.spent += seconds
                if self.spent >= until:
                    raise
            else:
                self.spent += min(time.monotonic() - begun, seconds)
                return result


class Connection:
    def __init__(self, host: str, port: int, tls: ssl.SSLContext | None) -> None:
        self._host, self._tls = host, tls
        self._socket: socket.socket
        self._addresses: list[Any] = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
        self._unread = b""
        self._heard_at = 0.0
        self._is_open = False
        self.is_new = True
        self.unanswered = 0
        self._connect()

    def open(self, clock: Clock, until: float) -> None:
        """After a TimeoutError, another call goes on with it."""
        while not self._is_open:
            try:
                clock.wait(until, self._await_connection)
            except TimeoutError:
                if self._addresses:
                    self._socket.close()
                    self._connect()
                raise
            except OSError:
                if not self._addresses:
                    raise
                self._socket.close()
                self._connect()
                continue
            self._addresses = []
            if self._tls and not isinstance(self._socket, ssl.SSLSocket):
                self._socket = self._tls.wrap_socket(self._socket, server_hostname=self._host, do_handshake_on_connect=False)
            if self._tls:
                clock.wait(until, lambda seconds: self._within(seconds).do_handshake())
            self._is_open = True

    def may_still_open(self) -> bool:
        return not self._is_open and time.monotonic() - self._begun < OPENING

    def is_idle(self) -> bool:
        """Whether its node may have stopped, or a gateway may have forgotten it, since it opened or last answered."""
        return time.monotonic() > (self._begun + OPENING if self.is_new else self._heard_at + TRUSTED)

    def is_closed(self) -> bool:
        """A connection without requests is readable only then."""
        return self.await_either(0, writes=False)

    def send(self, request: bytes, commands: int, clock: Clock, until: float) -> None:
        self.is_new = False
        self.unanswered += commands
        unsent = memoryview(request)
        while unsent:
            unsent = unsent[clock.wait(until, lambda seconds: self._within(seconds).send(unsent)):]  # noqa: B023 (it is called at once)

    def receive(self, clock: Clock, until: float) -> object:
        while not (found := self._unread and decode(self._unread)):
            part = clock.wait(until, lambda seconds: self._within(seconds).recv(4096))
            if not part:
                raise ConnectionError("closed by the node")
            self._unread += part
        self._unread = self._unread[found[1]:]
        self.unanswered -= 1
        self._heard_at = time.monotonic()
        return found[0]

    def send_some(self, data: bytearray) -> int:
        """As many bytes as fit at once. A failure shows when reading."""
        try:
            return int(self._within(0).send(data))
        except OSError:
            return 0

    def receive_some(self) -> bytes:
        try:
            data: bytes = self._within(0).recv(1 << 16)
        except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            return b""
        if not data:
            raise ConnectionError("closed by the node")
        return data

    def stop_sending(self) -> None:
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self._socket, socket.SHUT_WR)  # an SSLSocket's own would stop decrypting

    def close(self) -> None:
        self._socket.close()

    def _connect(self) -> None:
        """Begins with the next address."""
        family, kind, protocol, _, address = self._addresses.pop(0)
        try:
            self._socket = socket.socket(family, kind, protocol)
        except OSError:
            if not self._addresses:
                raise
            self._connect()
            return
        self._begun, self._timeout = time.monotonic(), 0.0
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        keep_alive(self._socket)
        self._error = self._socket.connect_ex(address)

    def _await_connection(self, seconds: float) -> None:
        if self._error in (errno.EINPROGRESS, errno.EWOULDBLOCK):
            if not self.await_either(seconds, writes=True):
                raise TimeoutError("no connection in time")
            self._error = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if self._error:
            raise ConnectionError(self._error, os.strerror(self._error))

    def await_either(self, seconds: float, *, writes: bool) -> bool:
        """Returns whether it can read or, if it `writes`, write."""
        if not hasattr(select, "poll"):  # Windows
            return any(select.select([self._socket], [self._socket] * writes, [self._socket], seconds))
        poll = select.poll()
        poll.register(self._socket, select.POLLIN | select.POLLOUT * writes)
        return bool(poll.poll(1000 * seconds))

    def _within(self, seconds: float) -> Any:
        if seconds != self._timeout:
            self._timeout = seconds
            self._socket.settimeout(seconds)
        return self._socket
