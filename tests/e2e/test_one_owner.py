"""A new cluster gives all limits of a key one owner. An upgraded one, and a backup of it, keep their own rule."""

import socket

import pytest
from lib.decisions import decided
from lib.nodes import HOST, PATIENCE, Node, cluster, free_ports, running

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


def test_a_backup_carries_the_rule(tmp_path, monkeypatch):
    with cluster(1, limits=LIMITS) as (new,):
        assert has_one_owner(new)
        spend(new, 990)
        new.cli("backup", tmp_path / "new")
    monkeypatch.setenv("BRIGADE_TEST_VERSION", "11")
    with cluster(1, limits=LIMITS) as (node,):
        spend(node, 990)
        spend(node, 980)
        code, _, warned = node.run("restore", "--replace", "--yes", tmp_path / "new")
        assert code == 1 and "this backup needs version" in warned, warned
        monkeypatch.delenv("BRIGADE_TEST_VERSION")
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


class OldNode(Node):
    def environment(self):
        return {**super().environment(), "BRIGADE_TEST_VERSION": "11"}


@pytest.mark.parametrize("old", range(3))
def test_an_older_founder_keeps_the_old_rule(tmp_path, old):
    ports = free_ports(9)
    seeds = ",".join(f"{HOST}:{port}" for port in ports[:3])
    with running([(OldNode if i == old else Node)(tmp_path, f"n{i}", seeds, ports[i::3]) for i in range(3)]) as nodes:
        nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
        assert not any(has_one_owner(node) for node in nodes)
