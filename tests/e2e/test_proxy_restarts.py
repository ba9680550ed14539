"""Proxies get decisions from nodes that are drained, stop or start."""

import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import re
import threading
from collections.abc import Iterator

import pytest
from lib.decisions import envoy_address
from lib.held_service import answers, visit, would_admit
from lib.nodes import PATIENCE, Node, ask, cluster, until
from lib.paid_recipes import ENVOY_QUOTA, PaidService, Site, envoy_flags, is_installed, paid_proxy

LIMITS = """limits:
  - {name: calls, per: key, window: year, burst: 1000000, mode: strict, keys: {mallory: {rate: 0}}}
  - {name: spread, rate: 100000/s, burst: 100000}
  - {name: slots, in_flight: 1, hold: 10m}
"""


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    flags = envoy_flags(tmp_path_factory.mktemp("nodes"), 2)
    with cluster(3, "--shards", "1", "--bms-term", "0s", *flags, limits=LIMITS) as started:
        until(lambda: all(would_admit(node, "spread") and would_admit(node, "slots") and would_admit(node, ENVOY_QUOTA, "first")
                          for node in started), "the limits are served")
        yield started


@contextlib.contextmanager
def drained(*some: Node) -> Iterator[None]:
    try:
        for node in some:
            node.cli("drain")
        yield
    finally:
        for node in some:
            node.cli("drain", "--undo")
            node.await_ready()


def check(node: Node, asked: str) -> tuple[int, str | None]:
    """Returns the status and Brigade-Reason."""
    with contextlib.closing(http.client.HTTPConnection(node.http, timeout=PATIENCE)) as connection:
        connection.request("GET", f"/v1/check/{asked}&undecided=503")
        reply = connection.getresponse()
        return reply.status, reply.headers["Brigade-Reason"]


def billed(node: Node, customer: str) -> int:
    return sum(one["used"] for one in json.loads(node.cli("usage", "calls", "--json"))["keys"] if one["key"] == customer)


def restart(node: Node, is_asked: bool) -> None:
    """`is_asked`: the proxy uses this node while all are well."""
    assert node.end() == 0
    node.start()
    until(lambda: answers(node.ports["http"], "/readyz?caught_up=true") == 200, f"{node.name} has caught up")
    until(lambda: not is_asked or re.search(r"(?m)^brigade_decisions_total.* [1-9]", node.get("/metrics")), f"{node.name} is asked again")


def test_a_peer_decides_the_checks_of_drained_nodes(nodes: list[Node]) -> None:
    first = nodes[0]
    with drained(*nodes[:2]):
        assert check(first, "calls&key=mallory") == (429, "blocked")
        assert [check(node, "spread,calls&key=ann&id=1") for node in nodes] == [(200, None)] * 3
        assert billed(nodes[2], "ann") == 1
        assert [check(first, f"slots&id={i}") for i in (1, 2)] == [(200, None), (429, "no_slot")]
        assert first.get("/v1/done/slots&id=1")["settled"] == 1
        assert ask(first, {"limit": "spread"})[2]["error"]["code"] == "draining", "a program asks another node by itself"


@pytest.mark.parametrize("sent", [{}, {"limit": {"requestsPerUnit": 2, "unit": "DAY"}}], ids=["rule", "sent"])
def test_a_peer_decides_the_calls_of_envoy(nodes: list[Node], sent: dict[str, object]) -> None:
    port = int(envoy_address(nodes[0]).rpartition(":")[2])
    body = json.dumps({"domain": "edge", "descriptors": [{"entries": [{"key": "client", "value": f"c{len(sent)}"}], **sent}]})
    with drained(nodes[0]):
        assert [visit(port, "/json", body=body) for _ in range(3)] == [200, 200, 429]


@pytest.mark.parametrize("proxy", ["nginx", "haproxy", "caddy"])
def test_a_rolling_restart_admits_no_blocked_customer_and_bills_every_call(nodes: list[Node], tmp_path: pathlib.Path, proxy: str) -> None:
    if not is_installed(proxy):
        pytest.skip(f"{proxy} is not installed")
    service, over = PaidService([proxy, "mallory"]), threading.Event()

    def visits(port: int, customer: str) -> set[int]:
        statuses = set()
        while not over.wait(0.005):
            statuses.add(visit(port, "/", {"X-Api-Key": f"sk_{customer}"}))
        return statuses

    site = Site(tmp_path, service, [node.http for node in nodes], own_timeouts=False)
    with paid_proxy(proxy, site) as port, concurrent.futures.ThreadPoolExecutor() as threads:
        visitors = [threads.submit(visits, port, customer) for customer in (proxy, proxy, "mallory")]
        try:
            for node in nodes:
                restart(node, is_asked=proxy != "caddy" or node is nodes[0])
        finally:
            over.set()
        assert [visitor.result() for visitor in visitors] == [{200}, {200}, {429}]
    assert billed(nodes[0], proxy) == service.ledger()[proxy]
    assert not any("no quorum without" in pathlib.Path(node.log).read_text() for node in nodes)
    service.shutdown()
