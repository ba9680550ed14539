"""Which files `brigade backup` replaces."""

import pathlib

from lib.nodes import Node, cluster

LIMITS = "limits: [{name: api, per: key, rate: 5/h, burst: 5}]"


def refusal(node: Node, file: pathlib.Path) -> str:
    before = {one: one.read_bytes() for one in file.parent.iterdir()}
    code, _, complaint = node.run("backup", str(file))
    assert code == 2 and {one: one.read_bytes() for one in file.parent.iterdir()} == before, complaint
    return complaint


def test_only_a_backup_or_an_empty_file_is_replaced(tmp_path: pathlib.Path) -> None:
    keys, file = tmp_path / "keys", tmp_path / "backup"
    with cluster(1, "--shards", "2") as (node,):
        node.cli("keys", "new", str(keys))
        assert "is no backup" in refusal(node, keys)
        file.touch()  # as mktemp leaves it
        node.cli("backup", str(file))
        node.cli("limit", "apply", "-", stdin=LIMITS)
        for _ in range(2):
            assert "1 limit" in node.cli("backup", str(file))
        node.cli("limit", "delete", "api", "--yes")
        assert "the cluster has none" in refusal(node, file)


def test_the_backup_of_a_lost_cluster_stays_until_it_is_restored(tmp_path: pathlib.Path) -> None:
    file = tmp_path / "backup"
    with cluster(1, "--shards", "2", limits=LIMITS) as (lost,):
        lost.cli("backup", str(file))
    with cluster(1, "--shards", "2") as (node,):
        assert "another cluster" in refusal(node, file)
        node.cli("limit", "apply", "-", stdin=LIMITS)  # as --limits and the chart do
        assert "another cluster" in refusal(node, file)
        node.cli("limit", "delete", "api", "--yes")
        node.cli("restore", str(file))
        assert "1 limit" in node.cli("backup", str(file))
