"""A reservation counts its real cost, once: after rotations, crashes and an upgrade, for its own user, and under its key's terms."""

import collections
import json
import pathlib
import random
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator

import pytest
from lib.nodes import BRIGADE, PATIENCE, Node, cluster, until
from lib.paced_clock import PacedCluster, paced_cluster
from lib.reserving import left, reserve, send, settle

SIZE = 1_000_000
KINDS = {"slow": "rate: 1/d", "strict": "rate: 1/d, mode: strict", "quota": "window: month", "shared-quota": "window: month, mode: shared"}
SLOW = f"limits: [{{name: slow, per: key, rate: 1/d, burst: {SIZE}}}]"
KEYS = [f"key{number}" for number in range(100)]
EACH = 200  # open reservations of a key


def limits(more: str) -> str:
    """A limit of each kind. RATE stands for what a plan needs beside its burst."""
    return "limits:\n" + "".join(f"  - {{name: {name}, per: key, {kind}, {more.replace('RATE', 'rate: 1/d,' * ('rate' in kind))}}}\n"
                                 for name, kind in KINDS.items())


def tally(replies: list[object]) -> dict[str, int]:
    return collections.Counter(map(str, replies))


def shard(node: Node) -> dict[str, object]:
    (only,) = node.get("/v1/shards")["shards"]
    return dict(only)


def kill_owner(paced: PacedCluster) -> list[Node]:
    """Of the only shard. Returns the other nodes, once one of them leads."""
    paced.pass_time(1)
    leader = shard(paced.hosts[0])["leader"]
    *others, owner = sorted(paced.hosts, key=lambda node: node.name == leader)
    owner.end(signal.SIGKILL)
    until(lambda: all(shard(node)["leader"] not in (None, leader) for node in others), "another node leads")
    return others


def open_many(nodes: list[Node], estimate: int) -> list[str]:
    """Each part of 100 has one reservation of every key."""
    return [one for part in range(4) for one in reserve(nodes[part % 3], [("slow", key, estimate) for key in KEYS] * (EACH // 4))]


def test_20000_reservations_are_refunded_after_rotations() -> None:
    with paced_cluster("--shards", "1", "--bms-term", "1s", limits=SLOW) as paced:
        nodes = paced.hosts
        calls = open_many(nodes, 10)
        term = shard(nodes[0])["term"]
        until(lambda: shard(nodes[0])["term"] >= term + 2, "the leader has changed twice")
        assert tally(settle(nodes[1], calls, 3)) == {"[7, 0]": 20_000}
        assert set(left(nodes[2], "slow", *KEYS)) == {SIZE - 3 * EACH}


def test_the_excess_of_20000_reservations_is_charged_once_after_a_kill_of_their_owner() -> None:
    with paced_cluster("--shards", "1", "--bms-term", "0s", limits=SLOW) as paced:
        calls = open_many(paced.hosts, 10)
        renewed, ended = calls[:10_000], calls[-1000:]
        assert tally(send(paced.hosts[0], [("BRIGADE.RENEW", one, 40) for one in renewed])) == {"540000": 10_000}
        assert tally(settle(paced.hosts[1], ended, 100)) == {"[0, 0]": 1000}
        (before,) = set(left(paced.hosts[2], "slow", *KEYS))
        assert before == SIZE - EACH * 10 - 100 * 30 - 10 * 90

        first, second = kill_owner(paced)
        after_crash = left(first, "slow", *KEYS)  # a crash may cost each key some tokens
        assert max(after_crash) <= before
        assert tally(settle(first, calls[:-1000], 100)) == {"[0, 0]": 19_000}
        assert tally(settle(second, calls, 100)) == {"CONFLICT": 20_000}
        assert left(second, "slow", *KEYS) == [tokens - 100 * 60 - 90 * 90 for tokens in after_crash]


def test_an_excess_is_charged_under_the_terms_of_its_key_after_a_kill_of_the_owner() -> None:
    terms = "burst: 1000, plans: {pro: {RATE burst: 100000}}, keys: {listed: pro}, match: [{prefix: 'sk-pro-', plan: pro}]"
    larger = ("listed", "sk-pro-1", "assigned", "overridden")
    with paced_cluster("--shards", "1", "--bms-term", "0s", limits=limits(terms)) as paced:
        node = paced.hosts[0]
        node.cli("plan", "set", "assigned", "pro")
        for limit, kind in KINDS.items():
            node.cli("override", "set", limit, "--key", "overridden", *("--rate", "1/d") * ("rate" in kind), "--burst", "100000", "--reason", "a test")
        paced.pass_time(1)
        calls = {limit: reserve(node, [(limit, key, 10) for key in (*larger, "plain")]) for limit in KINDS}

        first, second = kill_owner(paced)
        for limit, (*own, plain) in calls.items():
            before = left(first, limit, *larger)
            assert min(before) > 90_000, limit
            assert settle(first, own, 50_010) == [[0, 0]] * len(larger), limit
            assert left(second, limit, *larger) == [tokens - 50_000 for tokens in before], limit
            ((_, overdraft),) = settle(first, [plain], 50_010)  # it can owe one burst, of 1,000
            assert 48_009 <= overdraft <= 48_110 and left(second, limit, "plain") == [0], limit


def test_a_spread_limit_takes_an_excess_of_most_of_its_burst() -> None:
    with paced_cluster("--shards", "1", "--bms-term", "0s", limits="limits: [{name: site, rate: 1000/s, burst: 100000}]") as paced:
        nodes = paced.hosts

        def take(node: Node, cost: int, *more: str) -> list[object]:
            return list(send(node, [("BRIGADE.ACQUIRE", "site", "COST", cost, *more)])[0])

        assert [take(node, 1)[0] for node in nodes] == [1, 1, 1]
        paced.pass_time(10)
        assert nodes[0].get("/v1/buckets/site")["spread"]
        begun = paced.now()
        assert settle(nodes[1], [str(take(nodes[0], 10, "RESERVE")[4])], 80_000) == [[0, 0]]
        paced.pass_time(1)
        rest = 1000 * sum(take(node, 1000)[0] == 1 for node in nodes for _ in range(40))
        assert 15_000 <= rest <= 20_000 + 1000 * (paced.now() - begun)


def test_a_sliding_window_of_two_million_admits_no_more_in_any_minute() -> None:
    number, rng = 2_000_000, random.Random(1)
    admitted: list[tuple[float, float, int]] = []  # the times of the request and of its reply, and its cost
    with paced_cluster("--shards", "1", hosts=1, limits=f"limits: [{{name: tokens, per: key, rate: {number}/m, window: sliding}}]") as paced:
        end = paced.now() + 150
        while (sent := paced.now()) < end:
            costs = [1] * rng.randrange(1, 5) + [100_000] * (rng.random() < 0.3)
            replies = send(paced.hosts[0], [("BRIGADE.ACQUIRE", "tokens", "KEY", "ann", "COST", cost) for cost in costs])
            answered = paced.now()
            certain = sum(cost for asked, _, cost in admitted if asked > answered - 60)
            # An entry may count for 1/512 of the length longer, and there is a margin for drift.
            possible = sum(cost for _, told, cost in admitted if told > sent - 60.3)
            taken = sum(cost * reply[0] for cost, reply in zip(costs, replies, strict=True))
            assert number - possible - taken <= min(reply[1] for reply in replies) <= number - certain - taken
            assert taken == sum(costs) or possible + sum(costs) > number
            admitted.append((sent, answered, taken))
            paced.pass_time(rng.choice((0.02, 0.1, 0.4)))
    assert sum(cost for _, _, cost in admitted) > 2.5 * number


# ---- users ----

@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[list[Node], dict[str, str]]]:
    """Nodes, and the tokens of their users. Only `whole` may use all keys."""
    users = tmp_path_factory.mktemp("users") / "users.yaml"
    users.write_text("anonymous: [operate]\nusers:\n")
    tokens = {name: subprocess.run([BRIGADE, "user", "new", name, users, "--may", "decide", *keys], capture_output=True, text=True, check=True).stdout.strip()
              for name, keys in (("eu", ("--keys", "eu:*")), ("other", ("--keys", "eu:*")), ("whole", ()))}
    with paced_cluster("--shards", "2", "--users", str(users), limits=limits("burst: 1000, match: [{prefix: 'eu:', RATE burst: 5000}]")) as paced:
        yield paced.hosts, tokens


def by_redis(node: Node, token: str, action: str, reservation: str, cost: int) -> bool:
    (reply,) = send(node, [(f"BRIGADE.{action.upper()}", reservation, cost)], token)
    assert not isinstance(reply, str) or reply in ("ERR", "GONE"), reply
    return not isinstance(reply, str)


def by_http(node: Node, token: str, action: str, reservation: str, cost: int) -> bool:
    body = json.dumps({"reservation": reservation, "cost": cost}).encode()
    try:
        with urllib.request.urlopen(urllib.request.Request(f"http://{node.http}/v1/{action}", body, {"Authorization": f"Bearer {token}"}), timeout=PATIENCE):
            return True
    except urllib.error.HTTPError as error:
        with error:
            assert error.code in (400, 404), error.read()
        return False


@pytest.mark.parametrize("limit", ["slow", "strict"])
@pytest.mark.parametrize("protocol", ["redis", "http"])
def test_only_its_own_user_renews_and_settles_a_reservation_at_any_node(guarded: tuple[list[Node], dict[str, str]], limit: str, protocol: str) -> None:
    (nodes, tokens), accepts = guarded, {"redis": by_redis, "http": by_http}[protocol]
    for node in nodes:
        key = f"eu:{protocol}:{node.name}"
        (call,) = reserve(nodes[0], [(limit, key, 100)], tokens["eu"])
        for action, cost, before in (("renew", 300, 100), ("settle", 700, 300)):
            assert not any(accepts(node, tokens[stranger], action, call, 2000) for stranger in ("other", "whole"))
            assert left(node, limit, key) == [5000 - before]
            assert accepts(node, tokens["eu"], action, call, cost)
            assert left(node, limit, key) == [5000 - cost]


@pytest.mark.parametrize("limit", KINDS)
@pytest.mark.parametrize("user", ["eu", "whole"])
def test_an_id_with_a_changed_part_is_refused_and_charges_nothing(guarded: tuple[list[Node], dict[str, str]], limit: str, user: str) -> None:
    nodes, token, keys = guarded[0], guarded[1][user], (f"eu:{user}:1", f"eu:{user}:2")
    call, neighbour = reserve(nodes[0], [(limit, keys[0], 100), (limit, keys[1], 200)], token)
    parts = call.split("-")
    changed = {call[:at] + f"{int(digit, 16) ^ 1:x}" + call[at + 1:] for at, digit in enumerate(call) if digit in "0123456789abcdef"}
    changed |= {"-".join([*parts[:at], part, *parts[at + 1:]]) for at, part in enumerate(neighbour.split("-"))}
    forged = sorted(changed - {call, neighbour})
    for action in ("BRIGADE.RENEW", "BRIGADE.SETTLE"):
        replies = send(nodes[1], [(action, one, 900) for one in forged], token)
        assert not {one: reply for one, reply in zip(forged, replies, strict=True) if reply not in ("ERR", "GONE")}, call
    assert left(nodes[2], limit, *keys) == [4900, 4800]
    assert by_redis(nodes[2], token, "settle", call, 40)
    assert left(nodes[2], limit, *keys) == [4960, 4800]


# ---- an upgrade from cluster version 14, which is that of 0.4.0 ----

def test_reservations_settle_during_an_upgrade_and_a_renewal_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    def renewal_fails_and_refund_arrives(key: str) -> None:
        calls = reserve(nodes[2], [(limit, key, 100) for limit in KINDS])
        assert send(nodes[0], [("BRIGADE.RENEW", one, 500) for one in calls]) == ["ERR"] * len(KINDS)
        assert settle(nodes[1], calls, 30) == [[70, 0]] * len(KINDS)
        assert [left(nodes[0], limit, key) for limit in KINDS] == [[970]] * len(KINDS)

    monkeypatch.setenv("BRIGADE_TEST_VERSION", "14")
    with paced_cluster("--shards", "2", limits=limits("burst: 1000")) as paced:
        nodes = paced.hosts
        renewal_fails_and_refund_arrives("old")
        held = dict(zip(KINDS, reserve(nodes[0], [(limit, "held", 100) for limit in KINDS]), strict=True))
        monkeypatch.delenv("BRIGADE_TEST_VERSION")
        paced.restart(nodes[0])
        renewal_fails_and_refund_arrives("mixed")
        for node in nodes[1:]:
            paced.restart(node)
        until(lambda: nodes[0].get("/v1/status")["cluster"]["version"] > 14, "the cluster is upgraded")
        # At version 14 a rate's reservation ends with the process that issued it.
        assert settle(nodes[1], held.values(), 30) == ["ERR", "ERR", [70, 0], [70, 0]]
        assert [left(nodes[0], limit, "held") for limit in KINDS] == [[900], [900], [970], [970]]


def test_a_limit_of_the_last_release_charges_no_excess_until_it_is_applied_again() -> None:
    with cluster(1, "--shards", "1") as (node,):
        node.cli("restore", str(pathlib.Path(__file__).parents[1] / "compat/backups/version-14.backup"))
        stored = node.get("/v1/limits/codes")
        assert stored.pop("overdraft") == "free"
        assert settle(node, reserve(node, [("codes", "before", 1)]), 4) == [[0, 3]]
        node.cli("limit", "apply", "-", stdin=json.dumps({"limits": [stored]}))
        until(lambda: "overdraft" not in node.get("/v1/limits/codes"), "the limit has changed")
        assert settle(node, reserve(node, [("codes", "after", 1)]), 4) == [[0, 0]]
        assert left(node, "codes", "before", "after") == [9, 6]
