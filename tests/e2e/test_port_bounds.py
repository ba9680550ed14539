"""No port and no connection uses up what the others, or the store, need."""

import contextlib
import re
import resource
import socket
import subprocess
from pathlib import Path

import pytest
from lib.nodes import HOST, PATIENCE, Node, Redis, cluster, free_ports, running, until

LIMITS = "limits: [{name: api, per: key, rate: 100/s, burst: 100}]"
FILES = 512


@pytest.fixture(scope="module")
def node():
    with cluster(1, "--shards", "2", limits=LIMITS) as (one,):
        yield one


def metric(node, series):
    return float(re.search(rf"^{re.escape(series)} (\S+)", node.get("/metrics"), re.MULTILINE)[1])


def test_idle_connections_on_all_ports_leave_files_for_the_store(tmp_path):
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    ports, envoy = free_ports(3), free_ports(3)
    (tmp_path / "rules").mkdir()
    flags = ("--shards", "1", "--envoy", ",".join(f"{HOST}:{port}" for port in envoy), "--envoy-config", tmp_path / "rules")
    short = Node(tmp_path, "n1", f"{HOST}:{ports[0]}", ports, *flags, within=("prlimit", f"--nofile={FILES}"))
    with running([short]), contextlib.ExitStack() as idle:
        for port in (*ports[1:], *envoy):
            for i in range(FILES // 4):
                last = idle.enter_context(socket.create_connection((HOST, port), PATIENCE, (f"127.0.0.{1 + i % 4}", 0)))
            last.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
            last.recv(1)  # so the port has taken all before it
        assert metric(short, "process_open_fds") < FILES * 7 / 8
        short.cli("limit", "apply", "-", stdin=LIMITS)


def test_the_manifest_stays_small_and_the_volume_is_measured(node):
    store = Path(node.command[node.command.index("--data") + 1], "store")
    assert int(re.search(r"max_manifest_file_size=(\d+)", max(store.glob("OPTIONS-*")).read_text())[1]) <= 2**24
    assert 0 < metric(node, 'brigade_volume_bytes{kind="free"}') <= metric(node, 'brigade_volume_bytes{kind="size"}')


def test_a_pipeline_that_is_sent_before_anything_is_read_is_answered_in_order(node):
    words = [b"%06d" % i + b"x" * 194 for i in range(100_000)]
    with socket.create_connection(node.redis, PATIENCE) as connection:
        connection.sendall(b"".join(b"PING %s\r\n" % word for word in words))
        expected = b"".join(b"$200\r\n%s\r\n" % word for word in words)
        is_same = connection.makefile("rb").read(len(expected)) == expected
    assert is_same


def test_an_endless_pipeline_is_closed_with_a_cause_and_leaves_memory_for_others(node):
    other = Redis(node.redis)
    with socket.create_connection(node.redis, 0.5) as endless:
        def is_closed():
            assert other.ask("CLIENT", "SETINFO", "LIB-NAME", "x" * 60_000, lines=0)
            try:
                endless.sendall(b"INFO\r\n" * 100_000)
            except TimeoutError:
                return False
            except ConnectionError:
                return True
            return False
        until(is_closed, "the node closes the connection")
    until(lambda: "does not read its replies" in node.said(), "the log tells why")


def test_client_connections_have_a_keepalive(node):
    for port in (node.ports["redis"], node.ports["http"]):
        with socket.create_connection((HOST, port), PATIENCE) as connection:
            ours = f"sport = :{port} and dport = :{connection.getsockname()[1]}"
            until(lambda ours=ours: "keepalive" in subprocess.check_output(["ss", "-tno", ours], text=True), "the kernel has a timer")
