"""Real nodes come and go: guests, and members that store shards (protocol 8.1, 8.4, 8.11)."""

import contextlib
import re
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from lib.decisions import decided
from lib.nodes import BRIGADE, ENDS_WITHIN, HOST, Node, Redis, ask, cluster, free_ports, running, until

LIMITS = """limits:
  - {name: site, rate: 1000/s, burst: 1000}
  - {name: pace, per: key, rate: 100/s, burst: 100}
  - {name: slow, per: key, rate: 10/h, burst: 100}
  - {name: jobs, per: key, in_flight: 50}
  - {name: calls, per: key, window: month, burst: 1000, mode: strict}
"""


def beside(seeds: list[Node], name: str, *flags: str) -> Node:
    addresses = ",".join(f"{HOST}:{seed.ports['peer']}" for seed in seeds)
    return Node(Path(seeds[0].log).parent, name, addresses, free_ports(3), *flags)


def states(asked: Node, name: str) -> list[str]:
    return sorted(one["state"] for one in asked.get("/v1/status")["cluster"]["members"] if one["name"] == name)


def voters(asked: Node) -> set[str]:
    return {voter for shard in asked.get("/v1/shards")["shards"] for voter in shard["voters"]}


def log_of(node: Node) -> str:
    return Path(node.log).read_text()[node.log_start:]


def call(node: Node, request: str) -> None:
    assert decided(node, {"limit": "calls", "key": "ann", "id": request})[0] == 200


@contextlib.contextmanager
def started(node: Node) -> Iterator[Node]:
    """For a node that need not become ready."""
    node.start()
    try:
        yield node
    finally:
        node.end(signal.SIGKILL)


def test_guests_decide_everything_store_nothing_and_are_not_missed() -> None:
    with cluster(3, "--shards", "4", limits=LIMITS) as hosts, running([beside(hosts, f"g{i}", "--guest") for i in range(4)]) as guests:
        for guest in guests:
            until(lambda at=guest: decided(at, {"limit": "site"})[0] == 200, "a share or a loan")
            for limit in ("pace", "slow", "jobs"):
                assert decided(guest, {"limit": limit, "key": "ann"})[0] == 200
            assert Redis(guest.redis).ask("CL.THROTTLE", "ann", "99", "100", "1", lines=5)[0] == b"*5\r\n"
            call(guest, guest.name)
            assert not Path(guest.log).with_suffix("").exists()
        hosts[0].cli("limit", "apply", "-", stdin="limits: [{name: new, rate: 5/s, burst: 5}]")
        hosts[0].cli("override", "set", "site", "--node", "g3", "--no-lend", "--reason", "test")
        assert guests[0].end() == 0
        guests[1].cli("leave", "--yes")
        assert guests[1].process.wait(ENDS_WITHIN) == 0
        for guest in guests[2:]:
            guest.end(signal.SIGKILL)
        guests[3].start()
        guests[3].await_ready()
        expected = [["left"], ["left"], ["left"], ["alive", "left"]]
        until(lambda: [states(hosts[0], guest.name) for guest in guests] == expected, "the old guests have left")
        until(lambda: "\nhealthy: " in hosts[0].cli("status"), "healthy")
        assert "nodes that have stopped or left are missing" in hosts[0].cli("usage", "pace")
        assert voters(hosts[0]) == {"n1", "n2", "n3"}
        (old_id,) = re.findall(r"\b[0-9a-f]{12}\b", hosts[0].cli("override", "list"))
        hosts[0].cli("override", "clear", "site", "--node", old_id)
        assert decided(guests[3], {"limit": "calls", "key": "ann", "cost": 0})[2]["remaining"] == 996
        assert not any("only a storage node" in log_of(host) for host in hosts)


def test_guests_come_back_after_a_pause_and_after_restarts_of_the_cluster() -> None:
    with cluster(1, "--shards", "2", limits=LIMITS) as (host,), running([beside([host], f"g{i}", "--guest") for i in range(2)]) as guests:
        guests[0].process.send_signal(signal.SIGSTOP)
        until(lambda: states(host, "g0") == ["left"], "the paused guest has left")
        guests[0].process.send_signal(signal.SIGCONT)
        call(guests[0], "paused")
        for how in (signal.SIGTERM, signal.SIGKILL):
            host.end(how)
            host.start()
            for guest in guests:
                call(guest, f"{guest.name}-{how}")
        assert voters(host) == {"n1"}


def test_requests_without_a_decision_are_not_counted_as_refused() -> None:
    several = {"all": [{"limit": "site"}, {"limit": "pace", "key": "ann"}]}
    with cluster(1, "--shards", "1", limits=LIMITS) as (host,), running([beside([host], "guest", "--guest")]) as (guest,):
        host.end(signal.SIGKILL)
        until(lambda: ask(guest, {"limit": "site"})[0] == 503, "the guest's share has ended")
        assert ask(guest, several)[0] == 503
        assert Redis(guest.redis).ask("CL.THROTTLE", "ann", "10", "10", "1", lines=5)[0].startswith((b"-UNAVAILABLE", b"-UNCERTAIN"))
        host.start()
        until(lambda: Redis(guest.redis).ask("CL.THROTTLE", "ann", "10", "10", "1", "0", lines=5)[0].startswith(b"*"), "it decides again")
        until(lambda: states(host, "guest") == ["alive"], "the guest is known again")
        status = host.get("/v1/status")
        refused = {limit["name"]: sum(one["refused_total"] for one in limit["buckets"]) for limit in (*status["limits"], status["throttle"])}
        assert (refused["site"], refused["cl.throttle"]) == (0, 0)


def found_anew(host: Node, *flags: str) -> None:
    host.end(signal.SIGKILL)
    shutil.rmtree(Path(host.log).with_suffix(""))
    command = host.command
    host.command = [*command, *flags]
    host.start()
    host.command = command


def test_guests_join_a_restored_cluster_with_nothing_of_the_old_one(tmp_path: Path) -> None:
    backup = str(tmp_path / "backup")
    with cluster(1, "--shards", "2", limits=LIMITS) as (host,), running([beside([host], f"g{i}", "--guest") for i in range(2)]) as guests:
        call(guests[0], "saved")
        host.cli("backup", backup)
        call(guests[0], "lost")
        host.cli("limit", "apply", "-", stdin="limits: [{name: later, rate: 1000/s}]")
        assert decided(guests[0], {"limit": "jobs", "key": "ann"})[0] == 200
        old_ids = {member["id"] for member in host.get("/v1/members")["members"]}
        found_anew(host)
        host.await_ready()
        host.cli("restore", "--replace", backup)
        until(lambda: all(states(host, guest.name) == ["alive"] and guest.ready() for guest in guests), "the guests have joined")
        assert not old_ids & {member["id"] for member in host.get("/v1/members")["members"]}
        assert "founded a cluster of its own" not in log_of(host)
        assert not any("empty --data" in log_of(one) for one in (host, *guests))
        for guest in guests:
            assert decided(guest, {"limit": "calls", "key": "ann", "cost": 0})[2]["remaining"] == 999
            assert decided(guest, {"limit": "later"})[0] == 404
        guests[0].reread()
        assert [guest.end() for guest in guests] == [0, 0]


def test_a_new_cluster_puts_off_reports_until_it_is_restored(tmp_path: Path) -> None:
    def report(limit: str, age_ms: int = 0) -> tuple[int, str]:
        body = {"limit": limit, "key": "ann", "call": "one", "used": 1, "age_ms": age_ms, "uncharged": True}
        status, _, answer = ask(host, body, "/v1/used")
        return status, answer.get("result") or answer["error"]["code"]

    backup = str(tmp_path / "backup")
    with cluster(1, "--shards", "2", limits=LIMITS) as (host,):
        host.cli("backup", backup)
        found_anew(host)
        host.await_ready()
        assert decided(host, {"limit": "calls", "key": "ann"})[0] == 404
        assert report("calls") == (503, "no_rights")
        assert report("calls", 601_000)[0] == 404
        host.cli("limit", "apply", "-", stdin="limits: [{name: first, rate: 1000/s}]")
        assert report("calls", 300_000) == (503, "no_rights")
        host.cli("restore", "--replace", backup)
        assert report("calls", 300_000) == (200, "counted")
        assert decided(host, {"limit": "calls", "key": "ann", "cost": 0})[2]["remaining"] == 999
        assert report("misspelt")[0] == 404


@pytest.mark.parametrize("differs", ["name", "key"])
def test_a_guest_stays_out_of_a_strangers_cluster(tmp_path: Path, differs: str) -> None:
    keys = [str(tmp_path / name) for name in ("ours", "theirs")]
    for file in keys:
        subprocess.run([BRIGADE, "keys", "new", file], check=True, capture_output=True)
    subprocess.run([BRIGADE, "keys", "guest", keys[0], guest_keys := str(tmp_path / "guest.keys")], check=True, capture_output=True)
    ports = free_ports(3)
    host = Node(tmp_path, "n1", f"{HOST}:{ports[0]}", ports, "--shards", "1")
    plain = host.command
    host.command = [*plain, "--keys", keys[0]]
    with running([host]), running([beside([host], "guest", "--guest", "--keys", guest_keys, "--log-level", "debug")]) as (guest,):
        host.command = plain
        found_anew(host, *(("--keys", keys[0], "--cluster", "other") if differs == "name" else ("--keys", keys[1])))
        host.await_ready()
        until(lambda: "member n1 is dead" in log_of(guest), "its host is missed")
        guest.log_start = Path(guest.log).stat().st_size
        until(lambda: log_of(guest).count(f"{HOST}:{ports[0]}: ") >= 4, "it has asked its seed again and again")
        assert "starts anew" not in Path(guest.log).read_text()
        assert states(host, "guest") == []
        found_anew(host, "--keys", keys[0])
        host.await_ready()
        until(lambda: states(host, "guest") == ["alive"], "it joins a cluster with its name and key")


def test_a_guest_waits_until_its_namesake_has_gone(tmp_path: Path) -> None:
    with (
        cluster(1, "--shards", "1", limits=LIMITS) as (host,),
        running([beside([host], "twin", "--guest")]) as (first,),
        started(Node(tmp_path, "twin", f"{HOST}:{host.ports['peer']}", free_ports(3), "--guest")) as second,
    ):
        until(lambda: not second.ready() and "another member has the name twin" in log_of(second), "it says why it waits")
        assert states(host, "twin") == ["alive"]
        call(first, "first")
        first.end(signal.SIGKILL)
        second.await_ready()
        call(second, "second")


def test_the_version_rises_without_an_older_guest(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BRIGADE_TEST_VERSION", "14")
    with cluster(1, "--shards", "1") as (host,), started(beside([host], "guest", "--guest")) as guest:
        guest.await_ready()
        guest.process.send_signal(signal.SIGSTOP)
        host.end()
        with monkeypatch.context() as upgraded:
            upgraded.delenv("BRIGADE_TEST_VERSION")
            host.start()
        host.await_ready()
        until(lambda: host.get("/v1/status")["cluster"]["version"] > 14, "the version rises without the guest")
        guest.process.send_signal(signal.SIGCONT)
        assert guest.process.wait(ENDS_WITHIN) == 3
        guest.start()
        until(lambda: "waiting to join" in log_of(guest) and "is too old" in log_of(guest), "the next process waits")
        assert not guest.ready()


def test_a_guest_joins_by_another_name_of_its_seed(tmp_path: Path) -> None:
    with cluster(1, "--shards", "1", limits=LIMITS) as (host,), running([Node(tmp_path, "guest", f"localhost:{host.ports['peer']}", free_ports(3), "--guest")]) as (guest,):
        call(guest, "first")


def test_a_guest_founds_no_cluster(tmp_path: Path) -> None:
    alone = subprocess.run([BRIGADE, "node", "--guest", "--check"], capture_output=True, text=True, check=False)
    assert alone.returncode == 2
    assert "--guest founds no cluster" in alone.stderr
    ports = free_ports(6)
    seeds = f"{HOST}:{ports[0]},{HOST}:{ports[3]}"
    with started(Node(tmp_path, "guest", seeds, ports[:3], "--guest")) as guest, started(Node(tmp_path, "n1", seeds, ports[3:])) as host:
        until(lambda: "is a guest" in log_of(guest) and "1 of 2 founders" in log_of(host), "both wait")


def test_a_guest_refuses_a_directory_until_its_replicas_have_moved() -> None:
    with cluster(2, "--shards", "1", limits=LIMITS) as (_, node):
        call(node, "first")
        node.end()
        refused = subprocess.run([*node.command, "--guest"], capture_output=True, text=True, timeout=ENDS_WITHIN, check=False)
        assert refused.returncode == 2
        assert "has replicas of shards" in refused.stderr
        node.start()
        node.await_ready()
        until(lambda: "\nhealthy: " in node.cli("status"), "healthy")
        until(lambda: "no other live member" not in node.run("leave", "n2", "--yes")[2], "it has heard of n1")
        assert node.process.wait(ENDS_WITHIN) == 0
        node.command.append("--guest")
        node.start()
        node.await_ready()
        call(node, "second")


def test_all_voters_stop_at_once_and_their_shards_go_on() -> None:
    with cluster(3, "--shards", "2", limits=LIMITS) as old, running([beside(old, f"new{i}") for i in range(3)]) as new:
        call(old[0], "before")
        until(lambda: all(states(one, other.name) == ["alive"] for one in old for other in new), "all have met")
        for node in old:
            node.process.terminate()
        assert [node.process.wait(ENDS_WITHIN) for node in old] == [0, 0, 0]
        until(lambda: all(shard["leader"] for shard in new[0].get("/v1/shards")["shards"]), "every shard has a leader")
        assert decided(new[0], {"limit": "calls", "key": "ann", "cost": 0})[2]["remaining"] == 999


def test_a_dead_member_counts_as_left_unless_it_votes_and_a_costly_stop_says_so() -> None:
    with cluster(3, "--shards", "1", "--replace-after", "2s") as hosts, running([beside(hosts, "spare")]) as (spare,):
        until(lambda: all(states(host, "spare") == ["alive"] for host in hosts), "all have met")
        spare.end(signal.SIGKILL)
        hosts[2].end(signal.SIGKILL)
        until(lambda: (states(hosts[0], "spare"), states(hosts[0], "n3")) == (["left"], ["dead"]), "only the voter is missed")
        assert hosts[0].end() == 0
        assert "no quorum without this node" in log_of(hosts[0])


def test_a_restarted_node_is_not_taken_for_one_that_still_stops() -> None:
    """Guests pass on the last digests of its former process."""
    with cluster(3, "--shards", "1") as hosts, running([beside(hosts, f"g{i}", "--guest") for i in range(6)]):
        for restarted, watcher in zip(hosts * 2, (hosts[1:] + hosts[:1]) * 2, strict=True):
            assert restarted.end() == 0
            until(lambda at=watcher, of=restarted: states(at, of.name) != ["alive"], "its stop is known")
            restarted.start()
            until(lambda at=watcher, of=restarted: states(at, of.name) == ["alive"], "its return is known")
            assert restarted.name not in [one["name"] for one in watcher.get("/v1/status")["cluster"]["members"] if one["draining"]]
            restarted.await_ready()
