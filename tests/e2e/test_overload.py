"""Floods on each port of three real nodes. `bench/run 34` measures how fast they are decided."""

import socket
import sys
from pathlib import Path

import pytest
from lib.decisions import decided, envoy_address
from lib.nodes import PATIENCE, Redis, cluster, until

sys.path.append(str(Path(__file__).resolve().parents[2] / "bench"))
import flood

LIMITS = """limits:
  - {name: pace, per: key, rate: 5000/s, burst: 5000}
  - {name: jobs, per: key, in_flight: 100}
  - {name: once, per: key, rate: 1/d, burst: 1}
  - {name: strict_once, per: key, rate: 1/d, burst: 1, mode: strict}
  - {name: used, window: month, burst: 5000, mode: strict, overdraft: charge}
""" + "".join(
    f"  - {{name: {name}, per: key, window: month, burst: 1000, mode: strict}}\n"
    for name in ("piped", "crowded", "left", "calls")
)


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    rules = tmp_path_factory.mktemp("rules")
    (rules / "edge.yaml").write_text(
        "domain: edge\ndescriptors: [{key: client, rate_limit: {unit: minute, requests_per_unit: 100}}]\n"
    )
    with cluster(3, "--shards", "4", "--envoy", "127.0.0.1:0", "--envoy-config", str(rules), limits=LIMITS) as started:
        yield started


def total(nodes, *words):
    lines = (line for node in nodes for line in node.get("/metrics").splitlines() if line[0] != "#")
    return sum(float(line.split()[-1]) for line in lines if all(word in line for word in words))


def billed(node, limit):
    header, *rows = (line.split(",") for line in node.cli("usage", limit, "--csv").splitlines())
    return sum(int(row[header.index("used")]) for row in rows)


def pour(ports, kind, connections, depth):
    """All connections send at once. Returns how many requests were decided, and how many not."""
    with flood.Flood(ports, kind, connections, depth) as clients:
        clients.offer(1e12, 0.05)
        clients.finish(3 * PATIENCE)
        return clients.decided, clients.undecided


def test_deep_pipelines_wait_and_are_decided(nodes):
    paid = flood.redis("BRIGADE.ACQUIREALL pace AND piped EACH KEY {key}", b"*7\r\n")
    admitted, undecided = pour([node.ports["redis"] for node in nodes], paid, 90, 500)
    assert admitted > undecided
    assert admitted <= billed(nodes[0], "piped") <= admitted + undecided
    until(lambda: any("overloaded: " in Path(node.log).read_text() for node in nodes), "a warning")
    until(lambda: total(nodes, "brigade_overloaded") == 0, "the overload ends")


def test_a_crowd_is_not_billed_for_what_is_turned_away(nodes):
    admitted, _ = pour([nodes[0].ports["http"]], flood.http("crowded"), 2000, 4)
    uncertain = total(nodes, "brigade_decisions_total", '"crowded"', '"uncertain"')
    assert 0 < admitted <= billed(nodes[0], "crowded") <= admitted + uncertain


def test_clients_that_have_left_a_crowd_are_turned_away_uncharged(nodes):
    replies = []

    def some_are_turned_away():
        with flood.Flood([nodes[0].ports["http"]], flood.http("left"), 2000, 1) as clients:
            for one in clients.all.values():
                one.socket.settimeout(3 * PATIENCE)
                one.socket.sendall(next(clients.batches)[0])
                one.socket.shutdown(socket.SHUT_WR)
            replies.extend(one.socket.makefile("rb").read() for one in clients.all.values())
        return sum(reply.startswith(b"HTTP/1.1 503") and b'"overloaded"' in reply for reply in replies)

    turned_away = until(some_are_turned_away, "the node turns a request away")
    assert billed(nodes[0], "left") <= len(replies) - turned_away
    assert total(nodes, "brigade_decisions_total", '"left"', '"overloaded"') >= turned_away


def test_slots_and_envoys_calls_are_decided(nodes):
    slots = flood.redis("BRIGADE.ACQUIRE jobs KEY {key}", settles=True)
    decisions, undecided = pour([node.ports["redis"] for node in nodes], slots, 30, 500)
    assert decisions > undecided
    ports = [int(envoy_address(node).rpartition(":")[2]) for node in nodes]
    decisions, undecided = pour(ports, flood.envoy("edge", "client"), 30, 500)
    assert decisions > undecided


def test_a_mistyped_settlement_in_a_flood_is_answered(nodes):
    mistyped = flood.redis("BRIGADE.SETTLED {key} 1").request("id")
    with socket.create_connection(nodes[0].redis, PATIENCE) as client, client.makefile("rb") as replies:
        client.sendall(b"BRIGADE.ACQUIRE jobs KEY typist\r\n")
        replies.readline()
        with flood.Flood([nodes[0].ports["redis"]], flood.redis("BRIGADE.ACQUIRE calls KEY {key}"), 20, 500) as clients:
            clients.offer(1e12, 0.05)
            client.sendall(mistyped * 50 + b"PING\r\n")
            clients.finish(3 * PATIENCE)
        assert sum(line.startswith(b"-ERR") for line in iter(replies.readline, b"+PONG\r\n")) == 50


def test_charges_of_a_client_that_leaves_are_carried_out(nodes):
    with flood.Flood([nodes[0].ports["redis"]], flood.redis("BRIGADE.ACQUIRE calls KEY {key}"), 20, 500) as clients:
        clients.offer(1e12, 0.1)
        with socket.create_connection(nodes[0].redis) as leaving:
            leaving.sendall(b"BRIGADE.ACQUIRE used CHARGE\r\n" * 300)
        clients.finish(3 * PATIENCE)
    until(lambda: billed(nodes[0], "used") == 300, "all are charged")


def test_a_charge_that_is_still_unread_when_its_client_leaves_is_carried_out(nodes):
    before = billed(nodes[0], "used")
    with flood.Flood([nodes[0].ports["redis"]], flood.redis("BRIGADE.ACQUIRE calls KEY {key}"), 20, 500) as clients:
        for _ in range(10):
            with socket.create_connection(nodes[0].redis) as leaving:
                leaving.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                leaving.sendall(b"PING\r\n" + b"BRIGADE.ACQUIRE calls KEY leaves\r\n" * 100)
                clients.offer(1e12, 0.02)
                leaving.sendall(b"BRIGADE.ACQUIRE used CHARGE\r\n")
        clients.finish(3 * PATIENCE)
    until(lambda: billed(nodes[0], "used") == before + 10, "all are charged")


@pytest.mark.parametrize("rate", ["once", "strict_once"])
def test_repeated_refusals_are_not_logged(rate):
    with cluster(1, "--shards", "1", limits=LIMITS) as (node,):
        assert decided(node, {"limit": rate, "key": "ann"})[0] == 200
        before = total([node], "brigade_raft_commit_index")
        with flood.Flood([node.ports["redis"]], flood.redis(f"BRIGADE.ACQUIREALL {rate} AND calls EACH KEY ann", b"*7\r\n"), 1, 1) as client:
            while client.decided < 1000:
                client.offer(1e12, 0.05)
        assert total([node], "brigade_raft_commit_index") - before < client.decided / 4
        assert Redis(node.redis).ask("BRIGADE.PEEK", "calls", "KEY", "ann", lines=2)[2] == b":1000\r\n"
