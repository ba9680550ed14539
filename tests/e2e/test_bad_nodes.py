"""One of three real nodes has a slow disk, a wrong clock or no disk at all, and the operator is told."""

import os
import pty
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from lib.decisions import decided
from lib.nodes import BRIGADE, HOST, PATIENCE, Node, cluster, free_ports, running, until
from lib.shifted_clock import ShiftedClock, can_shift
from lib.slow_disk import slow_disk_environment

LIMITS = "limits: [{name: calls, per: key, window: month, burst: 100, mode: strict}]"
KEYS = [f"customer-{i}" for i in range(20)]


class BadNode(Node):
    def __init__(self, folder, name, *rest):
        super().__init__(folder, name, *rest)
        own = folder / f"{name}-machine"
        own.mkdir()
        self.clock = ShiftedClock(own, "2027-02-10T12:00:00")
        self.slow = own / "slow"

    def environment(self):
        return {**os.environ, **self.clock.environment, **slow_disk_environment(self.slow)}


def three(folder, founders=3):
    ports = free_ports(9)
    seeds = ",".join(f"{HOST}:{port}" for port in ports[:founders])
    return running([BadNode(folder, f"n{i + 1}", seeds, ports[i::3], "--shards", "6") for i in range(3)])


def await_safe(node):
    until(lambda: node.run("health", "--cluster")[:2] == (0, "safe to stop one node\n"), "a node may stop")


def await_trouble(asked, text):
    until(lambda: "\ndegraded: " in (said := asked.cli("status")) and text in said, text)
    code, said, _ = asked.run("health", "--cluster")
    assert (code, said.splitlines()[0]) == (1, "not safe to stop a node:")


def gauge(node, name):
    return next(float(line.split()[1]) for line in node.get("/metrics").splitlines() if line.startswith(f"{name} "))


def leaders(node):
    return [shard["leader"] for shard in node.get("/v1/shards")["shards"]]


def spend(node, cost, request):
    return sum(decided(node, {"limit": "calls", "key": key, "cost": cost, "id": request})[0] == 200 for key in KEYS)


@pytest.mark.skipif(not can_shift(BRIGADE), reason="a static program loads no library that fakes its disk")
def test_a_slow_disk_leads_nothing_until_it_is_well(tmp_path):
    with three(tmp_path) as nodes:
        nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
        await_safe(nodes[0])
        led = leaders(nodes[0])
        other, _, slow = sorted(nodes, key=lambda node: led.count(node.name))
        slow.slow.touch()
        assert spend(other, 1, "first") == len(KEYS)
        await_trouble(other, f"{slow.name} has a slow disk")
        until(lambda: not {slow.name, None} & set(leaders(other)), "its shards have moved")
        assert gauge(slow, "brigade_disk_sync_seconds") > 0.19
        assert gauge(slow, "brigade_slow") == 1
        assert "slow disk: a sync takes" in Path(slow.log).read_text()
        slow.slow.unlink()
        until(lambda: slow.name in leaders(other), "it leads again")


@pytest.mark.skipif(not can_shift(BRIGADE), reason="a static program loads no library that fakes its clock")
def test_one_wrong_clock_changes_nothing_and_three_are_followed(tmp_path):
    with three(tmp_path) as nodes:
        nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
        assert spend(nodes[0], 70, "first") == len(KEYS)
        nodes[0].cli("override", "set", "calls", "--key", "late", "--block", "--for", "1h", "--reason", "unpaid")
        led = leaders(nodes[0])
        other, _, wrong = sorted(nodes, key=lambda node: led.count(node.name))
        wrong.clock.set("2028-02-10T12:00:00")
        await_trouble(other, f"{wrong.name} has a wrong clock")
        assert abs(gauge(wrong, "brigade_clock_offset_seconds") / 86_400 - 365) < 1
        assert "wrong clock: " in Path(wrong.log).read_text()
        wrong.end()
        wrong.start()
        wrong.await_ready()
        assert spend(wrong, 70, "second") == 0
        assert decided(wrong, {"limit": "calls", "key": "late", "id": "first"})[2]["reason"] == "blocked"
        assert wrong.cli("usage", "calls", "--csv").count("2027-02-01") == len(KEYS)

        for node in nodes:
            node.clock.set("2027-03-10T12:00:00")
        until(lambda: spend(other, 70, "third") == len(KEYS), "March begins")
        for node in nodes:
            node.clock.set("2027-02-10T12:00:00")
        until(lambda: "has not begun yet" in other.run("usage", "calls", "--csv")[2], "an export from the future fails")


def test_a_sole_seed_without_its_disk_is_not_ready_until_it_names_a_member(tmp_path):
    with three(tmp_path, founders=1) as (seed, member, _):
        await_safe(member)
        seed.end(signal.SIGKILL)
        shutil.rmtree(tmp_path / seed.name)
        seed.start()
        until(lambda: "a living node in --seed" in "".join(seed.run("health")[1:]), "it says what to do")
        assert member.ready()
        seed.end()
        shutil.rmtree(tmp_path / seed.name)
        seed.command[seed.command.index("--seed") + 1] = f"{HOST}:{member.ports['peer']}"
        seed.start()
        await_safe(member)


def test_leave_names_its_node_asks_first_and_keeps_a_majority():
    with cluster(3, "--shards", "2") as (first, second, third):
        assert "no live member is named n9" in first.run("leave", "n9")[2]
        typed, terminal = pty.openpty()
        os.write(typed, b"n\n")
        asked = subprocess.run([BRIGADE, "leave", "--node", first.http], stdin=terminal, stdout=terminal,
                               stderr=subprocess.PIPE, text=True, timeout=PATIENCE, check=False)
        assert (asked.returncode, asked.stderr.split(" from ")[0]) == (1, "Remove n1")

        third.end(signal.SIGKILL)
        assert first.run("health", "--cluster")[0] == 1
        until(lambda: "n3 is not alive" in first.run("health", "--cluster")[1], "n3 is missed")
        code, _, said = first.run("leave")
        assert code == 1
        assert "no quorum without n1" in said
        first.await_ready()

        third.start()
        await_safe(second)
        assert "n2" in first.cli("leave", "n2")
        assert second.process.wait(timeout=PATIENCE) == 0


@pytest.mark.skipif(not can_shift(BRIGADE), reason="a static program loads no library that fakes its disk")
def test_a_slow_commit_does_not_hide_that_a_command_changed_nothing(tmp_path):
    ports = free_ports(3)
    with running([BadNode(tmp_path, "n1", f"{HOST}:{ports[0]}", ports, "--shards", "1")]) as (node,):
        node.cli("limit", "apply", "-", stdin=LIMITS)
        order = ("credit", "calls", "--key", "acme", "--add", "500", "--id")
        node.cli(*order, "old")
        node.slow.write_text("longer than the pause after which a command is sent again")
        assert "nothing changes; its balance is 500" in node.cli(*order, "old")
        assert "500 more credit; its balance is 1000" in node.cli(*order, "new")
        assert "has no ban" in node.run("unban", "calls", "--key", "acme")[2]


def test_nodes_that_are_all_killed_at_once_redo_the_state_that_they_had_not_written(tmp_path):
    with three(tmp_path) as nodes:
        nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
        assert spend(nodes[0], 60, "first") == len(KEYS)
        for node in nodes:
            node.end(signal.SIGKILL)
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_ready()
        assert spend(nodes[1], 41, "too-much") == 0
        assert spend(nodes[1], 60, "first") == len(KEYS)
        assert spend(nodes[2], 40, "the-rest") == len(KEYS)


@pytest.mark.skipif(not can_shift(BRIGADE), reason="a static program loads no library that fakes its clock")
def test_a_single_node_that_starts_a_year_ahead_keeps_its_bills(tmp_path):
    def restart(utc):
        node.end()
        node.clock.set(utc)
        node.start()
        node.await_ready()

    def spend(cost):
        return decided(node, {"limit": "calls", "key": "acme", "cost": cost, "id": f"call-{cost}"})[0]

    ports = free_ports(3)
    with running([BadNode(tmp_path, "n1", f"{HOST}:{ports[0]}", ports)]) as (node,):
        node.cli("limit", "apply", "-", stdin=LIMITS)
        assert spend(70) == 200
        restart("2028-02-10T12:00:00")
        assert spend(5) == 200
        restart("2027-02-10T12:10:00")
        assert spend(26) == 429
        assert [(key["key"], key["used"]) for key in node.get("/v1/usage/calls")["keys"]] == [("acme", 75)]
        restart("2027-03-01T00:00:01")
        assert spend(100) == 200
