"""A key's own billing day and time zone, and `count_all`, on real nodes."""

import csv
import datetime
import json
import pathlib
import signal
import zoneinfo
from typing import Any

import pytest
from lib.nodes import Redis, ask, cluster, until, wall_time

QUOTA = "per: key, window: month, burst: 1000, plans: {paid: {burst: 5000}}, keys: {ann: {starts_on: 17, time_zone: Asia/Tokyo}}"
LIMITS = f"""limits:
  - {{name: calls, {QUOTA}, mode: shared}}
  - {{name: exact, {QUOTA}, mode: strict}}
  - {{name: rate, per: key, rate: 1/m, burst: 5, plans: {{paid: {{rate: 9/m, burst: 9}}}}}}
"""


def rows(node: Any, limit: str) -> dict[str, Any]:
    return {one["key"]: one for one in json.loads(node.cli("usage", limit, "--json"))["keys"]}


def local(ms: int, zone: str) -> str:
    return datetime.datetime.fromtimestamp(ms / 1000, zoneinfo.ZoneInfo(zone)).strftime("%d %H:%M")


def window_ends(node: Any, limit: str, key: str, zone: str) -> str:
    explained = node.get(f"/v1/explain/{limit}?key={key}")
    return local(round(explained["left"]["window_ends_ms"], -4), zone)


def test_a_key_has_its_own_windows(tmp_path: pathlib.Path) -> None:
    with cluster(3, limits=LIMITS) as nodes:
        first, second, _ = nodes
        assert first.run("limit", "apply", "-", "--diff", stdin=second.cli("limit", "get"))[0] == 0
        assert "in calls, exact, rate" in first.cli("plan", "set", "bob", "paid", "--starts-on", "5")
        for limit in ("calls", "exact"):
            for key in ("ann", "bob", "cat"):
                second.cli("acquire", limit, "--key", key, "--cost", "600")
            assert window_ends(first, limit, "ann", "Asia/Tokyo") == "17 00:00"
            _, _, refused = ask(second, {"limit": limit, "key": "ann", "cost": 600})
            assert abs(refused["retry_after_ms"] / 1000 + wall_time()
                       - rows(first, limit)["ann"]["window"]["ends_ms"] / 1000) < 0.003 * 32 * 86_400
            first.cli("override", "set", limit, "--key", "cat", "--time-zone", "America/Lima", "--starts-on", "9", "--reason", "moved")
            assert second.run("acquire", limit, "--key", "cat", "--cost", "600")[0] == 1
            first.cli("override", "set", limit, "--key", "bob", "--block", "--reason", "unpaid")
            first.cli("override", "clear", limit, "--key", "bob", "--layer", "block")
        first.cli("backup", str(tmp_path / "backup"))
        for node in nodes:
            node.end(signal.SIGKILL)
        for node in nodes:
            node.start()
        until(lambda: first.run("usage", "calls")[0] == 0, "the nodes are back")
        check_windows(first)
    with cluster(1, "--shards", "3") as (node,):
        node.cli("restore", str(tmp_path / "backup"))
        check_windows(node)
        node.cli("override", "clear", "calls", "--key", "cat", "--layer", "calendar")
        assert window_ends(node, "calls", "cat", "UTC") == "01 00:00" and rows(node, "calls")["cat"]["used"] == 600


def check_windows(node: Any) -> None:
    for limit in ("calls", "exact"):
        listed = rows(node, limit)
        for key, zone, day in (("ann", "Asia/Tokyo", "17"), ("bob", "UTC", "05"), ("cat", "America/Lima", "09")):
            assert listed[key]["used"] == 600 and local(listed[key]["window"]["ends_ms"], zone) == f"{day} 00:00"
        assert local(listed["cat"]["window"]["begins_ms"], "UTC") == "01 00:00"
        lines = csv.DictReader(node.cli("usage", limit, "--period", "current", "--csv").splitlines())
        assert {line["key"]: (line["plan"], line["quota"]) for line in lines} == {
            "ann": ("", "1000"), "bob": ("paid", "5000"), "cat": ("", "1000")}


@pytest.mark.parametrize(("words", "error"), [
    (("calls", "--starts-on", "32"), "starts_on"), (("calls", "--starts-on", "sunday"), "starts_on"),
    (("calls", "--time-zone", "Mars/Olympus"), "time_zone"), (("calls", "--starts-on", "3", "--for", "1h"), "no expiry"),
    (("rate", "--starts-on", "3"), "window"), (("rate", "--time-zone", "Asia/Tokyo"), "window")])
def test_a_day_or_zone_that_cannot_hold_is_refused(shared_nodes: Any, words: tuple[str, ...], error: str) -> None:
    shared_nodes[0].cli("limit", "apply", "-", stdin=LIMITS.replace("name: ", "name: days-"))
    code, _, said = shared_nodes[0].run("override", "set", f"days-{words[0]}", *words[1:], "--key", "k", "--reason", "r")
    assert code == 2 and error in said


@pytest.mark.parametrize("more", ["mode: shared", "mode: strict", "in_flight: 9"])
def test_count_all_bills_exempt_and_shadow_use(shared_nodes: Any, more: str) -> None:
    limit = f"all-{more.split()[1]}"
    shared_nodes[0].cli("limit", "apply", "-", stdin=f"""limits:
      - {{name: {limit}, per: key, window: year, burst: 10, shadow: true, count_all: true, keys: {{staff: {{exempt: true}}}}, {more}}}""")
    for node in shared_nodes:
        for key in ("staff", "trial"):
            assert ask(node, {"limit": limit, "key": key, "cost": 8})[0] == 200
            assert Redis(node.redis).ask("BRIGADE.ACQUIRE", limit, "KEY", key, "COST", "8", lines=1)[1] == b":1\r\n"
            held = ask(node, {"all": [{"limit": limit, "key": key, "cost": 8, "reserve": True}]})[2]["results"][0]
            assert ask(node, {"reservation": held["reservation"], "cost": 4}, "/v1/settle")[2]["refunded"] == 0
    listed = rows(shared_nodes[1], limit)
    assert [listed["staff"]["used"], listed["trial"]["used"], listed["trial"]["remaining"]] == [60, 60, 2]
