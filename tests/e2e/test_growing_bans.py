"""A repeated ban is longer, also after a crash of all nodes and in a restored cluster."""

import json
import pathlib
import signal
from typing import Any

from lib.nodes import ask, cluster, until

LIMITS = "limits: [{name: login, per: key, rate: 1/h, burst: 1, ban: {after: 1, within: 1m, for: 2s, grow: 3, max: 1h}}]"


def bans(node: Any) -> Any:
    code, said, _ = node.run("bans", "--json")
    return json.loads(said)["bans"] if code == 0 else None


def next_ban_ms(node: Any) -> int:
    until(lambda: bans(node) == [], "the last ban has ended")
    until(lambda: ask(node, {"limit": "login", "key": "bot"})[2].get("reason") == "banned", "the key is banned")
    (ban,) = until(lambda: bans(node), "the ban is listed")
    return int(ban["ends_ms"] - ban["began_ms"])


def test_a_ban_grows_through_crashes_and_backups(tmp_path: pathlib.Path) -> None:
    backup = str(tmp_path / "backup")
    with cluster(3, "--shards", "2", limits=LIMITS) as nodes:
        assert 'max: "1h"' in nodes[1].cli("limit", "get")
        assert next_ban_ms(nodes[0]) == 2000
        until(lambda: bans(nodes[0]) == [], "the ban has ended")
        nodes[0].cli("backup", backup)
        for node in nodes:
            node.end(signal.SIGKILL)
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_ready()
        assert next_ban_ms(nodes[2]) == 6000
    with cluster(1, "--shards", "3") as (node,):
        node.cli("restore", backup)
        assert next_ban_ms(node) == 6000
        node.cli("unban", "login", "--key", "bot")
        assert next_ban_ms(node) == 2000
