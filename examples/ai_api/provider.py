"""Calls an AI provider within its limits, from any number of workers: python3 provider.py

Apply limits.yaml first. LIMITER_NODES has the nodes' Redis addresses, with commas. The service at PROVIDER_URL streams lines of JSON,
each with some `text` and the call's `tokens` so far.
"""

import json
import os
import urllib.error
import urllib.request
from collections.abc import Generator

from brigade import Client

TRIES = 5
# Fail closed: while no node decides, nobody calls the provider.
client = Client(os.environ["LIMITER_NODES"], undecided="refuse")


class NoTurn(Exception):
    """The provider's limits have not admitted the call."""


def most_tokens(prompt: str, max_tokens: int) -> int:
    """Count the prompt with your provider's tokenizer instead."""
    return len(prompt) // 4 + max_tokens


def complete(prompt: str, max_tokens: int, wait_ms: int = 180_000) -> Generator[tuple[str, int]]:
    """Yields each piece of the reply, with the call's tokens so far."""
    body = json.dumps({"prompt": prompt, "max_tokens": max_tokens}).encode()
    needs = [{"limit": "provider-requests"},
             {"limit": "provider-tokens", "cost": most_tokens(prompt, max_tokens), "reserve": True}]
    for _ in range(TRIES):
        turn = client.acquire_all(needs, wait_ms=wait_ms)
        if not turn.admitted:
            raise NoTurn(turn.reason or "no node decided")
        used = None  # a call that breaks off keeps its estimate, since the provider may go on with it
        try:
            with urllib.request.urlopen(os.environ["PROVIDER_URL"], body, timeout=120) as response:
                tokens = None
                for piece in map(json.loads, response):
                    tokens = piece["tokens"]
                    yield piece["text"], tokens
            used = tokens
            return
        except urllib.error.HTTPError as error:
            if error.code != 429:
                raise
            used = 0
            # Every call names this limit, so pausing it stops all workers.
            client.pause("provider-requests", 1000 * float(error.headers.get("Retry-After", 1)))
        finally:
            client.settle(turn.results[1], used)
    raise NoTurn("the provider keeps responding with 429")


if __name__ == "__main__":
    print("".join(text for text, _ in complete("Say hello.", max_tokens=500)))
