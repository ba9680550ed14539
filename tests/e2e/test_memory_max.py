"""`--memory-max` in a cluster, where each node also stores the keys that others decide."""

import socket

from lib.decisions import decided
from lib.nodes import PATIENCE, Node, cluster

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
