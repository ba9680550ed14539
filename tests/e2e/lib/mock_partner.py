"""The service that examples/partner.py calls, and the files that docs/waiting.md shows. bench/run uses them too."""

import contextlib
import http.server
import json
import math
import pathlib
import random
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

from lib.shown_commands import parts, shown_file

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGE = ROOT / "docs/waiting.md"
REQUESTS, TOKENS = 600, 600_000  # the quota for a minute
MINUTE = 60


def page_files() -> dict[str, str]:
    return {name: text for kind, text, *_ in parts(PAGE.read_text()) if kind == "```" and (name := shown_file(text))}


class Call(NamedTuple):
    at: float  # by time.monotonic()
    prompt: str
    tokens: int


class Partner(http.server.ThreadingHTTPServer):
    """Answers 429 to a call that would exceed the quota in a fixed or a sliding minute. A reply has up to half of `max_tokens`,
    and counts when its call arrives. `latency` has the least and the most seconds of a call."""

    request_queue_size = 128

    def __init__(self, latency: tuple[float, float]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/"
        self.latency = latency
        self.begun = time.monotonic()
        self.served: list[Call] = []
        self.refused: list[Call] = []
        self.sudden_waits: list[int] = []  # the next calls get a 429 with these values of Retry-After
        self.lock = threading.Lock()

    def windows(self, now: float) -> dict[str, list[Call]]:
        sliding = [call for call in self.served if now - MINUTE < call.at <= now]
        return {"fixed": [call for call in sliding if call.at >= now - (now - self.begun) % MINUTE], "sliding": sliding}

    def take(self, prompt: str, tokens: int) -> int:
        """Returns the seconds of Retry-After, or 0 if the call is served."""
        with self.lock:
            call = Call(time.monotonic(), prompt, tokens)
            wait = self.sudden_waits.pop(0) if self.sudden_waits else 0
            for calls in self.windows(call.at).values():
                if len(calls) >= REQUESTS or sum(one.tokens for one in calls) + tokens > TOKENS:
                    wait = max(wait, math.ceil(calls[0].at + MINUTE - call.at))
            (self.refused if wait else self.served).append(call)
            return wait

    def fullest(self, window: str) -> int:
        """The most tokens in any "fixed" or "sliding" minute."""
        return max(sum(one.tokens for one in self.windows(call.at)[window]) for call in self.served)


class Handler(http.server.BaseHTTPRequestHandler):
    server: Partner

    def do_POST(self) -> None:
        asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        tokens = len(asked["prompt"]) // 4 + random.randint(1, asked["max_tokens"] // 2)
        if wait := self.server.take(asked["prompt"], tokens):
            self.send_response(429)
            self.send_header("Retry-After", str(wait))
            self.end_headers()
            return
        time.sleep(random.uniform(*self.server.latency))
        with contextlib.suppress(ConnectionError):  # its worker was stopped
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"text": "Hello.", "tokens": tokens}).encode())

    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def serving(latency: tuple[float, float] = (0, 0)) -> Iterator[Partner]:
    with Partner(latency) as partner:
        threading.Thread(target=partner.serve_forever, args=(0.1,), daemon=True).start()
        try:
            yield partner
        finally:
            partner.shutdown()
