"""A real node tells a user with `keys` neither the traffic of other keys nor the seed of the key hash."""

import json
import pathlib
import subprocess
import urllib.request
from typing import Any

import pytest
import yaml
from lib.held_service import would_admit
from lib.nodes import BRIGADE, Node, cluster, until
from lib.old_backup import OLD_BACKUP
from redis import Redis

LIMITS = """limits:
  - {name: calm, per: key, rate: 1/d, burst: 1000}
  - {name: quota, per: key, window: year, burst: 1000}
"""


def test_a_user_with_keys_learns_nothing_of_the_others(tmp_path: pathlib.Path) -> None:
    users = tmp_path / "users.yaml"
    users.write_text("anonymous: [operate]\nusers:\n")
    token = subprocess.run([BRIGADE, "user", "new", "eu", users, "--may", "read", "--keys", "eu:*"],
                           capture_output=True, text=True, check=True).stdout.strip()
    with cluster(1, "--users", str(users), "--shards", "2", limits=LIMITS) as (node,):
        def call(path: str, bearer: str = "", body: object = None) -> Any:
            request = urllib.request.Request(f"http://{node.http}{path}", json.dumps(body).encode() if body else None,
                                             {"Authorization": f"Bearer {bearer}"} if bearer else {})
            with urllib.request.urlopen(request) as reply:
                return json.load(reply)

        call("/v1/status")
        for key, cost in (("eu:1", 1), ("us:1", 700)):
            call("/v1/acquire", body={"limit": "quota", "key": key, "cost": cost})
        until(lambda: call("/v1/status") and call("/v1/history")["limits"], "the history has the requests")

        assert call("/v1/history", token)["limits"] == call("/v1/history/quota", token)["points"] == []
        assert call("/v1/buckets/quota")["buckets"] and not call("/v1/buckets/quota", token)["buckets"]
        whole, own = call("/v1/status?top=1"), call("/v1/status?top=1", token)
        assert [limit["name"] for limit in whole["limits"] + own["limits"]] == ["quota", "calm"]
        assert set(own["cluster"]["id"]) <= set("0-") and own["cluster"]["id"] != whole["cluster"]["id"]
        (seen,) = call("/v1/usage/quota", token)["keys"]
        assert seen["key"] == "eu:1"
        assert seen["hash"] not in [key["hash"] for key in call("/v1/usage/quota")["keys"]]


@pytest.mark.parametrize("has_one_owner", [True, False])
def test_the_reservations_of_a_user_with_keys_have_no_plain_hash_and_settle(tmp_path: pathlib.Path, has_one_owner: bool) -> None:
    users = tmp_path / "users.yaml"
    users.write_text("anonymous: [operate]\nusers:\n")
    token = subprocess.run([BRIGADE, "user", "new", "eu", users, "--may", "decide"], capture_output=True, text=True, check=True).stdout.strip()
    limits = "limits: [{name: strict, per: key, window: year, burst: 1000, mode: strict}, {name: quota, per: key, mode: shared, window: year, burst: 1000}]"
    with cluster(3, "--users", str(users), "--shards", "2") as nodes:
        if not has_one_owner:
            nodes[0].cli("restore", OLD_BACKUP)
        nodes[0].cli("limit", "apply", "-", stdin=limits)

        def post(node: Node, path: str, body: object) -> Any:
            request = urllib.request.Request(f"http://{node.http}{path}", json.dumps(body).encode(), {"Authorization": f"Bearer {token}"})
            with urllib.request.urlopen(request) as reply:
                return json.load(reply)

        def redis(node: Node, *words: str) -> Any:
            with Redis(*node.redis, password=token, decode_responses=True) as client:
                return client.execute_command(*words)

        def reserve(limit: str, field: str, name: str) -> list[str]:
            """The ids that each protocol gives, alone and among several limits."""
            one = {"limit": limit, "key": "eu:1", "cost": 5, "reserve": True}
            words = (limit, "KEY", "eu:1", "COST", "5", "RESERVE", field.upper())
            return [post(nodes[0], "/v1/acquire", one | {field: f"{name}1"})["reservation"],
                    post(nodes[0], "/v1/acquire", {"all": [one | {field: f"{name}2"}]})["results"][0]["reservation"],
                    redis(nodes[0], "BRIGADE.ACQUIRE", *words, f"{name}3")[4],
                    redis(nodes[0], "BRIGADE.ACQUIREALL", *words, f"{name}4")[4][0][4]]

        until(lambda: all(would_admit(node, limit, "first") for node in nodes for limit in ("strict", "quota")), "the quotas are served")
        plain = [*reserve("strict", "id", "job"), *reserve("strict", "call", "call")]
        users.write_text(yaml.safe_dump({**(file := yaml.safe_load(users.read_text())), "users": [file["users"][0] | {"keys": ["eu:*"]}]}))
        for node in nodes:
            node.reread()
        veiled = [*reserve("strict", "id", "job"), *reserve("strict", "call", "call")]  # the same calls again
        for before, after in zip(plain, veiled, strict=True):
            assert not any(before.split("-")[hashed] in after for hashed in (0, 1, 3))

        for number, one in enumerate([*plain[::2], *veiled[1::2], *reserve("quota", "call", "call")]):
            node = nodes[number % 3]
            assert (post(node, "/v1/settle", {"reservation": one, "cost": 2})["refunded"] if number % 2 else redis(node, "BRIGADE.SETTLE", one, "2")[0]) == 3
