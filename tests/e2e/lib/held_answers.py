"""A relay between a proxy and Brigade that can hold Brigade's answers back."""

import contextlib
import socket
import threading
import time
from collections.abc import Iterator

from lib.nodes import HOST, PATIENCE


class HeldAnswers:
    def __init__(self) -> None:
        self.flowing = threading.Event()
        self.flowing.set()
        self.cut = False  # answers are replaced by the end of their connection
        self.cut_after_s = 0.0

    def relay(self, port: int) -> int:
        """A port that leads to this one."""
        listener = socket.create_server((HOST, 0))
        threading.Thread(target=self.accept, args=(listener, port), daemon=True).start()
        return listener.getsockname()[1]

    @contextlib.contextmanager
    def held(self) -> Iterator[None]:
        self.flowing.clear()
        try:
            yield
        finally:
            self.flowing.set()

    def accept(self, listener: socket.socket, port: int) -> None:
        with listener, contextlib.suppress(OSError):
            while True:
                proxy, node = listener.accept()[0], socket.create_connection((HOST, port))
                for ends in ((proxy, node, False), (node, proxy, True)):
                    threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source: socket.socket, sink: socket.socket, answers: bool) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (data := source.recv(65536)) and not (answers and self.cut):
                if answers:
                    self.flowing.wait(PATIENCE)
                sink.sendall(data)
            time.sleep(self.cut_after_s if answers else 0)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_WR)
