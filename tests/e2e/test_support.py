"""Support's jobs on real nodes: a key's use, blocks, trials, changes at a period's end, `forget`, and guarded deletions."""

import concurrent.futures
import json
import os
import pathlib
import pty
import signal
import subprocess
import urllib.error
import urllib.request
from typing import Any

import pytest
from lib.decisions import decided
from lib.nodes import BRIGADE, PATIENCE, cluster, until
from lib.shifted_clock import ShiftedClock, can_shift, unix_time

LIMITS = """limits:
  - {name: calls, per: key, window: month, burst: 100, mode: strict, notify_at: [80%],
     plans: {starter: {burst: 10000}, business: {burst: 100000, overage: 50000}}}
  - {name: files, per: key, mode: shared, window: month, burst: 100, plans: {starter: {burst: 10000}, business: {burst: 100000}}}
  - {name: login, per: key, rate: 1/d, burst: 1, ban: {after: 1, within: 1h, for: 1d}}
  - {name: pace, per: key, rate: 1/h, burst: 10, plans: {starter: {rate: 2/h, burst: 20}, business: {rate: 3/h, burst: 30}}}
"""
OTHER = "limits: [{name: site, rate: 1/s, burst: 1}]"


def admits(node: Any, limit: str, key: str, cost: int = 1) -> bool:
    return bool(decided(node, {"limit": limit, "key": key, "cost": cost})[0] == 200)


def plans(node: Any, key: str) -> set[str | None]:
    limits = node.get(f"/v1/explain?key={key}")["limits"]
    return {one["terms"]["plan"] if one["terms"] else "unknown" for one in limits if one["limit"] != "login"}


def shifted(folder: pathlib.Path, monkeypatch: pytest.MonkeyPatch, utc: str) -> ShiftedClock:
    if not can_shift(BRIGADE):
        pytest.skip("the clock of a static program cannot be shifted")
    clock = ShiftedClock(folder, utc)
    for name, value in clock.environment.items():
        monkeypatch.setenv(name, value)
    return clock


def test_one_customers_use_is_shown(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = shifted(tmp_path, monkeypatch, "2031-01-10T12:00:00")
    with cluster(1, limits=LIMITS) as (node,):
        node.cli("plan", "set", "acme", "business")
        node.cli("credit", "calls", "--key", "acme", "--add", "5000", "--id", "a")
        assert admits(node, "calls", "acme", 106_000) and admits(node, "files", "acme", 7)
        for number in range(40):
            assert admits(node, "calls", f"other{number}")
        assert node.cli("usage", "calls", "--key", "acme").splitlines()[:3] == [
            "calls, key acme: used 106,000 of 100,000", "credit        0; 5,000 used in this window",
            "overage       1,000 of 50,000 served in this window"]
        clock.set("2031-02-10T12:00:00")
        until(lambda: "used 0 of 100,000" in node.run("usage", "calls", "--key", "acme")[1], "the month has ended")
        assert admits(node, "calls", "acme", 54_321)
        node.cli("block", "acme", "--reason", "unpaid")
        said = node.cli("explain", "--key", "acme")
        assert "used          54,321 of 100,000\n" in said
        assert "last period   106,000 of 100,000, plan business, 5,000 of credit, 1,000 overage, until 2031-02-01" in said
        assert [line for line in node.cli("usage", "--key", "new").splitlines() if "used" in line] == [
            "calls, key new: used 0 of 100", "files, key new: used 0 of 100"]
        assert node.get("/v1/usage/calls?key=new")["keys"] == []
        bill = node.cli("usage", "calls", "files", "--key", "acme", "--period", "previous", "--csv").splitlines()
        assert [line.split(",")[5] for line in bill] == ["used", "106000", "7"]
        assert admits(node, "pace", "ann", 3) and admits(node, "pace", "bob", 4)
        assert [(one["key"], one["used"]) for one in node.get("/v1/usage/pace?key=ann")["keys"]] == [("ann", 3)]
        assert node.run("usage")[0] == 2


def test_a_block_holds_in_all_limits_and_keeps_the_plan() -> None:
    with cluster(3, limits=LIMITS) as (first, second, _):
        first.cli("plan", "set", "acme", "starter", "--starts-on", "17")
        before = first.get("/v1/plans")
        for _ in range(2):
            assert first.cli("block", "acme", "--reason", "unpaid") == "the key acme is blocked in calls, files, login, pace\n"
        assert {one["state"] for one in second.get("/v1/explain?key=acme")["limits"]} == {"blocked"}
        assert not admits(second, "calls", "acme") and "blocked" in second.cli("plan", "list")
        assert "unpaid" in first.cli("events") and "brigade unblock" in first.run("unban", "login", "--key", "acme")[2]
        assert "is unblocked in calls, files, login, pace" in second.cli("unblock", "acme")
        assert "had no block to lift" in second.cli("unblock", "acme")
        assert second.get("/v1/plans") == before and admits(first, "calls", "acme", 5000)
        assert "plan starter" in first.cli("override", "clear", "pace", "--key", "acme", "--layer", "plan")


def test_a_trial_ends_by_itself_and_plan_clear_names_what_stays(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = shifted(tmp_path, monkeypatch, "2031-01-10T12:00:00")
    with cluster(1, limits=LIMITS.replace("notify_at: [80%]", "keys: {old: starter}")) as (node,):
        node.cli("plan", "set", "acme", "starter")
        assert "until 2031-01-24" in node.cli("plan", "set", "acme", "business", "--for", "14d", "--starts-on", "10")
        node.cli("plan", "set", "new", "business", "--for", "14d")
        assert plans(node, "acme") == {"business"} and "trial of business until 2031-01-24" in node.cli("plan", "list")
        assert node.cli("plan", "clear", "new") == "the key new keeps the plan business\n"
        code, said, warned = node.run("plan", "clear", "old")
        assert code == 0 and said == "the key old keeps the plan starter\n" and "by the limit's `keys`" in warned
        clock.set("2031-01-25T12:00:00")
        until(lambda: plans(node, "acme") == {"starter"} and plans(node, "new") == {None}, "the trials have ended")
        assert node.get("/v1/explain/calls?key=acme")["terms"]["starts_on"] == 10


def test_no_request_of_the_next_period_is_counted_under_the_old_plan(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = shifted(tmp_path, monkeypatch, "2031-01-10T12:00:00")
    backup = str(tmp_path / "backup")
    with cluster(1, limits=LIMITS.replace("notify_at: [80%]", "protect: true")) as (node,):
        for key in ("down", "gone", "stays"):
            node.cli("plan", "set", key, "business", "--starts-on", "17")
        for _ in range(2):
            assert node.cli("plan", "set", "down", "starter", "--at-period-end").endswith("calls, files, pace on 2031-01-17 00:00:00 UTC\n")
            assert node.cli("plan", "clear", "gone", "--at-period-end").endswith("calls, files, pace on 2031-01-17 00:00:00 UTC\n")
        assert node.cli("plan", "set", "up", "starter", "--at-period-end").endswith(" on 2031-02-01 00:00:00 UTC\n")
        node.cli("plan", "set", "stays", "starter", "--at-period-end")
        assert "called off" in node.run("plan", "set", "stays", "business")[2]
        assert node.cli("plan", "import", "-", stdin=node.cli("plan", "list", "--csv")) == "changed 0 of 3 keys\n"
        node.cli("backup", backup)
    with cluster(3) as nodes:
        nodes[0].cli("restore", backup)
        assert nodes[1].run("limit", "delete", "calls")[0] == 1
        assert [plans(nodes[1], key) for key in ("down", "gone", "up")] == [{"business"}, {"business"}, {None}]
        clock.set("2031-01-16T23:59:54")

        def ask_across_midnight(limit: str, key: str) -> None:
            """Each call is too large for the later plan, and the earlier one has room for only a few."""
            while clock.now() < unix_time("2031-01-17T00:00:03"):
                nodes[2].run("acquire", limit, "--key", key, "--cost", "20000")

        asked = [(limit, key) for limit in ("calls", "files") for key in ("down", "gone")]
        with concurrent.futures.ThreadPoolExecutor(len(asked)) as pool:
            list(pool.map(ask_across_midnight, *zip(*asked, strict=True)))
        until(lambda: [plans(nodes[1], key) for key in ("down", "gone")] == [{"starter"}, {None}], "the plans have changed")
        for limit, key in asked:
            use = until(lambda limit=limit, key=key: nodes[0].get(f"/v1/explain/{limit}?key={key}").get("use"), "the use is told")
            assert use["used"] == 0, (limit, key, use)
        assert [plans(nodes[1], key) for key in ("stays", "up")] == [{"business"}, {None}]


def test_regional_keys_do_not_delay_the_next_plan_of_others(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """After a crash, the keys of a regional rate cannot change while advances may be out. There are more of them than one entry ends."""
    clock = shifted(tmp_path, monkeypatch, "2031-01-10T12:00:00")
    far = """  - {name: far, per: key, rate: 1/h, burst: 100, regional: true, plans: {wide: {rate: 1/h, burst: 900}}}
  - {name: spread, per: key, window: month, burst: 100, regional: true, plans: {starter: {burst: 1000}, business: {burst: 100000}}}
"""
    body = json.dumps({"plan": "wide", "layer": "next", "expires_ms": int(unix_time("2031-01-31T00:00:00")) * 1000, "reason": "r"})
    with cluster(1, "--shards", "1", limits=LIMITS + far) as (node,):
        def schedule(number: int) -> None:
            request = urllib.request.Request(f"http://{node.http}/v1/overrides/far?key=k{number}", body.encode(), method="PUT")
            urllib.request.urlopen(request, timeout=PATIENCE).close()

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(schedule, range(1030)))
        node.cli("plan", "set", "acme", "business", "--at-period-end")
        node.cli("plan", "set", "down", "business")
        node.cli("plan", "set", "down", "starter", "--at-period-end")
        node.end(signal.SIGKILL)
        clock.set("2031-02-01T00:00:01")
        node.start()
        node.await_ready()
        assert admits(node, "calls", "acme", 20_000)
        assert admits(node, "spread", "acme", 20_000) and not admits(node, "spread", "down", 5000)
        assert sum("next_plan" in one for one in node.get("/v1/plans?limit=far")["plans"]) == 1030


def test_a_cancellation_that_is_repeated_too_late_revives_no_plan(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """After a crash, a regional rate keeps a plan that has ended for up to 30 s."""
    clock = shifted(tmp_path, monkeypatch, "2031-01-10T12:00:00")
    far = "  - {name: far, per: key, rate: 1/h, burst: 100, regional: true, plans: {business: {rate: 1/h, burst: 900}}}\n"
    with cluster(1, "--shards", "1", limits=LIMITS + far) as (node,):
        node.cli("plan", "set", "acme", "business")
        node.cli("plan", "clear", "acme", "--at-period-end")
        node.end(signal.SIGKILL)
        clock.set("2031-02-01T00:00:01")
        node.start()
        node.await_ready()
        node.cli("plan", "clear", "acme", "--at-period-end")
        assert all(one["ends_ms"] // 1000 == unix_time("2031-02-01T00:00:00") for one in node.get("/v1/plans")["plans"])


def test_a_cancellation_that_is_repeated_follows_the_billing_day(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shifted(tmp_path, monkeypatch, "2031-01-10T12:00:00")
    with cluster(1, limits=LIMITS) as (node,):
        def ends(key: str) -> set[int]:
            return {one["ends_ms"] // 1000 for one in node.get("/v1/plans")["plans"] if one["key"] == key}

        node.cli("plan", "set", "acme", "business")
        for day in (17, 25, 12):
            for limit in ("calls", "files"):
                node.cli("override", "set", limit, "--key", "acme", "--starts-on", str(day), "--reason", "moved")
            assert node.cli("plan", "clear", "acme", "--at-period-end").endswith(f" on 2031-01-{day} 00:00:00 UTC\n")
            assert ends("acme") == {unix_time(f"2031-01-{day}T00:00:00")}
        node.cli("override", "set", "calls", "--key", "soon", "--plan", "starter", "--reason", "test", "--for", "2d", "--layer", "plan")
        before = ends("soon")
        for _ in range(2):
            _, said, warned = node.run("plan", "clear", "soon", "--at-period-end")
            assert " on 2031-01-12 12:" in said and "earlier end" in warned and ends("soon") == before


def test_forget_erases_the_key_and_refills_nothing(tmp_path: pathlib.Path) -> None:
    key, backup = "ann@example.com", tmp_path / "backup"

    def shown(node: Any) -> str:
        paths = ("notices", "events", "bans", "plans", "overrides", "limits", "usage/calls", "usage/files")
        try:
            return json.dumps([node.get(f"/v1/{path}") for path in paths])
        except urllib.error.HTTPError as error:
            error.close()
            return key

    with cluster(3, limits=LIMITS.replace("notify_at: [80%]", f'notify_at: [80%], keys: {{"{key}": starter}}')) as nodes:
        first, second, third = nodes
        for one in (key, "bob"):
            first.cli("plan", "set", one, "starter", "--reason", f"{one} has paid")
            assert admits(first, "calls", one, 9000) and admits(first, "files", one, 70)
            assert admits(first, "login", one) and not admits(first, "login", one)
        until(lambda: key in second.cli("bans"), "the key is banned")
        first.cli("credit", "files", "--key", key, "--add", "5", "--id", "a")
        first.cli("block", key, "--reason", "unpaid")
        code, _, warned = second.run("forget", key)
        assert code == 1 and "use and a block in calls, use and credit and a block in files" in warned
        code, said, warned = second.run("forget", key, "--force", "--reason", "ticket 17")
        assert code == 0 and "backups" in said and "remove it from your limits file" in warned
        second.cli("forget", key, "--force")
        for node in nodes:
            until(lambda node=node: key not in shown(node), f"{node.name} names the key nowhere")
        assert "ticket 17" in third.cli("events") and "bob has paid" in third.cli("events")
        assert [one["key"] for one in third.get("/v1/notices")["notices"]] == [None, "bob"]
        first.cli("backup", str(backup))
        for node in nodes:
            node.end(signal.SIGTERM)
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_ready()
        until(lambda: key not in shown(first), "the key is still erased")
        assert not admits(first, "calls", key) and not admits(first, "login", key)
        assert not admits(first, "files", key, 36) and admits(first, "files", key, 30)
        first.cli("plan", "set", "idle", "starter")
        assert "is forgotten" in first.cli("forget", "idle")
    with cluster(1) as (node,):
        node.cli("restore", str(backup))
        assert "bob" in shown(node) and key not in shown(node)


def test_forget_does_not_lift_a_plan_that_blocks() -> None:
    limits = "limits: [{name: api, per: key, rate: 1/s, burst: 1, plans: {suspended: {rate: 0}}, keys: {old: suspended}}]"
    with cluster(1, limits=limits) as (node,):
        node.cli("plan", "set", "acme", "suspended")
        for key in ("acme", "old"):
            code, _, warned = node.run("forget", key)
            assert code == 1 and "a block in api" in warned and not admits(node, "api", key)
        assert "is forgotten" in node.cli("forget", "acme", "--force")


def on_terminal(node: Any, answer: str, *words: str) -> tuple[int, str]:
    ours, theirs = pty.openpty()
    os.write(ours, answer.encode())
    try:
        done = subprocess.run([BRIGADE, *words, "--node", node.http], stdin=theirs, stdout=theirs, stderr=subprocess.PIPE, text=True,
                              timeout=PATIENCE, check=False)
    finally:
        os.close(ours)
        os.close(theirs)
    return done.returncode, done.stderr


def test_a_deletion_counts_and_asks_and_protect_forbids_it(tmp_path: pathlib.Path) -> None:
    other, backup = tmp_path / "other.yaml", tmp_path / "backup"
    other.write_text(OTHER)
    protected = LIMITS.replace("notify_at: [80%]", "protect: true")
    with cluster(1, limits=protected) as (node,):
        for key in ("a", "b", "c"):
            node.cli("plan", "set", key, "starter")
        assert admits(node, "files", "a") and admits(node, "files", "free")
        before = node.cli("limit", "get")
        for words in (("delete", "calls"), ("delete", "calls", "--json"), ("apply", str(other), "--prune", "--yes")):
            code, _, warned = node.run("limit", *words)
            assert code == 1 and "calls has `protect: true`" in warned
        with pytest.raises(urllib.error.HTTPError, match="409"):
            urllib.request.urlopen(urllib.request.Request(f"http://{node.http}/v1/limits?prune=true", OTHER.encode(), method="PUT"))
        node.cli("backup", str(backup))
        code, _, warned = node.run("restore", str(backup))
        assert code == 1 and "the cluster has limits" in warned and "protect: false" not in warned
        code, _, warned = node.run("restore", str(backup), "--replace")
        assert code == 1 and "calls has `protect: true`" in warned
        for terms in ("per: key, rate: 1/s", "window: month"):
            assert "protect" in node.run("limit", "apply", "-", stdin=f"limits: [{{name: calls, {terms}, burst: 1}}]")[2]
        loss = "deleting files erases the plan of 3 keys and the use of 2 keys"
        assert loss in node.run("limit", "apply", str(other), "--prune", "--diff")[1]
        code, warned = on_terminal(node, "n\n", "limit", "delete", "files")
        assert code == 1 and loss in warned and "[y/N]" in warned
        assert node.cli("limit", "get") == before

        node.cli("limit", "apply", "-", stdin=protected.replace("protect: true", "protect: false"))
        assert on_terminal(node, "\n", "limit", "apply", str(other), "--prune")[0] == 1
        assert on_terminal(node, "y\n", "limit", "delete", "calls")[0] == on_terminal(node, "", "limit", "delete", "pace", "--yes")[0] == 0
        code, said, warned = node.run("limit", "apply", str(other), "--prune", "--yes")
        assert code == 0 and "deleted files, login" in said and loss in warned
        node.cli("restore", str(backup), "--replace")
        assert node.cli("limit", "get") == before


def test_a_user_reaches_only_its_own_customers(tmp_path: pathlib.Path) -> None:
    users = tmp_path / "users.yaml"
    users.write_text("anonymous: [operate]\nusers:\n")

    def user(name: str, *rights: str) -> tuple[str, str]:
        token = tmp_path / name
        token.write_text(subprocess.run([BRIGADE, "user", "new", name, users, *rights], capture_output=True, text=True, check=True).stdout)
        token.chmod(0o600)
        return "--token-file", str(token)

    eu, billing = user("eu", "--may", "operate", "--keys", "eu:*"), user("billing", "--may", "operate", "--limits", "calls")
    reader = user("reader", "--may", "read")
    with cluster(1, "--users", str(users), limits=LIMITS + "  - {name: site, window: month, burst: 100}\n") as (node,):
        assert decided(node, {"limit": "site", "cost": 7})[0] == 200 and admits(node, "calls", "eu:9", 3)
        assert json.loads(node.cli("explain", "site", "--json", *reader))["use"]["used"] == 7
        assert "use" not in json.loads(node.cli("explain", "site", "--json", *eu))
        assert json.loads(node.cli("explain", "calls", "--key", "eu:9", "--json", *eu))["use"]["used"] == 3
        rows = "key,plan\n" + "".join(f"eu:{number},starter\n" for number in range(1200))
        code, _, warned = node.run("plan", "import", "-", *eu, stdin=rows + "us:1,starter\n")
        assert code == 2 and "may not use the key 'us:1'" in warned and node.get("/v1/plans") == {"plans": []}
        assert node.run("plan", "import", "-", *reader, stdin=rows)[0] == 2
        assert node.run("plan", "import", "-", "--diff", *reader, stdin=rows)[0] == 1
        node.cli("plan", "import", "-", *eu, stdin="key,plan\neu:1,starter\n")
        node.cli("plan", "import", "-", *billing, stdin="key,plan\nus:1,starter\n")
        assert [(one["key"], one["limit"]) for one in node.get("/v1/plans")["plans"]][3:] == [("us:1", "calls")]
        assert "us:1" not in node.cli("plan", "list", *eu) and "files" not in node.cli("plan", "list", "--json", *billing)
        assert "imported: plan starter (billing: plan import)" in node.cli("events")
        assert node.cli("block", "us:1", "--reason", "r", *billing).endswith(" in calls\n")
        for words in (("block", "us:1", "--reason", "r"), ("unblock", "us:1"), ("forget", "us:1"), ("usage", "calls", "--key", "us:1", "--csv")):
            assert node.run(*words, *eu)[0] == 2
        assert node.run("forget", "eu:1", *billing)[0] == 2 and node.run("forget", "eu:1", *eu)[0] == 0
