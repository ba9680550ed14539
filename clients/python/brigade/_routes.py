"""Finds the configured node that owns a key, from the nodes' replies to CLIENT ROUTE. Does no I/O.

A wrong route is harmless, because every node forwards a request to its owner. That is why threads share this without a lock.
"""

import dataclasses
import typing
from collections.abc import Sequence

from ._xxh3 import LENGTH_MAX, high64

LEADERS_LAST = 0.25  # seconds after which the shards' leaders are fetched again
FACTS_LAST = 10.0  # the same for a node's id and for a limit's seed and kind
NO_LEADER = "-"
LIMITS_MAX = 4096  # CL.THROTTLE makes a limit of every set of numbers; beyond this many, all are forgotten


class Node(typing.Protocol):
    failed_until: float
    id: str  # empty: unknown, or the node tells no routes
    id_expires: float


@dataclasses.dataclass
class _Limit:
    expires: float = 0.0
    has_owner: bool = False
    seed: int = 0
    placement: int = 0  # 0: the limit is regional


class Routes:
    def __init__(self, nodes: Sequence[Node]) -> None:
        self._nodes = nodes
        self._by_id: dict[str, Node] = {}
        self._limits: dict[object, _Limit] = {}
        # Both are indexed by whether a limit is regional: the node ids of the shards' leaders, then of the region's deputies.
        self._leaders = [[NO_LEADER], [NO_LEADER]]
        self._leaders_expire = [0.0, 0.0]

    def owner(self, name: object, key: bytes, now: float) -> Node | None:
        """Returns the node to ask first, or None for any. For a leader that matches no node, returns one that may be it."""
        leader = self._leader(name, key)
        found = self._by_id.get(leader)
        if found is None and leader != NO_LEADER:
            return next((node for node in self._nodes if node.id_expires <= now and node.failed_until <= now), None)
        return found

    def _leader(self, name: object, key: bytes) -> str:
        limit = self._limits.get(name)
        if limit is None or not limit.has_owner or len(key) > LENGTH_MAX:
            return NO_LEADER
        leaders = self._leaders[limit.placement == 0]
        return leaders[(limit.placement ^ (high64(key, limit.seed) if key else 0)) % len(leaders)]

    def decided(self, name: object) -> None:
        """Notes a limit. Routes are fetched only after a decision, so a mistaken name or address fails as it does without."""
        if name not in self._limits:
            if len(self._limits) >= LIMITS_MAX:
                self._limits.clear()
            self._limits[name] = _Limit()

    def begin_query(self, name: object, node: Node, now: float) -> bool:
        """Returns whether CLIENT ROUTE should precede this request. If so, it is not due again for a while."""
        limit = self._limits.get(name)
        if limit is None:
            return False
        stale = limit.expires <= now or (limit.has_owner and self._leaders_expire[limit.placement == 0] <= now)
        if node.id_expires > now and not (stale and node.id):
            return False
        node.id_expires = limit.expires = now + FACTS_LAST
        if limit.has_owner:
            self._leaders_expire[limit.placement == 0] = now + LEADERS_LAST
        return True

    def learn(self, name: object, node: Node, reply: object) -> None:
        """Takes the reply to CLIENT ROUTE. An error means a user who is not told routes."""
        if reply is None:
            return
        limit = self._limits.get(name) or _Limit()
        fields = reply if isinstance(reply, list) else []
        try:
            node_id, seed, placement, leaders = fields[:4]
            limit.seed, limit.placement = int(seed, 16), int(placement, 16)
            if leaders:
                self._leaders[limit.placement == 0] = leaders.split(",")
            node.id, limit.has_owner = str(node_id), bool(leaders)
        except (ValueError, TypeError, AttributeError):
            node.id, limit.expires = "", 0.0
        self._by_id = {one.id: one for one in self._nodes if one.id}
