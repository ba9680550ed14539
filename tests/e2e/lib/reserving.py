"""Reserves, renews and settles over the Redis protocol, many calls at a time."""

from collections.abc import Iterable, Sequence
from typing import Any

import redis

from lib.nodes import PATIENCE, Node, until

type Command = Sequence[str | int]
BATCH = 500
# The command had no effect, or is safe to repeat at the same node.
REPEATED = ("UNAVAILABLE", "TRYAGAIN")


def send(node: Node, commands: Iterable[Command], token: str | None = None) -> list[Any]:
    """The replies, in order. An error is its first word, such as CONFLICT."""
    asked = list(commands)
    replies: list[Any] = [REPEATED[0]] * len(asked)

    def attempt() -> bool:
        unanswered = [number for number, reply in enumerate(replies) if reply in REPEATED]
        for first in range(0, len(unanswered), BATCH):
            pipeline = client.pipeline(transaction=False)
            for number in unanswered[first:first + BATCH]:
                pipeline.execute_command(*asked[number])
            for number, reply in zip(unanswered[first:], pipeline.execute(raise_on_error=False), strict=False):
                replies[number] = (reply.status_code or str(reply).split()[0]) if isinstance(reply, redis.RedisError) else reply
        return not any(reply in REPEATED for reply in replies)

    with redis.Redis(*node.redis, password=token, decode_responses=True, socket_timeout=PATIENCE, retry=None) as client:
        until(attempt, f"{node.name} answers {asked[:1]}")
    return replies


def reserve(node: Node, calls: Iterable[tuple[str, str, int]], token: str | None = None) -> list[str]:
    """A reservation for each limit, key and estimate."""
    replies = send(node, (("BRIGADE.ACQUIRE", limit, "KEY", key, "COST", cost, "RESERVE") for limit, key, cost in calls), token)
    assert not [reply for reply in replies if reply[0] != 1]
    return [reply[4] for reply in replies]


def settle(node: Node, reservations: Iterable[str], cost: int) -> list[Any]:
    """For each, what was refunded and the overdraft, or an error."""
    return send(node, (("BRIGADE.SETTLE", one, cost) for one in reservations))


def left(node: Node, limit: str, *keys: str) -> list[int]:
    return [reply[1] for reply in send(node, (("BRIGADE.PEEK", limit, "KEY", key) for key in keys))]
