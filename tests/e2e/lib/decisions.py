"""Asks a node until it decides, since a busy machine can cause an election at any time. A refusal is a decision. A request
that may have been charged is repeated only if that cannot charge it again, and otherwise fails the test."""

import contextlib
import pathlib
import re
import urllib.request

from lib.nodes import PATIENCE, Redis, ask, until


def decided(node, body, path="/v1/acquire"):
    """Like `ask`, but never returns 503."""
    def attempt():
        status, _, answer = reply = ask(node, body, path)
        if status == 503 and answer["error"]["code"] == "uncertain":
            assert all("id" in one or one.get("cost") == 0 for one in body.get("all", [body])), (node.name, body, answer)
        return status != 503 and reply

    return until(attempt, f"{node.name} decides {body}")


def decided_by_redis(node, *words, lines):
    """Like `Redis.ask`, but never returns -UNAVAILABLE or -UNCERTAIN."""
    def attempt():
        reply = Redis(node.redis).ask(*words, lines=lines)
        assert reply, f"{node.name} did not answer {words}"
        if reply[0].startswith(b"-UNCERTAIN"):
            assert words[0] == "BRIGADE.PEEK" or "ID" in words, (node.name, words, reply)
        return not reply[0].startswith((b"-UNAVAILABLE", b"-UNCERTAIN")) and reply

    return until(attempt, f"{node.name} decides {words}")


def peek(node, limit, key=None, cost=1):
    """Whether the request would be admitted, and the tokens that are left. Takes nothing."""
    reply = decided_by_redis(node, "BRIGADE.PEEK", limit, *(("KEY", key) if key else ()), "COST", str(cost), lines=2)
    assert reply[0].startswith(b"*"), (limit, key, reply)
    return reply[1] == b":1\r\n", int(reply[2][1:])


def envoy_address(node):
    """HOST:PORT of the node's Envoy port, once that has its rules. It gets them some time after the node is ready."""
    def healthy():
        since_start = pathlib.Path(node.log).read_bytes()[node.log_start:].decode(errors="replace")
        if found := re.search(r"^ready .* envoy=(\S+)", since_start, re.MULTILINE):
            with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{found[1]}/healthcheck", timeout=PATIENCE):
                return found[1]
        return None

    return until(healthy, f"{node.name} has Envoy's rules")
