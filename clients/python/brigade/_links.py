"""The sockets of the wires on which calls wait: one kind for threads, and one for asyncio."""

import asyncio
import contextlib
import os
import socket
import threading
import typing
from collections.abc import Callable

from ._channel import Wire
from ._connection import Clock, Connection, keep_alive, silence_of
from ._requests import OPENING, Silence

LOOKING = 0.1  # seconds after which a thread looks for what is left to send
TIMER_STEP = 0.1  # seconds


class ThreadLink:
    """Its thread reads. Whoever has the wire's lock writes."""

    def __init__(self, wire: Wire) -> None:
        self._wire, self._unsent, self._is_closed = wire, bytearray(), False
        self._connection: Connection | None = None
        self._process = os.getpid()  # under gevent, a fork also copies the reader and the timers
        with contextlib.suppress(RuntimeError):  # the interpreter is ending, or has no thread left: the node will seem silent
            threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        try:
            with contextlib.closing(Connection(self._wire.node.host, self._wire.node.port, self._wire.node.tls)) as connection:
                connection.open(Clock(), OPENING)
                self._connection = connection
                while not self._is_closed and self._process == os.getpid():
                    with self._wire.lock:
                        self.write(b"")
                        data = connection.receive_some()
                    if data:
                        self._wire.receive(data)
                    else:
                        connection.await_either(LOOKING, writes=bool(self._unsent))
        except OSError as error:
            self._wire.end(Silence(sent=False, closed=False) if isinstance(error, TimeoutError) else silence_of(error, sent=False))

    def write(self, data: bytes) -> None:
        self._unsent += data
        if self._connection and self._unsent and self._process == os.getpid():
            del self._unsent[:self._connection.send_some(self._unsent)]

    def close(self) -> None:
        self._is_closed = True
        if self._connection and self._process == os.getpid():
            self._connection.stop_sending()


class StepTimer:
    """A step counts as one however late it ends: opening takes several turns of the loop, and those of a busy program are long."""

    def __init__(self, loop: asyncio.AbstractEventLoop, seconds: float, expire: Callable[[], None]) -> None:
        self._loop, self._expire = loop, expire
        self._step(seconds)

    def _step(self, left: float) -> None:
        if left > 0:
            self._timer = self._loop.call_later(min(left, TIMER_STEP), self._step, left - TIMER_STEP)
        else:
            self._expire()

    def cancel(self) -> None:
        self._timer.cancel()


class LoopLink(asyncio.Protocol):
    """All writes of one turn of the loop go out together."""

    def __init__(self, wire: Wire) -> None:
        self._wire, self._loop = wire, asyncio.get_running_loop()
        self._unsent: list[bytes] = []
        self._transport: typing.Any = None
        self._opening = self._loop.create_task(self._open())
        self._expiry = StepTimer(self._loop, OPENING, lambda: wire.end(Silence(sent=False, closed=False)))

    async def _open(self) -> None:
        try:
            await self._loop.create_connection(lambda: self, self._wire.node.host, self._wire.node.port, ssl=self._wire.node.tls)
        except TimeoutError:
            self._wire.end(Silence(sent=False, closed=False))
        except OSError as error:
            self._wire.end(silence_of(error, sent=False))

    def write(self, data: bytes) -> None:
        if not self._unsent and not self._loop.is_closed():
            self._loop.call_soon(self._flush)
        self._unsent.append(data)

    def _flush(self) -> None:
        if self._transport and not self._transport.is_closing():
            self._transport.write(b"".join(self._unsent))
            self._unsent = []

    def close(self) -> None:
        self._opening.cancel()
        self._expiry.cancel()
        if self._transport:
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport
        self._expiry.cancel()
        keep_alive(transport.get_extra_info("socket"))
        self._flush()

    def connection_lost(self, error: Exception | None) -> None:
        self._wire.end(silence_of(error or ConnectionError("closed by the node"), sent=False))

    def data_received(self, data: bytes) -> None:
        self._wire.receive(data)


def end_sending(transport: asyncio.BaseTransport) -> None:
    """A transport with TLS has no write_eof(), and uvloop's sockets have no shutdown()."""
    with contextlib.suppress(OSError, AttributeError), socket.socket(fileno=socket.dup(transport.get_extra_info("socket").fileno())) as copy:
        copy.shutdown(socket.SHUT_WR)
