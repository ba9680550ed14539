"""Credit and overage: what they admit, what is billed, and that crashes and backups keep them."""

import concurrent.futures
import csv
import json
import pathlib
import signal
from typing import Any

import pytest
from lib.decisions import decided
from lib.nodes import ask, cluster

LIMITS = """limits:
  - {name: calls, per: key, window: quarter, burst: 1000, overage: 100, plans: {capped: {burst: 1000, overage: 0}}, keys: {bob: capped},
     mode: shared}
  - {name: exact, per: key, window: quarter, burst: 1000, overage: 100, plans: {capped: {burst: 1000, overage: 0}}, keys: {bob: capped},
     mode: strict}
  - {name: whole, window: year, burst: 10}
  - {name: hourly, per: key, window: hour, burst: 10}
  - {name: rate, per: key, rate: 1/m, burst: 5}
"""


def rows(node: Any, limit: str, *more: str) -> dict[str, Any]:
    return {one["key"]: one for one in json.loads(node.cli("usage", limit, "--json", *more))["keys"]}


def takes(node: Any, limit: str, key: str, cost: int) -> bool:
    return node.run("acquire", limit, "--key", key, "--cost", str(cost))[0] == 0


def test_credit_comes_after_the_quota_and_overage_after_credit(tmp_path: pathlib.Path) -> None:
    with cluster(3, limits=LIMITS) as (first, second, _):
        for limit in ("calls", "exact"):
            order = ("credit", limit, "--key", "ann", "--id", "order-1")
            assert "has 500 more credit" in first.cli(*order, "--add", "500")
            assert "nothing changes" in second.cli(*order, "--add", "500")
            assert "other credit with this id" in second.run(*order, "--add", "600")[2]
            first.cli("credit", limit, "--key", "ann", "--id", "gift", "--add", "50", "--this-window")
            assert "550, of which 50 end with the window" in second.cli("explain", limit, "--key", "ann")
            assert not takes(first, limit, "ann", 1651)
            _, headers, held = ask(second, {"limit": limit, "key": "ann", "cost": 1650, "reserve": True})
            assert ";q=1650;" in headers["RateLimit-Policy"]
            assert ask(first, {"reservation": held["reservation"], "cost": 1560}, "/v1/settle")[2]["refunded"] == 90
            assert not takes(first, limit, "bob", 1001) and takes(first, limit, "bob", 790)
            near = rows(first, limit, "--over", "80%")
            assert list(near) == ["ann"]
            assert [near["ann"][name] for name in ("used", "credit_used", "overage", "remaining")] == [1560, 550, 10, 90]
            first.cli("credit", limit, "--key", "bob", "--id", "order-1", "--add", "300")
            first.cli("credit", limit, "--key", "bob", "--id", "returned", "--remove", "100")

        bill = csv.DictReader(second.cli("usage", "calls", "exact", "--period", "current", "--csv").splitlines())
        assert [[line[name] for name in ("limit", "key", "used", "credit_used", "overage")] for line in bill] == [
            [limit, *rest] for limit in ("calls", "exact") for rest in (("ann", "1560", "550", "10"), ("bob", "790", "0", "0"))]
        for words, error in ((("calls", "rate", "--period", "current"), "no `window`"), (("calls", "exact"), "only one"),
                             (("calls", "calls", "--period", "current"), "twice"), (("calls", "none", "--period", "current"), "incomplete")):
            code, _, said = first.run("usage", *words, "--csv")
            assert code == 2 and error in said

        first.cli("credit", "whole", "--add", "5", "--id", "a")
        assert second.run("acquire", "whole", "--cost", "15")[0] == 0
        window = json.loads(first.cli("usage", "hourly", "--json"))["window"]
        assert window["begins_ms"] % 3_600_000 == 0 and window["ends_ms"] - window["begins_ms"] == 3_600_000
        for words, error in ((("rate", "--key", "a", "--add", "1"), "only a quota"), (("calls", "--add", "1"), "--key"),
                             (("calls", "--key", "a", "--add", "0"), "above 0"), (("calls", "--key", "a"), "--add")):
            code, _, said = first.run("credit", *words, "--id", "a")
            assert code == 2 and error in said
        first.cli("backup", str(tmp_path / "backup"))

    with cluster(1, "--shards", "3") as (node,):
        node.cli("restore", str(tmp_path / "backup"))
        for limit in ("calls", "exact"):
            assert "nothing changes" in node.cli("credit", limit, "--key", "ann", "--id", "order-1", "--add", "500")
            assert {key: (one["credit"], one["overage"]) for key, one in rows(node, limit).items()} == {"ann": (0, 10), "bob": (200, 0)}


@pytest.mark.parametrize("limit", ["calls", "exact"])
def test_a_crash_neither_loses_nor_doubles_credit(limit: str) -> None:
    keys = [f"k{number}" for number in range(24)]
    with cluster(3, limits=LIMITS) as (first, second, _):
        def buy_and_use(key: str) -> None:
            for order in map(str, range(20)):
                assert decided(second, {"limit": limit, "key": key, "add": 10, "id": order}, "/v1/credit")[0] == 200
                if key == keys[-1] and order == "5":
                    first.end(signal.SIGKILL)
                served[key] += ask(second, {"limit": limit, "key": key, "cost": 3})[0] == 200

        assert all(ask(second, {"limit": limit, "key": key, "cost": 1000})[0] == 200 for key in keys)
        served = dict.fromkeys(keys, 0)
        with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
            list(pool.map(buy_and_use, keys))
        for key, row in rows(second, limit).items():
            assert row["credit"] + row["credit_used"] == 200 and row["overage"] == 0
            # Unless the limit is strict, the request that was in flight may count once more.
            assert 3 * served[key] <= row["credit_used"] <= 3 * (20 if limit == "exact" else 21)


@pytest.mark.parametrize("limit", ["calls", "exact"])
def test_the_answer_and_the_event_say_what_a_top_up_changed(limit: str) -> None:
    with cluster(3, limits=LIMITS) as nodes:
        for node in nodes:  # one of them leads the key's shard
            def told(order: str, node: Any = node, **amount: float) -> tuple[Any, ...]:
                reply = ask(node, {"limit": limit, "key": "ann", "id": order + node.name, **amount}, "/v1/credit")[2]
                return reply["repeated"], reply["added" if "add" in amount else "removed"], reply["credit"]

            assert told("order", add=400.5) == (False, 400.5, 400.5)
            assert told("order", add=400.5) == (True, 0, 400.5)
            assert told("part", remove=0.5) == (False, 0.5, 400)
            said = node.cli("credit", limit, "--key", "ann", "--id", f"all-{node.name}", "--remove", "1000")
            assert "has 400 less credit; its balance is 0" in said
            assert f"credit: -400 of 1000, id all-{node.name}, balance 0" in node.cli("events")
            assert node.cli("events").count(f"id order{node.name}") == 1
            assert told("none", remove=5) == (False, 0, 0)

        node = nodes[0]
        node.cli("credit", limit, "--key", "bob", "--id", "order", "--add", "1000")
        held = ask(node, {"limit": limit, "key": "bob", "cost": 1800, "reserve": True})[2]
        said = node.cli("credit", limit, "--key", "bob", "--id", "chargeback", "--remove", "1000")
        assert "has 200 less credit; its balance is 0, and up to 800 that reservations hold" in said
        assert ask(node, {"reservation": held["reservation"], "cost": 1050}, "/v1/settle")[0] == 200
        assert rows(node, limit)["bob"]["credit"] == 0
