"""What a restarted node does with a file of --limits that differs from the cluster."""

import subprocess
from pathlib import Path

from lib.nodes import BRIGADE, cluster, until


def limits(**bursts):
    return "limits: [" + ", ".join(f"{{name: {name}, per: key, rate: 1/s, burst: {burst}}}" for name, burst in bursts.items()) + "]"


def bursts(node):
    return {limit["name"]: limit["burst"] for limit in node.get("/v1/limits")["limits"]}


def warnings_after_restart(node):
    assert node.end() == 0
    node.start()

    def log():
        return Path(node.log).read_text()[node.log_start:]
    until(lambda: "the file differs from the cluster" in log(), "the node has compared them")
    return [line.partition("[warning] --limits: ")[2] for line in log().splitlines() if "[warning] --limits: " in line][:-1]


def test_without_apply_limits_each_difference_is_logged_and_none_is_applied(tmp_path):
    file = tmp_path / "limits.yaml"
    file.write_text(limits(same=1, lowered=9, dropped=1))
    with cluster(1, "--shards", "2", "--limits", file, "--apply-limits=false") as (node,):
        until(lambda: "--limits: declared" in node.said(), "the limits are declared")
        file.write_text(limits(same=1, lowered=5, added=1))
        assert warnings_after_restart(node) == ["lowered: burst is 5 in the file and 9 in the cluster", "added: the cluster lacks it",
                                                "dropped: the file lacks it"]
        assert bursts(node) == {"same": 1, "lowered": 9, "dropped": 1}


def test_each_change_of_the_file_is_applied_once_and_undoes_no_command(tmp_path):
    file = tmp_path / "limits.yaml"
    file.write_text(limits(tuned=1, lowered=9, dropped=1))
    with cluster(1, "--shards", "2", "--limits", file) as (node,):
        until(lambda: "--limits: declared" in node.said(), "the limits are declared")
        node.cli("limit", "apply", "-", stdin=limits(tuned=7))
        file.write_text(limits(tuned=1, lowered=5, added=1))
        assert warnings_after_restart(node) == ["tuned: burst is 1 in the file and 7 in the cluster", "dropped: the file lacks it"]
        assert bursts(node) == {"tuned": 7, "lowered": 5, "added": 1, "dropped": 1}
        node.cli("limit", "apply", "-", stdin=limits(lowered=6))
        warnings_after_restart(node)
        assert bursts(node)["lowered"] == 6


def test_a_guest_refuses_apply_limits_only_if_it_is_written():
    guest = [BRIGADE, "node", "--guest", "--seed", "127.0.0.1:1", "--check"]
    assert [subprocess.run(guest + more, capture_output=True, check=False).returncode for more in ([], ["--apply-limits"])] == [0, 2]
