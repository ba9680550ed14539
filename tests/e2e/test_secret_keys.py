"""A proxy counts by a secret header, or a program marks its key SECRET. The secret keeps its bucket, and no node stores or shows it."""

import hashlib
import json
import pathlib
import re
from collections.abc import Iterator

import pytest
import redis
from lib.decisions import decided, decided_by_redis, peek
from lib.held_service import visit, would_admit
from lib.nodes import PATIENCE, Node, Redis, cluster, until

LIMITS = """limits:
- {name: web, per: key, rate: 1/d, burst: 2, ban: {after: 3, within: 1h, for: 1h}}
- {name: calls, per: key, mode: shared, window: year, burst: 2, notify_at: [50%], plans: {pro: {burst: 4}}, match: [{prefix: sk_test_, burst: 1}]}
- {name: strict, per: key, window: year, burst: 2, mode: strict}
- {name: slots, per: key, in_flight: 1, hold: 10m}
"""


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    with cluster(2, "--shards", "1", limits=LIMITS) as started:
        until(lambda: all(would_admit(node, limit, "first") for node in started for limit in ("web", "calls", "strict", "slots")), "the limits are served")
        yield started


def check(node: Node, asked: str, secret: str, header: str = "X-Api-Key", route: str = "check") -> int:
    path = f"/v1/{route}/{asked}&by={header}&undecided=503"
    return int(until(lambda: (status := visit(node.ports["http"], path, {header: secret})) != 503 and status, path))


def admitted(nodes: list[Node], limit: str, secret: str) -> int:
    return [check(nodes[i % 2], limit, secret) for i in range(6)].count(200)


def bill(node: Node, limit: str, *flags: str) -> dict[str, int]:
    return {one["key"]: one["used"] for one in json.loads(node.cli("usage", limit, "--json", *flags))["keys"]}


def test_nothing_shows_or_stores_the_secret(nodes: list[Node], tmp_path: pathlib.Path) -> None:
    hidden, node = "51Hx9q7Zr2Lm8Tb4", nodes[0]
    assert [admitted(nodes, limit, f"sk_live_{hidden}Vc6N") for limit in ("web", "calls", "strict")] == [2, 2, 2]
    for words in (("refused", "web"), ("usage", "web"), ("usage", "calls"), ("usage", "strict"), ("notices",), ("bans", "web")):
        said = until(lambda words=words: "Vc6N" in (text := node.cli(*words, "--json")) and text, f"{words} lists the key")
        assert re.search(r'"\.\.\.Vc6N:[0-9a-f]{32}"', said) and hidden not in said
    node.cli("backup", str(tmp_path / "backup"))
    assert b"Vc6N" in (tmp_path / "backup").read_bytes()
    for file in (tmp_path / "backup", *pathlib.Path(node.log).parent.rglob("*")):
        assert not file.is_file() or hidden.encode() not in file.read_bytes(), file


@pytest.mark.parametrize(("header", "shown"), [("ApiKey", "...-one:"), ("X-Auth-Token", "...-one:"), ("X-Client-Secret", "...-one:"),
                                               ("X-Password", "...-one:"), ("X-Tenant-Key", "long-"), ("X-Auth-Request-User", "long-")])
def test_a_header_is_secret_by_the_end_of_its_name(nodes: list[Node], header: str, shown: str) -> None:
    value = f"long-value-of-{header}-one"
    assert check(nodes[0], "strict", value, header) == 200
    ((key, used),) = bill(nodes[0], "strict", "--key", value).items()
    assert used == 1 and any(one.startswith(shown) for one in bill(nodes[0], "strict"))
    assert (value in bill(nodes[0], "strict")) == (shown == "long-"), key


def test_plans_patterns_and_programs_find_the_same_bucket(nodes: list[Node]) -> None:
    nodes[0].cli("plan", "set", "sk_live_of_a_paying_customer", "pro")
    assert admitted(nodes, "calls", "sk_live_of_a_paying_customer") == 4
    assert admitted(nodes, "calls", "sk_test_of_a_trial_customer") == 1
    assert decided(nodes[0], {"limit": "strict", "key": "sk_live_that_a_program_uses"})[0] == 200
    assert admitted(nodes, "strict", "sk_live_that_a_program_uses") == 1


def test_credit_for_the_whole_secret_does_not_put_it_into_the_bill(nodes: list[Node]) -> None:
    secret = "sk_live_that_support_has_typed_9Zk1"
    assert check(nodes[0], "strict", secret) == 200
    nodes[0].cli("credit", "strict", "--key", secret, "--add", "5", "--id", "gift")
    keys = bill(nodes[0], "strict")
    assert secret not in keys and any(one.startswith("...9Zk1:") for one in keys)


def test_commands_take_the_secret_and_the_listed_key(nodes: list[Node]) -> None:
    secret, node = "sk_live_of_a_noisy_one_7Q2x", nodes[0]
    assert [check(node, "web", secret) for _ in range(3)] == [200, 200, 429]
    listed = until(lambda: re.search(r"\.\.\.7Q2x:\w+", node.cli("refused", "web", "--json")), "the key is listed")[0]
    for key in (secret, listed):
        assert peek(node, "web", key) == (False, 0)
        assert json.loads(node.run("explain", "web", "--key", key, "--json")[1])["last_refusal"]["reason"] == "empty"
        assert list(bill(node, "web", "--key", key).values()) == [2]
    node.cli("block", listed, "--reason", "noisy")
    assert check(nodes[1], "strict", secret) == 429
    assert check(nodes[1], "strict", listed) == 200, "the listed key is no substitute for the secret"


def test_slots_and_drains_keep_the_bucket(nodes: list[Node]) -> None:
    secret = "sk_live_with_requests_in_flight"
    assert [check(nodes[0], f"slots&id={i}", secret) for i in (1, 2)] == [200, 429]
    assert check(nodes[1], "slots&id=1", secret, route="done") == 200
    assert check(nodes[0], "slots&id=3", secret) == 200
    nodes[1].cli("drain")
    try:
        assert admitted(nodes, "strict", secret) == 2
    finally:
        nodes[1].cli("drain", "--undo")
        nodes[1].await_ready()


def test_a_listed_key_keeps_its_plan_and_its_usage_through_a_restore(nodes: list[Node], tmp_path: pathlib.Path) -> None:
    secret = "sk_live_that_is_restored_R3st"
    assert check(nodes[0], "strict", secret) == 200
    (listed,) = (key for key in bill(nodes[0], "strict") if "R3st" in key)
    nodes[0].cli("plan", "set", listed, "pro")
    nodes[0].cli("backup", str(tmp_path / "backup"))
    assert secret.encode() not in (tmp_path / "backup").read_bytes()
    with cluster(1) as (restored,):
        restored.cli("restore", str(tmp_path / "backup"))
        until(lambda: would_admit(restored, "calls", "first") and would_admit(restored, "strict", "first"), "the limits are served")
        assert [admitted([restored] * 2, limit, secret) for limit in ("calls", "strict")] == [4, 1]


@pytest.mark.parametrize("mode", ["shared", "strict"])
def test_a_bill_follows_a_new_pattern_and_forgets_a_stored_secret(nodes: list[Node], mode: str) -> None:
    secret, node, limit = "sk_live_from_before_the_pattern", nodes[0], f"later-{mode}"
    for more, shown in (("", "...tern:"), (", match: [{prefix: sk_live_, burst: 2000}]", "sk_live_...tern:")):
        node.cli("limit", "apply", "-", stdin=f"limits: [{{name: {limit}, per: key, mode: {mode}, window: year, burst: 10{more}}}]")
        until(lambda more=more: would_admit(node, limit, "first") and (not more or peek(node, limit, secret)[1] > 10), "the terms apply")
        assert more or decided(node, {"limit": limit, "key": secret})[0] == 200
        assert check(node, limit, secret) == 200
        until(lambda shown=shown: [key[:-32] for key in bill(node, limit)] == [shown], f"the bill shows {shown}")


def test_a_secret_keeps_its_bucket_and_plan_over_the_redis_protocol(nodes: list[Node]) -> None:
    key = ("KEY", "sk_live_of_a_java_customer", "SECRET")
    nodes[0].cli("plan", "set", key[1], "pro")
    until(lambda: all(peek(node, "calls", key[1], 4)[0] for node in nodes), "the plan applies")
    replies = [decided_by_redis(nodes[i % 2], "BRIGADE.ACQUIRE", "calls", *key[:2 + i % 2], lines=1)[1] for i in range(6)]
    assert replies.count(b":1\r\n") == 4
    assert decided_by_redis(nodes[0], "BRIGADE.PEEK", "calls", *key, lines=1)[1] == b":0\r\n"
    assert decided_by_redis(nodes[0], "BRIGADE.ACQUIRE", "slots", *key, "SLOT", "lost", lines=1)[1] == b":1\r\n"
    assert decided_by_redis(nodes[0], "BRIGADE.SETTLE", "SLOT", "lost", "slots", *key[1:], lines=2)[0] == b"*2\r\n"
    until(lambda: peek(nodes[0], "slots", key[1])[0], "the slot is free")
    assert Redis(nodes[0].redis).ask("BRIGADE.ACQUIRE", "calls", "SECRET", lines=0)[0].startswith(b"-ERR expected KEY")


@pytest.mark.parametrize(("end", "command"), [
    ("Acq1", "BRIGADE.ACQUIRE strict SECRET KEY {key} ID a"),
    ("Each", "BRIGADE.ACQUIREALL strict ID a AND web EACH KEY {key} SECRET"),
    ("Left", "BRIGADE.ACQUIREALL unknown OPTIONAL AND strict KEY {key} SECRET ID a AND calls KEY readable"),
    ("Tag1", "BRIGADE.TAG 1 BRIGADE.ACQUIRE strict KEY {key} SECRET ID a"),
    ("Used", "BRIGADE.USED strict 1 CALL a AGE 0 KEY {key} SECRET UNCHARGED")])
def test_each_redis_command_redacts_a_secret(nodes: list[Node], tmp_path: pathlib.Path, end: str, command: str) -> None:
    hidden, node = "8Kd3Wq5Yn1Pz6Rf0", nodes[0]
    with redis.Redis(*node.redis, socket_timeout=PATIENCE) as client:
        client.execute_command(*command.format(key=hidden + end).split())
    until(lambda: [used for key, used in bill(node, "strict").items() if key.startswith(f"...{end}:")] == [1], "the key is billed")
    assert list(bill(node, "strict", "--key", hidden + end).values()) == [1]
    if "readable" in command:
        until(lambda: "readable" in bill(node, "calls"), "the other limit's key is listed as it is")
    node.cli("backup", str(tmp_path / "backup"))
    for file in (tmp_path / "backup", *pathlib.Path(node.log).parent.rglob("*")):
        assert not file.is_file() or hidden.encode() not in file.read_bytes(), file


def test_permissions_apply_to_the_plain_key_and_errors_do_not_quote_it(tmp_path: pathlib.Path) -> None:
    token = "a-token-of-the-shop-that-is-long-enough"
    user = {"name": "shop", "may": ["decide"], "secrets": [f"sha256:{hashlib.sha256(token.encode()).hexdigest()}"], "keys": ["sk_eu_*"]}
    (tmp_path / "users").write_text(json.dumps({"anonymous": ["read"], "users": [user]}))
    (tmp_path / "limits").write_text(LIMITS)
    with (cluster(1, "--shards", "1", "--users", tmp_path / "users", "--limits", tmp_path / "limits") as (node,),
          redis.Redis(*node.redis, password=token, socket_timeout=PATIENCE) as client):
        asking = Redis(node.redis)
        assert asking.ask("AUTH", token, lines=0) == [b"+OK\r\n"]
        until(lambda: asking.ask("BRIGADE.PEEK", "web", "KEY", "sk_eu_1", "SECRET", lines=1)[0].startswith(b"*"), "the limit is served")
        for command in ("ACQUIRE web KEY", "PEEK web KEY", "ACQUIREALL web KEY", "USED calls 1 CALL a AGE 0 KEY", "SETTLE SLOT a slots"):
            with pytest.raises(redis.ResponseError, match=" may not use the key that is marked SECRET$"):
                client.execute_command(*f"BRIGADE.{command} sk_us_1 SECRET".split())
        command = "BRIGADE.ACQUIREALL calls KEY sk_us_1 OPTIONAL AND web KEY sk_eu_1 EACH SECRET"
        reply = client.execute_command(*command.split())
        assert reply[0] == 1 and reply[7] == [b"NOPERM this user may not use the key that is marked SECRET (limit calls)"]
