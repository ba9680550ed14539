"""The provider that examples/ai_api calls. bench/run uses it too."""

import contextlib
import dataclasses
import http.server
import json
import math
import pathlib
import random
import threading
import time
from collections.abc import Callable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[3]
EXAMPLE = ROOT / "examples/ai_api"
REQUESTS, TOKENS = 1000, 600_000  # the quota for a minute
MINUTE = 60


@dataclasses.dataclass
class Call:
    at: float  # by time.monotonic()
    prompt: str
    held: int  # the prompt and `max_tokens`
    used: int
    ended: float = math.inf

    def counted(self, now: float) -> int:
        return 0 if not self.at <= now < self.at + MINUTE else self.held if now < self.ended else self.used


class Partner(http.server.ThreadingHTTPServer):
    """Responds with 429 to a call that would exceed the quota in a sliding minute. A call counts from its arrival: with its `max_tokens`
    until it ends, and then with its real use. A reply has two pieces, and `latency` has the least and the most seconds between them."""

    request_queue_size = 256

    def __init__(self, latency: tuple[float, float]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/"
        self.latency = latency
        self.reply_tokens: Callable[[int], int] = lambda max_tokens: random.randint(1, max(1, max_tokens * 2 // 3))
        self.served: list[Call] = []
        self.refused: list[Call] = []
        self.sudden_waits: list[float] = []  # the next calls get a 429 with these values of Retry-After
        self.may_end = threading.Event()  # while it is clear, replies stop after their first piece
        self.may_end.set()
        self.is_endless = False  # replies repeat their first piece until the caller hangs up
        self.hang_ups = 0
        self.lock = threading.Lock()

    def take(self, prompt: str, max_tokens: int) -> tuple[Call, float]:
        """Also returns the seconds of Retry-After, or 0 if the call is served."""
        with self.lock:
            call = Call(time.monotonic(), prompt, len(prompt) // 4 + max_tokens, len(prompt) // 4 + self.reply_tokens(max_tokens))
            wait = self.sudden_waits.pop(0) if self.sudden_waits else 0
            window = [one for one in self.served if one.counted(call.at)]
            if len(window) >= REQUESTS or self.counted(call.at) + call.held > TOKENS:
                wait = max(wait, 1)
            (self.refused if wait else self.served).append(call)
            return call, wait

    def counted(self, now: float) -> int:
        return sum(call.counted(now) for call in self.served)


class Handler(http.server.BaseHTTPRequestHandler):
    server: Partner

    def do_POST(self) -> None:
        call, wait = self.server.take(**json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        try:
            self.send_response(429 if wait else 200)
            if wait:
                self.send_header("Retry-After", str(wait))
            self.end_headers()
            if not wait:
                self.send_piece("Hel", call.used // 2)
                while self.server.is_endless:
                    time.sleep(0.05)
                    self.send_piece("Hel", call.used // 2)
                time.sleep(random.uniform(*self.server.latency))
                self.server.may_end.wait()
                call.ended = time.monotonic()
                self.send_piece("lo.", call.used)
        except ConnectionError:
            self.server.hang_ups += 1

    def send_piece(self, text: str, tokens: int) -> None:
        self.wfile.write(json.dumps({"text": text, "tokens": tokens}).encode() + b"\n")

    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def serving(latency: tuple[float, float] = (0, 0)) -> Iterator[Partner]:
    with Partner(latency) as partner:
        threading.Thread(target=partner.serve_forever, args=(0.1,), daemon=True).start()
        try:
            yield partner
        finally:
            partner.may_end.set()
            partner.shutdown()
