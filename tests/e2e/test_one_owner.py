"""A new cluster gives all limits of a key one owner. One that has restored an old backup, and a backup of it, keep the old rule."""

import socket

from lib.decisions import decided
from lib.nodes import PATIENCE, cluster
from lib.old_backup import OLD_BACKUP

LIMITS = """limits:
  - {name: pace, per: key, rate: 1/d, burst: 100}
  - {name: calls, per: key, window: year, burst: 1000, mode: strict}
"""
KEYS = [f"customer{i}" for i in range(20)]


def route(node, limit):
    """The seed and the placement from which clients compute a key's shard."""
    with socket.create_connection(node.redis, PATIENCE) as connection, connection.makefile() as reply:
        connection.sendall(f"CLIENT ROUTE {limit}\r\n".encode())
        lines = [reply.readline() for _ in range(7)]
    return lines[4], lines[6]


def has_one_owner(node):
    return route(node, "pace") == route(node, "calls")


def spend(node, left):
    for key in KEYS:
        parts = [{"limit": limit, "key": key, "cost": 10} for limit in ("pace", "calls")]
        for part in parts:
            decided(node, {**part, "cost": 0})
        status, _, answer = decided(node, {"all": parts})
        assert status == 200 and answer["results"][1]["remaining"] == left, answer


def test_a_backup_carries_the_rule(tmp_path):
    with cluster(1, limits=LIMITS) as (new,):
        assert has_one_owner(new)
        spend(new, 990)
        new.cli("backup", tmp_path / "new")
    with cluster(1) as (node,):
        node.cli("restore", OLD_BACKUP)
        node.cli("limit", "apply", "-", stdin=LIMITS)
        spend(node, 990)
        spend(node, 980)
        node.end()
        node.start()
        node.await_ready()
        assert not has_one_owner(node)
        spend(node, 970)
        node.cli("backup", tmp_path / "old")
        node.cli("restore", "--replace", "--yes", tmp_path / "new")
        node.end()
        node.start()
        node.await_ready()
        assert has_one_owner(node)
        spend(node, 980)
    with cluster(3, "--shards", "5") as nodes:
        nodes[0].cli("restore", tmp_path / "old")
        for node, left in zip(nodes, (960, 950, 940), strict=True):
            assert not has_one_owner(node)
            spend(node, left)
