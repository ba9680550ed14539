"""A node whose disk hangs ends, and one whose log is not read goes on."""

import fcntl
import os
import re
import signal
import subprocess
from pathlib import Path

import pytest
from lib.nodes import BRIGADE, ENDS_WITHIN, HOST, Node, ask, free_ports, running, until
from lib.shifted_clock import can_shift
from lib.slow_disk import hung_disk_environment

LIMITS = "limits: [{name: api, per: key, rate: 1/s, burst: 10}]"


def alone(kind, folder, name):
    ports = free_ports(3)
    return kind(folder, name, f"{HOST}:{ports[0]}", ports, "--shards", "1")


class NodeOnBadDisk(Node):
    def environment(self):
        return {**os.environ, **hung_disk_environment(Path(self.log).with_name("hung"))}


@pytest.mark.skipif(not can_shift(BRIGADE), reason="a static program loads no library that fakes its disk")
def test_a_hung_write_ends_the_node_and_a_stop_does_not_wait_as_long(tmp_path):
    with running([alone(NodeOnBadDisk, tmp_path, name) for name in ("running", "stopped")]) as nodes:
        for node in nodes:
            node.cli("limit", "apply", "-", stdin=LIMITS)
        (tmp_path / "hung").touch()
        for node in reversed(nodes):
            assert node.run("limit", "apply", "-", "--timeout", "1s", stdin=LIMITS.replace("api", "other"))[0] == 2
            if node.name == "stopped":
                node.process.terminate()
        assert [node.process.wait(timeout=ENDS_WITHIN) for node in nodes] == [3, 3]
        waited = [int(re.search(r"a write has hung for (\d+) s", node.said())[1]) for node in nodes]
        assert waited[1] < waited[0] == 20

        (tmp_path / "hung").unlink()
        nodes[0].start()
        nodes[0].await_ready()
        assert "api" in nodes[0].cli("limit", "get")


@pytest.mark.skipif(not can_shift(BRIGADE), reason="a static program loads no library that fakes its disk")
def test_a_node_that_ends_for_a_hung_write_tells_the_others(tmp_path):
    ports = free_ports(9)
    seeds = ",".join(f"{HOST}:{port}" for port in ports[:3])
    kinds = {"hanging": NodeOnBadDisk, "n2": Node, "n3": Node}
    with running([kind(tmp_path, name, seeds, ports[i::3], "--shards", "1") for i, (name, kind) in enumerate(kinds.items())]) as (hanging, other, _):
        (tmp_path / "hung").touch()
        other.run("limit", "apply", "-", stdin=LIMITS)
        assert hanging.process.wait(timeout=ENDS_WITHIN) == 3
        until(lambda: "hanging is stopped" in other.cli("status"), "the others have heard its goodbye")

        (tmp_path / "hung").unlink()
        hanging.start()
        until(lambda: other.run("health", "--cluster")[0] == 0, "it votes again")


@pytest.fixture
def unread(tmp_path):
    """A node whose standard error is a small pipe that nobody reads."""
    node = alone(Node, tmp_path, "n1")
    Path(node.log).touch()
    with subprocess.Popen(node.command, stderr=subprocess.PIPE) as node.process:
        try:
            fcntl.fcntl(node.process.stderr, fcntl.F_SETPIPE_SZ, 4096)
            node.await_ready()
            node.cli("limit", "apply", "-", stdin=LIMITS)
            yield node
        finally:
            node.process.kill()


def log_lines(node, count):
    """Each reset is an event of the audit log."""
    for i in range(count):
        assert ask(node, {"limit": "api", "key": f"customer-{i}"}, "/v1/reset")[0] == 200


def dropped(node):
    return int(re.search(r"^brigade_log_lines_dropped_total (\d+)", node.get("/metrics"), re.MULTILINE)[1])


def test_a_node_decides_and_stops_while_nobody_reads_its_log(unread):
    def overflows():
        for _ in range(200):
            unread.process.send_signal(signal.SIGHUP)  # it is logged
        return dropped(unread) > 0

    assert dropped(unread) == 0
    until(overflows, "lines are dropped")
    assert ask(unread, {"limit": "api", "key": "ann"})[0] == 200
    assert unread.end() == 0


@pytest.mark.parametrize(("how", "exit_code"), [(signal.SIGTERM, 0), (signal.SIGABRT, -signal.SIGABRT)])
def test_lines_that_wait_are_written_before_the_process_ends(unread, how, exit_code):
    log_lines(unread, 100)
    unread.process.send_signal(how)
    log = unread.process.communicate(timeout=ENDS_WITHIN)[1].decode()
    assert unread.process.returncode == exit_code
    assert re.findall(r"customer-(\d+)", log) == [str(i) for i in range(100)]
    assert log.index("founded") < log.index("\nready name=n1") < log.index("customer-0")
