"""A guest's key decides and does nothing else, also through a rotation and the move from the cluster key (protocol 8.11)."""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
from lib.decisions import decided
from lib.nodes import BRIGADE, HOST, PATIENCE, Node, ask, cluster, running, until
from test_envoy_rules import daily_quota
from test_guests import beside, call, log_of, states

STOLEN_KEY = Path(BRIGADE).parent / "tests/stolen-key"
LIMITS = """limits:
  - {name: site, rate: 1000/s, burst: 1000}
  - {name: logins, per: key, rate: 1/h, burst: 1, client_reset: true}
  - {name: calls, per: key, window: month, burst: 1000}
"""


def keys_command(*words: str | Path) -> None:
    subprocess.run([BRIGADE, "keys", *words], check=True, capture_output=True)


@pytest.fixture
def files(tmp_path: Path) -> tuple[str, str]:
    keys, guest_keys = str(tmp_path / "keys"), str(tmp_path / "guest.keys")
    keys_command("new", keys)
    keys_command("guest", keys, guest_keys)
    return keys, guest_keys


def remaining(node: Node, key: str) -> float:
    return decided(node, {"limit": "calls", "key": key, "cost": 0})[2]["remaining"]


def known_to(node: Node) -> dict[str, Any]:
    members = node.get("/v1/members")["members"]
    return {"limits": node.cli("limit", "get"), "plans": node.cli("override", "list"), "eve": remaining(node, "eve"), "ann": remaining(node, "ann"),
            "shards": [(shard["voters"], shard["learners"], shard["term"] < 1000) for shard in node.get("/v1/shards")["shards"]],
            "events": "thief" in [event.get("who") for event in node.get("/v1/events")["events"]],
            "hosts": [[one[field] for field in ("id", "name", "state", "addresses", "draining")] for one in members if not one["guest"]]}


def steal(keys: str, node: Node) -> set[str]:
    done = subprocess.run([STOLEN_KEY, keys, f"{HOST}:{node.ports['peer']}"], check=True, stdout=subprocess.PIPE, text=True, timeout=3 * PATIENCE)
    return {line for line in done.stdout.splitlines() if not line.startswith("[")}  # without its log


def test_no_message_under_a_guest_key_administers_or_reads_a_bill(files: tuple[str, str]) -> None:
    keys, guest_keys = files
    with cluster(3, "--shards", "1", "--keys", keys, limits=LIMITS) as hosts:
        call(hosts[0], "first")
        until(lambda: all("\nhealthy: 3" in host.cli("status") for host in hosts), "healthy")
        before = [known_to(host) for host in hosts]
        assert steal(guest_keys, hosts[0]) == {"joined as guest"}
        assert [known_to(host) for host in hosts] == before
        for host in hosts:
            assert "has sent what only a storage node may send" in log_of(host)
            assert not any(f"member n{i} {news}" in log_of(host) for i in (1, 2, 3) for news in ("is dead", "has left"))

        assert steal(keys, hosts[0]) >= {"joined as storage node", "backup", "bills", "survey"}
        until(lambda: "stolen" in hosts[0].cli("limit", "get") and remaining(hosts[0], "ann") == 1000, "the same commands work with the cluster key")


def test_a_guest_decides_and_sends_operators_to_a_storage_node(files: tuple[str, str], tmp_path: Path) -> None:
    keys, guest_keys = files
    with cluster(1, "--shards", "2", "--keys", keys, limits=LIMITS) as (host,), running([beside([host], "g1", "--guest", "--keys", guest_keys)]) as (guest,):
        call(guest, "first")
        login = {"limit": "logins", "key": "ann"}
        assert [decided(guest, login)[0] for _ in range(2)] == [200, 429]
        assert ask(guest, login, "/v1/reset")[0] == decided(guest, login)[0] == 200
        for words in (["status"], ["usage", "calls"], ["backup", str(tmp_path / "backup")], ["keys", "status"], ["limit", "delete", "site"],
                      ["credit", "calls", "--key", "eve", "--add", "5", "--id", "1"], ["reset", "calls", "--key", "ann"], ["top", "--once"]):
            code, _, complaint = guest.run(*words)
            assert code != 0 and f"is a guest, which only decides: ask a storage node, such as n1 at {host.http}" in complaint, words
        assert "g1 is a guest: stop its process" in host.run("leave", "g1", "--yes")[2]
        for words in (["drain"], ["drain", "--undo"]):
            guest.cli(*words)
        until(lambda: guest.run("health")[0] == 0, "it is ready again")
        assert "\nbrigade_guest 1\n" in guest.get("/metrics")
        assert remaining(host, "ann") == 999
        assert "only a storage node" not in log_of(host) and "offers key" not in log_of(host) + log_of(guest)


def test_each_kind_of_node_refuses_what_is_meant_for_the_other(files: tuple[str, str]) -> None:
    for flags, problem in ((["--keys", files[1]], "is for guests"), (["--guest", "--seed", f"{HOST}:1", "--limits", "x"], "a guest declares no limits")):
        checked = subprocess.run([BRIGADE, "node", "--check", *flags], capture_output=True, text=True, check=False)
        assert checked.returncode == 2 and problem in checked.stderr


def test_status_leads_from_the_cluster_key_to_a_guest_key_and_a_new_cluster_key(files: tuple[str, str], tmp_path: Path) -> None:
    keys, guest_keys = files
    own = [tmp_path / f"g{i}.keys" for i in range(2)]
    for file in own:
        file.touch(0o600)
        file.write_text(Path(keys).read_text())
    with (cluster(2, "--shards", "2", "--keys", keys, limits=LIMITS) as hosts,
          running([beside(hosts, file.stem, "--guest", "--keys", str(file)) for file in own]) as guests):
        calls: list[str] = []

        def says(*parts: str) -> None:
            until(lambda: all(part in hosts[0].cli("status") for part in parts), f"status says {parts}")
            for guest in guests:
                calls.append(str(len(calls)))
                call(guest, calls[-1])

        def hand_out(*which: int) -> None:
            for i in which:
                keys_command("guest", keys, guest_keys)
                own[i].write_text(Path(guest_keys).read_text())
                guests[i].reread()

        says("\ndegraded: ", "g0 is a guest, but its keys file controls the cluster", "`brigade keys guest")
        hand_out(0)
        says("  g1 is a guest, but")
        hand_out(1)
        says("\ndegraded: ", "n1 accepts a cluster key that guests have had")
        hosts[0].end()
        hosts[0].start()
        hosts[0].await_ready()
        says("n1 accepts a cluster key that guests have had", "2 guests are up")
        for words in (["new", "--add"], ["prune"]):
            keys_command(*words, keys)
            hand_out(0)
            call(guests[0], "before the storage nodes have the file")
            for host in hosts:
                host.reread()
            hand_out(1)
            until(lambda: all(host.run("keys", "status")[0] == 0 for host in hosts), "all use the newest key")
        says("\nhealthy: ", "2 guests are up")
        assert [states(hosts[1], guest.name) for guest in guests] == [["alive"]] * 2
        assert remaining(hosts[1], "ann") == 1000 - len(calls) - 1


def test_a_guest_serves_envoys_rules_once_a_storage_node_has_declared_them(files: tuple[str, str], tmp_path: Path) -> None:
    def envoy(name: str, descriptors: list[dict[str, Any]]) -> list[str]:
        (tmp_path / name).mkdir(exist_ok=True)
        (tmp_path / name / "rules.yaml").write_text(json.dumps({"domain": "d", "descriptors": descriptors}))
        return ["--envoy", f"{HOST}:0", "--envoy-config", str(tmp_path / name)]

    rules = [{"key": "user", "rate_limit": {"unit": "day", "requests_per_unit": 5}}]
    with (cluster(1, "--shards", "1", "--keys", files[0], *envoy("host", [])) as (host,),
          running([beside([host], "g1", "--guest", "--keys", files[1], *envoy("guest", rules))]) as (guest,)):
        until(lambda: "give the storage nodes these rules too" in log_of(guest), "it says why it waits")
        assert host.get("/v1/limits")["limits"] == []
        envoy("host", rules)
        until(lambda: daily_quota(guest) == 5, "it serves the rule")
        assert "only a storage node" not in log_of(host)
