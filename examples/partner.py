"""Calls a partner's API within its quota, from any number of workers: python3 partner.py

Apply partner.yaml first. LIMITER_NODES has the nodes' Redis addresses, with commas, and PARTNER_URL names the service.
Secured nodes also need LIMITER_TOKEN and LIMITER_CA.
"""

import collections
import json
import os
import ssl
import urllib.error
import urllib.request

from brigade import Client

tls = ssl.create_default_context(cafile=os.environ["LIMITER_CA"]) if "LIMITER_CA" in os.environ else None
# Fail closed: while no node decides, nobody calls the partner.
client = Client(os.environ["LIMITER_NODES"], undecided="refuse", token=os.environ.get("LIMITER_TOKEN"), tls=tls)
# The tokens and the max_tokens of the latest responses. The first pair is your guess.
responses = collections.deque([(1000, 4000)], maxlen=200)


def complete(prompt: str, max_tokens: int, wait_ms: int = 120_000) -> str:
    # Long and short responses even out, so the average use is charged and nothing is settled.
    used, allowed = map(sum, zip(*responses.copy(), strict=True))
    estimate = len(prompt) // 4 + max(1, max_tokens * used // allowed)
    body = json.dumps({"prompt": prompt, "max_tokens": max_tokens}).encode()
    for _ in range(5):
        turn = client.acquire_all([{"limit": "partner-requests"},
                                   {"limit": "partner-tokens", "cost": estimate}], wait_ms=wait_ms)
        if not turn.admitted:
            raise RuntimeError(f"no turn: {turn.reason or 'no node decided'}")
        try:
            with urllib.request.urlopen(os.environ["PARTNER_URL"], body, timeout=120) as response:
                reply = json.load(response)
        except urllib.error.HTTPError as error:
            if error.code != 429:
                raise
            # Every call names this limit, so pausing it stops all workers.
            client.pause("partner-requests", max(1, round(1000 * float(error.headers.get("Retry-After", 1)))))
        else:
            responses.append((reply["tokens"] - len(prompt) // 4, max_tokens))
            return str(reply["text"])
    raise RuntimeError("the partner keeps answering 429")


if __name__ == "__main__":
    print(complete("Say hello.", max_tokens=500))
