"""--redis-cluster announces the nodes of the own region while any is ready, by names that certificates can have."""

import pathlib
import subprocess

import pytest
import redis
from lib.nodes import BRIGADE, HOST, PATIENCE, Node, free_ports, running, until


def announced(node: Node) -> set[int]:
    try:
        with redis.Redis(*node.redis, socket_timeout=PATIENCE) as client:
            return {owner[1] for _, _, owner in client.execute_command("CLUSTER", "SLOTS")}
    except redis.ResponseError:
        return set()


def test_slots_stay_in_the_region(tmp_path: pathlib.Path) -> None:
    ports = free_ports(9)
    seeds = ",".join(f"{HOST}:{port}" for port in ports[:3])
    with running([Node(tmp_path, f"n{i}", seeds, ports[i::3], "--redis-cluster", "--region", region)
                  for i, region in enumerate(("eu", "eu", "us"))]) as (first, second, far):
        def await_owners(*owners: Node) -> None:
            until(lambda: announced(first) == {node.redis[1] for node in owners}, f"the slots are at {[node.name for node in owners]}")

        first.cli("drain")
        second.cli("drain")
        await_owners(far)
        second.cli("drain", "--undo")
        await_owners(second)
        first.cli("drain", "--undo")
        await_owners(first, second)
        assert announced(far) == {far.redis[1]}


def test_a_name_is_announced_without_its_last_dot(tmp_path: pathlib.Path) -> None:
    """The node listens on all addresses, as in the chart, so it gets a network of its own."""
    if subprocess.run(["unshare", "-rnm", "true"], check=False).returncode:
        pytest.skip("no network namespace can be made")
    (tmp_path / "hosts").write_text(f"{HOST} localhost brigade-0.test brigade-0.test.\n")
    script = """ip link set lo up && mount --bind hosts /etc/hosts && "$0" keys new keys && "$0" keys ca keys >ca || exit
        "$0" node --data data --peer 0.0.0.0:7420 --redis 0.0.0.0:7421 --advertise brigade-0.test.:7420 --keys keys --tls auto --insecure --redis-cluster &
        trap 'kill $!; wait' EXIT
        for _ in $(seq 600); do "$0" health --tls-ca ca >/dev/null 2>&1 && break; sleep 0.1; done
        python3 -c "$1"
    """
    client = """import redis, ssl, socket
host = redis.Redis("brigade-0.test", 7421, ssl=True, ssl_ca_certs="ca").execute_command("CLUSTER", "SLOTS")[0][2][0].decode()
ssl.create_default_context(cafile="ca").wrap_socket(socket.create_connection((host, 7421)), server_hostname=host)
print("connected to", host)"""
    done = subprocess.run(["unshare", "-rnm", "sh", "-c", script, BRIGADE, client], cwd=tmp_path, capture_output=True, text=True, timeout=3 * PATIENCE, check=False)
    assert done.stdout.endswith("connected to brigade-0.test\n"), done.stderr
