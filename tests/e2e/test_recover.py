"""`brigade recover --all` after two of three disks are lost."""

import json
import signal

from lib.decisions import decided
from lib.nodes import Node, cluster, until

LIMITS = """limits:
  - {name: slow, per: key, mode: shared, window: year, burst: 1000}
  - {name: strict, per: key, window: year, burst: 1000, mode: strict}
"""


def left(node: Node, limit: str, key: str) -> int:
    return decided(node, {"limit": limit, "key": key, "cost": 0})[2]["remaining"]


def all_are_lost(node: Node) -> bool:
    states = [member["state"] for member in node.get("/v1/members")["members"]]
    return states.count("dead") == 2 and not any(shard["leader"] for shard in node.get("/v1/shards")["shards"])


def test_all_shards_go_on_with_what_is_not_withheld() -> None:
    with cluster(3, "--shards", "3", limits=LIMITS) as (last, *lost):
        code, _, said = last.run("recover", "--all", "--yes")
        assert code == 1, said
        assert last.run("recover", "--yes")[0] == 2
        assert last.run("recover", "0", "--withhold", "101")[0] == 2
        for limit in ("slow", "strict"):
            until(lambda limit=limit: left(last, limit, "acme") == 1000, "the window has begun")
        for node in lost:
            node.end(signal.SIGKILL)
        until(lambda: all_are_lost(last), "no shard has a leader")

        code, _, said = last.run("recover", "--all")
        assert code == 1, said
        assert said.count("does not hear from") == 3, said
        assert said.count("can be spent again") == 1, said
        done = json.loads(last.cli("recover", "--all", "--withhold", "10", "--yes", "--json"))
        assert done == {"recovered": [0, 1, 2], "not_recovered": []}

        for limit in ("slow", "strict"):
            assert left(last, limit, "acme") == 900
            last.cli("reset", limit, "--key", "acme")
            assert left(last, limit, "acme") == 1000
        assert "recovered from an old copy" in "".join(last.run("usage", "strict")[1:])
