"""`--memory-max` in a cluster, where each node also stores the keys that others decide."""

import pathlib
import socket
import subprocess

import pytest
from lib.decisions import decided
from lib.nodes import HOST, PATIENCE, Node, cluster, free_ports, running, until

MEMORY = 16 << 20
KEY_BYTES = 1000
LIMITS = "limits:\n  - {name: calls, per: key, window: year, burst: 100}\n"


def admitted_of(node: Node, numbers: range) -> int:
    """Asks for one long key for each number, all at once."""
    with socket.create_connection(node.redis, timeout=PATIENCE) as connection, connection.makefile("rb") as replies:
        connection.sendall(b"".join(b"BRIGADE.ACQUIRE calls KEY %0*d\r\n" % (KEY_BYTES, number) for number in numbers))
        admitted = 0
        for _ in numbers:
            if replies.readline().startswith(b"*"):  # else a leader was slow
                lines = [replies.readline() for _ in range(6)]
                admitted += lines[0] == b":1\r\n"
        return admitted


def test_long_keys_stop_at_half_of_each_nodes_memory() -> None:
    with cluster(3, "--shards", "3", "--memory-max", str(MEMORY), limits=LIMITS) as nodes:

        customer = {"limit": "calls", "key": "acme"}
        assert decided(nodes[0], customer)[2]["admitted"]
        admitted = sum(admitted_of(nodes[0], range(first, first + 200)) for first in range(0, 10_000, 200))
        assert 0 < admitted * KEY_BYTES <= MEMORY // 2
        assert decided(nodes[0], customer)[2]["admitted"]


def test_the_default_is_half_of_the_machine_and_a_start_warns_of_too_many_keys(tmp_path: pathlib.Path) -> None:
    """The node gets a /proc/meminfo of its own. tests/host has the limits of cgroups."""
    if subprocess.run(["unshare", "-rm", "true"], check=False).returncode:
        pytest.skip("no mount namespace can be made")
    meminfo = tmp_path / "meminfo"
    meminfo.write_text(f"MemTotal: {2 * MEMORY >> 10} kB\n")
    within = ("unshare", "-rm", "sh", "-c", 'mount --bind "$0" /proc/meminfo && exec "$@"', str(meminfo))
    ports = free_ports(3)

    def node(*flags: str) -> list[Node]:
        return [Node(tmp_path, "n1", f"{HOST}:{ports[0]}", ports, "--shards", "1", *flags, within=within)]

    def log_of_start(one: Node) -> str:
        return until(lambda: "ready name=" in (log := pathlib.Path(one.log).read_text()[one.log_start:]) and log, "the node has started")

    with running(node()) as (first,):
        assert "--memory-max" not in log_of_start(first)
        first.cli("limit", "apply", "-", stdin=LIMITS)
        admitted = sum(admitted_of(first, range(start, start + 200)) for start in range(0, 10_000, 200))
        assert MEMORY // 4 < admitted * KEY_BYTES <= MEMORY // 2
    with running(node()) as (again,):
        assert "of --memory-max, which is 16 MiB" in log_of_start(again)
    with running(node("--memory-max", "0")) as (unbounded,):
        assert "--memory-max" not in log_of_start(unbounded)
        assert admitted + sum(admitted_of(unbounded, range(start, start + 200)) for start in range(10_000, 15_000, 200)) > MEMORY // 2 // KEY_BYTES
