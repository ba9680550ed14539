"""A worker of rows 45 and 53: partner_worker.py MAX_TOKENS [REDIS_PORT REQUESTS TOKENS SECONDS]

After SIGUSR1, makes 30 calls at a time with examples/ai_api/provider.py, and prints a line for each that has failed.
With a port, window.lua in that Redis takes the place of Brigade.
"""
import importlib
import pathlib
import random
import signal
import sys
import threading
import time
import urllib.request
import uuid
from types import SimpleNamespace
from typing import Any

from redis_rows import Client

CALLS = 30
POLL_S = 0.5  # on average


class RedisWindow(threading.local):
    """Has the methods of Brigade's client that the example calls, and a connection for each thread."""

    def __init__(self, port: str, *window: str) -> None:
        self.redis, self.window = Client(int(port)), window
        self.script = self.redis.ask("SCRIPT", "LOAD", pathlib.Path(__file__).with_name("window.lua").read_text())

    def run(self, *words: str) -> bool:
        return bool(int(self.redis.ask("EVALSHA", self.script, "2", "times", "costs", *words)))

    def acquire_all(self, needs: list[dict[str, Any]], wait_ms: int) -> SimpleNamespace:
        call, deadline = uuid.uuid4().hex, time.monotonic() + wait_ms / 1000
        while not self.run("reserve", call, str(needs[1]["cost"]), *self.window):
            if time.monotonic() > deadline:
                return SimpleNamespace(admitted=False, reason="empty")
            time.sleep(random.uniform(0, 2 * POLL_S))
        return SimpleNamespace(admitted=True, results=[None, call])

    def settle(self, call: str, cost: int | None) -> None:
        if cost is not None:
            self.run("settle", call, str(cost))

    def pause(self, _limit: str, for_ms: float) -> None:
        time.sleep(for_ms / 1000)


def work(provider: Any, max_tokens: int) -> None:
    while True:
        try:
            list(provider.complete("", max_tokens))
        except (provider.NoTurn, OSError) as error:
            print("failed:", error, flush=True)
            time.sleep(1)


def main(max_tokens: str, *redis: str) -> None:
    provider: Any = importlib.import_module("provider")  # on PYTHONPATH
    if redis:
        provider.client = RedisWindow(*redis)
    # Otherwise every thread loads the certificates between its first admission and its call, which then comes seconds late.
    urllib.request.install_opener(urllib.request.build_opener())
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    print("started", flush=True)
    signal.sigwait([signal.SIGUSR1])
    for _ in range(CALLS - 1):
        threading.Thread(target=work, args=(provider, int(max_tokens)), daemon=True).start()
    work(provider, int(max_tokens))


if __name__ == "__main__":
    main(*sys.argv[1:])
