"""Commands that are given several nodes, or run as the first process of a container."""

import os
import signal
import subprocess
from pathlib import Path

import pytest
from lib.nodes import BRIGADE, ENDS_WITHIN, HOST, cluster, free_ports, until


@pytest.fixture(scope="module")
def node():
    with cluster(1, "--shards", "1") as (one,):
        yield one


def nobody():
    return f"{HOST}:{free_ports(1)[0]}"


def test_a_command_asks_the_first_node_that_answers(node):
    assert "n1" in node.cli("status", "--node", f"{nobody()}, {node.http}")
    absent = [nobody(), nobody()]
    code, _, said = node.run("status", "--node", ",".join(absent))
    assert code == 2
    assert all(address in said for address in absent)


@pytest.mark.parametrize("command", ["drain", "leave"])
def test_a_command_about_the_asked_node_takes_no_list(node, command):
    code, _, said = node.run(command, "--node", f"{nobody()},{node.http}")
    assert code == 2
    assert "name only that one" in said
    assert node.ready()


def test_a_rollout_needs_every_pod_before_the_last_ready_one(node):
    def rollout(kept, *pods):
        return node.run("health", "--rollout", str(kept), "--node", ",".join(pods))[0]

    until(lambda: rollout(2, nobody(), node.http) == 1, "the node has caught up, behind a missing one")
    assert rollout(2, node.http, nobody()) == 0
    assert rollout(1, node.http, node.http) == 1
    assert rollout(0, node.http, node.http) == 0
    assert rollout(2, nobody(), nobody()) == 0


def test_sigterm_ends_the_first_process_of_a_container():
    container = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"]
    if subprocess.run([*container, "true"], check=False).returncode != 0:
        pytest.skip("this user may not make a pid namespace")
    with subprocess.Popen([*container, BRIGADE, "notices", "--follow", "--node", nobody()], stderr=subprocess.PIPE) as outer:
        try:
            assert b"cannot reach" in outer.stderr.readline()
            os.kill(int(Path(f"/proc/{outer.pid}/task/{outer.pid}/children").read_text()), signal.SIGTERM)
            assert outer.wait(timeout=ENDS_WITHIN) == 128 + signal.SIGTERM
        finally:
            outer.kill()
