"""The recipes of docs/balancers.md in real balancers, before servers that are guarded in each way that the docs describe."""

import concurrent.futures
import contextlib
import http.client
import pathlib
import re
import socket
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import pytest
from lib.balanced_servers import ENVOY_LIMIT, ROOT, Server, envoy_arguments, guarded, indented, proxy, three_servers
from lib.envoy_recipe import DEPLOY
from lib.nodes import HOST, PATIENCE, free_ports, until
from lib.proxy_recipes import blocks, filled, nginx_arguments

PAGE = (ROOT / "docs/balancers.md").read_text()
BALANCERS = ("nginx", "haproxy", "envoy")
BODY = b"order" * 1000
ROUNDS = 8  # Envoy would eject a server after 5 errors


def nginx(folder: pathlib.Path, port: int, servers: Sequence[int], opted_in: bool) -> Sequence[Any]:
    opt_in = {"proxy_next_upstream error timeout http_503;": blocks("What is tried again", PAGE)[0]} if opted_in else {}
    return nginx_arguments(folder, filled(blocks("nginx", PAGE)[0], {
        **{f"10.0.0.{i}:8080": f"{HOST}:{server}" for i, server in enumerate(servers, 1)}, **opt_in,
        "listen 80;": f"listen {HOST}:{port};", "timeout 2s": "timeout 60s", "250ms": "30s"}))


def haproxy(folder: pathlib.Path, port: int, servers: Sequence[int], opted_in: bool) -> Sequence[Any]:
    text = filled(blocks("HAProxy", PAGE)[0], {
        **{f"10.0.0.{i}:8080": f"{HOST}:{server}" for i, server in enumerate(servers, 1)},
        "bind :80": f"bind {HOST}:{port}", "250ms": "30s", "default-server check": "default-server check inter 30s"})
    (folder / "haproxy.cfg").write_text(re.sub(r".*disable-l7-retry.*\n", "", text) if opted_in else text)
    return ["-db", "-f", folder / "haproxy.cfg"]


def envoy(folder: pathlib.Path, port: int, servers: Sequence[int], _opted_in: bool) -> Sequence[Any]:
    """deploy/envoy/envoy.yaml, without what asks Brigade."""
    route, cluster, stamp = blocks("Envoy", PAGE)
    text = (DEPLOY / "envoy.yaml").read_text().partition("    # All nodes")[0]
    text = re.sub(r" +rate_limits:.*?(?= +- name: envoy.filters.http.router)", f"{indented(route, 28)}{indented(stamp, 26)}{' ' * 16}http_filters:\n",
                  text, flags=re.DOTALL)
    endpoint = "{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9000}}}}"
    return envoy_arguments(folder, filled(text + indented(cluster, 6), {
        "port_value: 10000": f"port_value: {port}", endpoint: ", ".join(endpoint.replace("9000", str(one)) for one in servers),
        "cluster: upstream\n": f"cluster: upstream\n{' ' * 28}timeout: 60s\n"}))


def balancer(name: str, folder: pathlib.Path, servers: Sequence[int], opted_in: bool = False) -> contextlib.AbstractContextManager[int]:
    configure = {"nginx": nginx, "haproxy": haproxy, "envoy": envoy}[name]
    return proxy(name, folder, lambda own, port: configure(own, port, servers, opted_in))


def visit(port: int, method: str = "GET", path: str = "/200", key: str = "alice") -> tuple[int, str | None]:
    """Returns the status and Brigade-Reason."""
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request(method, path, None if method == "GET" else BODY, {"X-Customer": key})
        reply = connection.getresponse()
        body, reason = reply.read(), reply.headers["Brigade-Reason"]
    assert reason != "server_busy" or int(reply.headers["Retry-After"]) > 0
    assert (body == b"served") == (reply.status == int(path[1:])), body
    return reply.status, reason


@dataclass
class Farm:
    guard: str
    servers: list[Server]
    ports: list[int]
    folder: pathlib.Path

    @property
    def limit(self) -> str:
        return ENVOY_LIMIT if self.guard == "envoy" else "web"

    def set_busy(self, count: int) -> None:
        """The first so many servers are busy, and the others are not."""
        with concurrent.futures.ThreadPoolExecutor() as threads:
            list(threads.map(lambda i: self.servers[i].set_busy(self.limit, i < count), range(len(self.servers))))
        for server in self.servers:
            server.served.clear()

    def served(self) -> list[bytes]:
        return [body for server in self.servers for body in server.served]

    def refusals(self) -> int:
        return sum(server.refusals() for server in self.servers)


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Server]]:
    with three_servers(tmp_path_factory.mktemp("servers")) as started:
        yield started


@pytest.fixture(scope="module", params=["middleware", "nginx", "envoy"])
def farm(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Farm]:
    folder = tmp_path_factory.mktemp(request.param)
    with three_servers(folder) as servers, contextlib.ExitStack() as stack:
        nodes = [server.node.http for server in servers]
        ports = [stack.enter_context(guarded(server, request.param, folder, nodes[i:] + nodes[:i])) for i, server in enumerate(servers)]
        yield Farm(request.param, servers, ports, folder)


@pytest.mark.parametrize("name", BALANCERS)
def test_only_a_503_that_is_safe_to_repeat_is_repeated(farm: Farm, name: str) -> None:
    farm.set_busy(0)
    with balancer(name, farm.folder, farm.ports) as port:
        assert [visit(port) for _ in range(30)] == [(200, None)] * 30
        farm.set_busy(0)
        for method in ("POST", "PATCH"):
            assert visit(port, method, "/503") == (503, None)
        assert farm.served() == [BODY] * 2
        assert visit(port, "GET", "/503") == (503, None)
        assert len(farm.served()) == 2 + (1 if name == "envoy" else 2)
        before = farm.refusals()
        assert [visit(port, key="mallory")[0] for _ in range(3)] == [429] * 3
        assert farm.refusals() - before == 3


def visits_until_refused(farm: Farm, port: int, method: str) -> list[tuple[int, str | None]]:
    """Visits until the first server has refused ROUNDS times. Envoy draws among idle servers."""
    enough = farm.servers[0].refusals() + ROUNDS
    answers: list[tuple[int, str | None]] = []
    while farm.servers[0].refusals() < enough:
        assert len(answers) < 20 * ROUNDS, "the busy server is still in rotation"
        answers.append(visit(port, method))
    return answers


@pytest.mark.parametrize("name", BALANCERS)
def test_other_servers_take_what_a_busy_one_refuses(farm: Farm, name: str) -> None:
    farm.set_busy(1)
    with balancer(name, farm.folder, farm.ports) as port:
        gets = visits_until_refused(farm, port, "GET")
        assert gets == [(200, None)] * len(farm.served()) and not farm.servers[0].served
        posts = visits_until_refused(farm, port, "POST")
        assert posts.count((503, "server_busy")) == (0 if name == "envoy" else ROUNDS)
        assert farm.served().count(BODY) == posts.count((200, None))
    until(lambda: farm.servers[1].ceiling(farm.limit)["latency_ms"] is not None, "the node has reports")


@pytest.mark.parametrize("name", ["nginx", "haproxy"])
def test_post_moves_after_opting_in(farm: Farm, name: str) -> None:
    farm.set_busy(1)
    with balancer(name, farm.folder, farm.ports, opted_in=True) as port:
        assert [visit(port, "POST") for _ in range(6)] == [(200, None)] * 6
    assert farm.served() == [BODY] * 6


@pytest.mark.parametrize("name", BALANCERS)
def test_full_servers_get_no_storm_of_retries(farm: Farm, name: str) -> None:
    visits = 300
    farm.set_busy(3)
    with balancer(name, farm.folder, farm.ports) as port, concurrent.futures.ThreadPoolExecutor(50) as threads:
        before = farm.refusals()
        assert set(threads.map(visit, [port] * visits)) == {(503, "server_busy")}
        tries = (farm.refusals() - before) / visits
    print(f"{name} before {farm.guard}: {tries:.2f} requests reach the servers for each of the visitors'")
    assert 1 < tries <= 2 and not farm.served()


@pytest.mark.parametrize("name", BALANCERS)
def test_dead_server_costs_no_request(servers: list[Server], tmp_path: pathlib.Path, name: str) -> None:
    with servers[0].application(limited=False) as alive, balancer(name, tmp_path, [*free_ports(1), alive, alive]) as port:
        assert [visit(port, method) for method in ("GET", "POST") * 6] == [(200, None)] * 12


def head_at(listener: socket.socket) -> bytes:
    """Of the next request. HAProxy's health checks send none."""
    listener.settimeout(PATIENCE)
    while True:
        with contextlib.suppress(ConnectionError), listener.accept()[0] as connection:
            if head := connection.recv(4096):
                return head


@pytest.mark.parametrize("name", BALANCERS)
def test_stamp_replaces_the_visitors_and_leaves_out_a_buffered_upload(tmp_path: pathlib.Path, name: str) -> None:
    with (socket.create_server((HOST, 0)) as server, balancer(name, tmp_path, [server.getsockname()[1]] * 3) as port,
          socket.create_connection((HOST, port)) as visitor):
        begun = time.time()
        visitor.sendall(b"POST / HTTP/1.1\r\nHost: a\r\nX-Request-Start: t=1\r\nX-Request-Start: t=2\r\nContent-Length: 2\r\n\r\na")
        time.sleep(0.3)
        passed_on = begun if name == "envoy" else time.time()  # Envoy buffers nothing
        visitor.sendall(b"b")
        (stamp,) = re.findall(rb"(?i)x-request-start: t=(\S+)", head_at(server))
    assert passed_on - 0.1 <= float(stamp) / (1e6 if name == "haproxy" else 1) <= time.time()


@pytest.mark.parametrize("name", ["nginx", "haproxy", "caddy", "traefik"])
def test_busy_server_answers_503_through_its_own_proxy(servers: list[Server], tmp_path: pathlib.Path, name: str) -> None:
    with guarded(servers[0], name, tmp_path, [server.node.http for server in servers]) as port:
        servers[0].set_busy("web", False)
        assert visit(port) == (200, None) and visit(port, key="mallory")[0] == 429
        servers[0].set_busy("web", True)
        assert [visit(port, method) for method in ("GET", "POST") * 6] == [(503, "server_busy")] * 12


@pytest.mark.parametrize("name", ["nginx", "haproxy"])
def test_backup_node_applies_the_limit_and_not_its_ceiling(servers: list[Server], tmp_path: pathlib.Path, name: str) -> None:
    servers[1].set_busy("web", True)
    dead = f"{HOST}:{free_ports(1)[0]}"
    with guarded(servers[0], name, tmp_path, [dead, servers[1].node.http, servers[1].node.http]) as port:
        until(lambda: visit(port)[0] == 200, f"{name} has noticed that its node is down")
        assert [visit(port, key=key)[0] for key in ("alice", "mallory") * 6] == [200, 429] * 6
    with guarded(servers[0], name, tmp_path, [dead] * 3) as port:
        assert visit(port, key="mallory") == (200, None)
