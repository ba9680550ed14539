"""`refused` and `explain` name the customers that a gate reports as refused, and list no API key."""

import json
from collections.abc import Iterator

import pytest
import redis
from lib.nodes import Node, cluster, until

LIMITS = """limits:
  - {name: api, adapt: {per: node}}
  - {name: quiet, adapt: {per: node}}
  - {name: calls, per: key, window: month, burst: 100}
"""
SECRET = "sk_live_0123456789abcdefWXYZ"
NETWORK = "2001:db8:1234:5678::/64"


def report(node: Node, *words: object) -> object:
    with redis.Redis(*node.redis) as client:
        return client.execute_command("BRIGADE.GATE", "db", 0, 9, 0, *words)


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    """The third is asked, so the refusals have crossed the network."""
    with cluster(3, "--shards", "1", limits=LIMITS) as three:
        for node in three[:2]:
            until(lambda node=node: all(node.run("explain", name)[0] == 0 for name in ("api", "calls")), "the node serves the limits")
            report(node, "calls", "api", "@REFUSED", "acme", 1, NETWORK, 2, SECRET, 3, "flooder", 80)
        yield three


def test_refused_adds_up_the_customers_of_all_servers(nodes: list[Node]) -> None:
    keys = [(one["key"], one["refused"]) for one in json.loads(nodes[2].cli("refused", "api", "--json"))["keys"]]
    assert keys == [("flooder", 160), (keys[1][0], 6), (NETWORK, 4), ("acme", 2)]
    assert keys[1][0].startswith("...WXYZ:")
    assert "no key was refused" in nodes[2].cli("refused", "quiet")


def test_explain_shows_the_last_refusal_of_the_limit_and_of_each_customer(nodes: list[Node]) -> None:
    redacted = json.loads(nodes[2].cli("refused", "api", "--json"))["keys"][1]["key"]
    for words in ([], ["--key", "acme"], ["--key", SECRET], ["--key", redacted]):
        assert "last refusal  the server's pool is full, at n" in nodes[2].cli("explain", "api", *words)
    assert "last refusal  none" in nodes[2].cli("explain", "api", "--key", "hooli")


def test_a_customers_quota_names_the_gates_limit(nodes: list[Node]) -> None:
    def refusals(key: str) -> dict[str, object]:
        return {one["limit"]: one["last_refusal"] and (one["last_refusal"]["reason"], one["last_refusal"].get("by"))
                for one in json.loads(nodes[2].cli("explain", "--key", key, "--json"))["limits"]}

    assert refusals("acme") == {"api": ("pool_busy", None), "calls": ("pool_busy", "api")}
    assert refusals("hooli") == {"calls": None}


@pytest.mark.parametrize("words", [["@REFUSED", "a", 1], ["api", "@REFUSED", "a"], ["api", "@REFUSED", "", 1], ["api", "@REFUSED", "a", -1],
                                   ["api", "@REFUSED", "a" * 1025, 1], ["api", "@REFUSED", *["a", 1] * 65]])
def test_a_bad_list_is_an_error(nodes: list[Node], words: list[object]) -> None:
    with pytest.raises(redis.ResponseError, match=r"expected BRIGADE\.GATE"):
        report(nodes[0], *words)
