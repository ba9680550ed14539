"""A real node tells a user with `keys` neither the traffic of other keys nor the seed of the key hash."""

import json
import pathlib
import subprocess
import urllib.request
from typing import Any

from nodes import BRIGADE, cluster, until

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
