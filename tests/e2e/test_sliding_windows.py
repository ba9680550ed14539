"""`window: sliding` on real nodes: its answers on each protocol, its terms, and what survives a crash and a restore."""

import json
import pathlib
import re
import signal
import time
import urllib.error
import urllib.request

import pytest
from lib.nodes import HOST, PATIENCE, Node, Redis, ask, cluster, until
from lib.reserving import left, reserve, settle

HOUR = 3600
LIMIT = "per: key, rate: 3/h, window: sliding"  # a bucket of 3/h would have a token in 1,200 s


def declare(nodes: list[Node], name: str, fields: str = LIMIT) -> None:
    for node in nodes:
        node.cli("limit", "apply", "-", stdin=f"limits: [{{name: {name}, {fields}}}]")


def admits(node: Node, limit: str, key: str = "ann", **more: object) -> bool:
    def decided() -> list[bool]:
        status = ask(node, {"limit": limit, "key": key, **more})[0]
        return [status == 200] if status in (200, 429) else []

    return until(decided, "a decision")[0]


def retry_s(node: Node, limit: str, key: str = "ann") -> int:
    assert not admits(node, limit, key)
    return int(ask(node, {"limit": limit, "key": key})[1]["Retry-After"])


def test_answers_tell_what_is_left_and_when(shared_nodes: list[Node]) -> None:
    declare(shared_nodes, "slide-told")
    status, headers, answer = ask(shared_nodes[0], {"limit": "slide-told", "key": "ann", "cost": 2})
    assert (status, answer["remaining"]) == (200, 1)
    assert f"q=3;w={HOUR}" in headers["RateLimit-Policy"]
    assert abs(int(re.findall(r"r=1;t=(\d+)", headers["RateLimit"])[0]) - HOUR) < 10
    assert [admits(shared_nodes[1], "slide-told", cost=cost) for cost in (2, 1)] == [False, True]
    assert abs(retry_s(shared_nodes[2], "slide-told") - HOUR) < 2 * PATIENCE
    reply = Redis(shared_nodes[1].redis).ask("BRIGADE.ACQUIRE", "slide-told", "KEY", "ann", lines=3)
    assert reply[1:3] == [b":0\r\n", b":0\r\n"] and abs(int(reply[3][1:]) / 1000 - HOUR) < 2 * PATIENCE
    assert "rate 3/h in a sliding window" in shared_nodes[0].cli("explain", "slide-told", "--key", "ann")
    shared_nodes[0].cli("reset", "slide-told", "--key", "ann")
    assert admits(shared_nodes[0], "slide-told", cost=3)


def test_a_settlement_counts_up_and_down(shared_nodes: list[Node]) -> None:
    declare(shared_nodes, "slide-tokens", "per: key, rate: 200000/31d, window: sliding")
    small, large = reserve(shared_nodes[0], [("slide-tokens", "ann", 100), ("slide-tokens", "ann", 150_000)])
    assert settle(shared_nodes[1], [large], 1000) == [[149_000, 0]]
    assert settle(shared_nodes[1], [small], 50_000) == [[0, 0]]
    assert left(shared_nodes[2], "slide-tokens", "ann") == [149_000]


def test_plans_overrides_and_bans_apply(shared_nodes: list[Node]) -> None:
    node = shared_nodes[0]
    declare(shared_nodes, "slide-terms", LIMIT + ", plans: {pro: {rate: 5/h}}, keys: {acme: pro}, ban: {after: 2, within: 1m, for: 1d}")
    assert admits(node, "slide-terms", "acme", cost=5) and not admits(node, "slide-terms", "acme")
    assert admits(node, "slide-terms", cost=3)
    node.cli("override", "set", "slide-terms", "--key", "ann", "--rate", "4/h", "--reason", "trial")
    assert [admits(node, "slide-terms") for _ in range(3)] == [True, False, False]
    until(lambda: ask(node, {"limit": "slide-terms", "key": "ann"})[2].get("reason") == "banned", "the key is banned")
    code, _, errors = node.run("override", "set", "slide-terms", "--key", "ann", "--rate", "4/32d", "--reason", "trial")
    assert code != 0 and "calendar quota" in errors


def test_a_waiting_call_is_admitted_when_an_entry_ends(shared_nodes: list[Node]) -> None:
    declare(shared_nodes, "slide-wait", "rate: 2/2s, window: sliding, queue: {max_wait: 1m}")
    begun = time.monotonic()
    assert [ask(node, {"limit": "slide-wait", "wait_ms": 20_000})[0] for node in shared_nodes] == [200] * 3
    assert time.monotonic() - begun >= 2


@pytest.mark.parametrize(("fields", "advice"), [
    ("rate: 100/32d, window: sliding", "calendar quota"),
    ("rate: 100/m, burst: 20, window: sliding", "burst"), ("rate: 100/m, window: sliding, mode: shared", "strict"),
    ("rate: 100/m, window: sliding, in_flight: 5", "two limits"), ("burst: 100, window: minute", "window: sliding"),
    ("burst: 100, window: sliding", "a rate for its sliding window"), ("rate: 100/m, window: moving", "or sliding")])
def test_an_error_names_what_to_use(shared_nodes: list[Node], fields: str, advice: str) -> None:
    code, _, errors = shared_nodes[0].run("limit", "apply", "-", "--check", stdin=f"limits: [{{name: a, {fields}}}]")
    assert code != 0 and advice in errors, errors


def test_a_limit_is_read_back_and_deleted_as_no_quota(shared_nodes: list[Node]) -> None:
    node = shared_nodes[0]
    declare(shared_nodes, "slide-back")
    assert admits(node, "slide-back")
    shown = node.get("/v1/limits/slide-back")
    assert shown["window"] == "sliding"
    assert node.run("limit", "apply", "-", "--diff", stdin=json.dumps({"limits": [shown]}))[0] == 0
    assert "erases" not in "".join(node.run("limit", "delete", "slide-back", "--yes")[1:])


def test_entries_survive_a_crash_of_all_nodes_and_a_restore(tmp_path: pathlib.Path) -> None:
    with cluster(3, limits=f"limits: [{{name: api, {LIMIT}}}]") as nodes:
        assert admits(nodes[0], "api", cost=3) and admits(nodes[0], "api", "bob", cost=2)
        for node in nodes:
            node.end(signal.SIGKILL)
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_ready()
        assert retry_s(nodes[1], "api") > 0.9 * HOUR
        nodes[0].cli("backup", str(tmp_path / "saved"))
    with cluster(1, "--shards", "3") as (node,):
        node.cli("restore", str(tmp_path / "saved"))
        assert retry_s(node, "api") > 0.9 * HOUR
        assert [admits(node, "api", "bob") for _ in range(2)] == [True, False]


def test_an_envoy_rule_can_slide(tmp_path: pathlib.Path) -> None:
    (tmp_path / "d.yaml").write_text(
        "{domain: d, descriptors: [{key: user, rate_limit: {unit: day, requests_per_unit: 2}, metadata: {brigade: {window: sliding}}}]}")
    with cluster(1, "--envoy", f"{HOST}:0", "--envoy-config", tmp_path) as (node,):
        door = until(lambda: re.findall(r"^ready .* envoy=(\S+)", pathlib.Path(node.log).read_text(), re.MULTILINE), "the port is open")[-1]
        until(lambda: node.run("acquire", "envoy/d/user", "--key", "probe")[0] == 0, "the rule holds")
        body = json.dumps({"domain": "d", "descriptors": [{"entries": [{"key": "user", "value": "ann"}]}]}).encode()
        for _ in range(2):
            with urllib.request.urlopen(f"http://{door}/json", body, PATIENCE) as reply:
                assert float(json.load(reply)["statuses"][0]["durationUntilReset"].rstrip("s")) > 23 * HOUR
        with pytest.raises(urllib.error.HTTPError, match="429") as refusal:
            urllib.request.urlopen(f"http://{door}/json", body, PATIENCE)
        with refusal.value as reply:
            assert float(json.load(reply)["statuses"][0]["durationUntilReset"].rstrip("s")) > 23 * HOUR


def test_simulate_tries_and_finds_a_window(shared_nodes: list[Node], tmp_path: pathlib.Path) -> None:
    log = tmp_path / "access.log"
    log.write_text("".join(f'10.0.0.1 - - [05/Jan/2027:10:00:{second:02} +0000] "GET / HTTP/1.1" 200 1\n' for second in range(0, 60, 10)))

    def tried(*flags: str) -> dict[str, object]:
        return json.loads(shared_nodes[0].cli("simulate", str(log), "--json", *flags))["limits"][0]

    assert [tried("--rate", "3/m", *flags)["refused"] for flags in ((), ("--window", "sliding"))] == [1, 3]
    assert "6/m" in str(tried("--window", "sliding", "--refuse-at-most", "0%")["declaration"])
    log.write_text('10.0.0.1 - - [05/Jan/2027:10:00:00 +0000] "GET / HTTP/1.1" 200 1\n' * 100_001)
    proposal = shared_nodes[0].run("simulate", str(log), "--window", "sliding", "--refuse-at-most", "0%")[1]
    assert "rate: 101000/m" in proposal
