"""The balancers' recipes of deploy/ in real balancers, before servers that are guarded in each way that the docs describe."""

import collections
import contextlib
import pathlib
import re
import socket
import time
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from lib import proxy_recipes
from lib.balanced_servers import ENVOY_LIMIT, Server, guarded, three_servers
from lib.balanced_traffic import BODY, VISITORS, traffic, visit, web_servers
from lib.balancer_recipes import BALANCERS, RECIPES, balancer, proxy
from lib.nodes import HOST, PATIENCE, free_ports, until

SERVED, BUSY, POOL_BUSY = (200, None), (503, "server_busy"), (503, "pool_busy")
TRIES = {"envoy": 1, "nginx": 2, "haproxy": 3}  # for a 503 other than `server_busy`


@dataclass
class Farm:
    guard: str
    servers: list[Server]
    ports: list[int]

    def served(self) -> list[bytes]:
        return [body for server in self.servers for body in server.served]

    def refusals(self) -> int:
        return sum(server.refusals() for server in self.servers)


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Server]]:
    with three_servers(tmp_path_factory.mktemp("servers")) as started:
        yield started


@pytest.fixture(scope="module", params=["middleware", "nginx", "envoy"])
def guards(request: pytest.FixtureRequest, servers: list[Server], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Farm]:
    folder, nodes = tmp_path_factory.mktemp(request.param), [server.node.http for server in servers]
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(guarded(server, request.param, folder, nodes[i:] + nodes[:i])) for i, server in enumerate(servers)]
        yield Farm(request.param, servers, ports)


@pytest.fixture
def farm(guards: Farm) -> Farm:
    for server in guards.servers:
        server.served.clear()
    return guards


def await_refusals(server: Server, count: int) -> None:
    enough = server.refusals() + count
    until(lambda: server.refusals() >= enough, f"{server.node.name} has refused {count} requests")


@pytest.mark.parametrize("name", BALANCERS)
def test_only_a_503_that_is_safe_to_repeat_is_repeated(farm: Farm, tmp_path: pathlib.Path, name: str) -> None:
    with balancer(name, tmp_path, farm.ports[1:]) as port:
        for method in ("POST", "PATCH"):
            assert visit(port, method, "/503") == (503, None)
        assert farm.served() == [BODY] * 2
        assert visit(port, "GET", "/503") == (503, None)
        assert len(farm.served()) == 2 + TRIES[name]
        before = farm.refusals()
        assert [visit(port, key="mallory")[0] for _ in range(3)] == [429] * 3
        assert farm.refusals() - before == 3


@pytest.mark.parametrize("recipe", RECIPES)
def test_post_that_a_gate_refuses_runs_once_without_the_opt_in(farm: Farm, tmp_path: pathlib.Path, recipe: str) -> None:
    runs = TRIES[recipe.removesuffix("+post")] if recipe.endswith("+post") else 1  # they see only the status, as the page warns
    with balancer(recipe, tmp_path, farm.ports[1:]) as port:
        assert [visit(port, method, "/pool_busy") for method in ("POST", "PATCH")] == [POOL_BUSY] * 2
    assert farm.served() == [BODY] * 2 * runs


@pytest.mark.parametrize("full", [1, 3])
@pytest.mark.parametrize("recipe", RECIPES)
def test_one_customers_refusals_take_no_server_out_and_bring_no_storm(tmp_path: pathlib.Path, recipe: str, full: int) -> None:
    with web_servers(3) as three, balancer(recipe, tmp_path, [server.port for server in three]) as port:
        for server in three[:full]:
            server.is_pool_full = True
        with traffic(port, "GET /heavy", "GET /heavy", "GET /200", at_once=48) as visitors:
            visitors.go_on(1500)
    assert visitors.answers("GET /200") == {SERVED}
    assert visitors.answers("GET /heavy") | {SERVED} <= {SERVED, POOL_BUSY}
    others = {one.name for one in visitors.visits if one.request == "GET /200"}
    assert min(len(others.intersection(server.received)) for server in three) > len(others) / 6
    tries = collections.Counter(name for server in three for name in server.received)
    assert max(tries.values()) <= TRIES[recipe.partition("+")[0]]


def test_nginx_lets_no_request_wait_at_a_second_gate(tmp_path: pathlib.Path) -> None:
    with web_servers(3) as three, balancer("nginx+timed", tmp_path, [server.port for server in three]) as port:
        for server in three:
            server.is_pool_full, server.work = True, 1.1
        assert visit(port, path="/heavy") == POOL_BUSY
    assert sum(len(server.received) for server in three) == 1


@pytest.mark.parametrize("recipe", RECIPES)
def test_other_servers_take_what_a_busy_one_refuses(farm: Farm, tmp_path: pathlib.Path, recipe: str) -> None:
    moves_posts = recipe == "envoy" or recipe.endswith("+post")
    with balancer(recipe, tmp_path, farm.ports) as port, traffic(port, "GET /200", "POST /200", at_once=8) as visitors:  # they fit into `maxconn`
        await_refusals(farm.servers[0], 30)
        until(lambda: moves_posts or BUSY in visitors.answers("POST /200"), "a POST is refused")
    assert visitors.answers("GET /200") == {SERVED}
    assert visitors.answers("POST /200") == ({SERVED} if moves_posts else {SERVED, BUSY})
    assert sorted(farm.served()) == sorted(BODY if "POST" in one.request else b"" for one in visitors.visits if one.status == 200)
    limit = ENVOY_LIMIT if farm.guard == "envoy" else "web"
    until(lambda: farm.servers[1].ceiling(limit)["latency_ms"] is not None, "the node has reports")


@pytest.fixture(scope="module")
def busy_ports(servers: list[Server]) -> Iterator[list[int]]:
    """Of five applications that share the busy server."""
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(servers[0].application(limited=True)) for _ in range(5)]


@pytest.mark.parametrize("stopped", [0, 2])
@pytest.mark.parametrize("recipe", RECIPES)
def test_full_servers_get_no_storm_of_retries(servers: list[Server], busy_ports: list[int], tmp_path: pathlib.Path, recipe: str, stopped: int) -> None:
    busy = servers[0]
    with balancer(recipe, tmp_path, [*free_ports(stopped), *busy_ports]) as port:
        until(lambda: visit(port) == BUSY, "the servers are full")
        before, begun = busy.refusals() + len(busy.served), time.monotonic()
        with traffic(port, "GET /200") as visitors:
            visitors.go_on(200)
        tries = busy.refusals() + len(busy.served) - before
    most = 2 * len(visitors.visits)
    if recipe.startswith("haproxy"):  # it repeats a number of requests each second, which on a slow machine are most
        most = max(most, len(visitors.visits) + 2 * (10 + VISITORS) * (1 + int(time.monotonic() - begun)))
    assert len(visitors.visits) <= tries <= most
    assert {one.status for one in visitors.visits} <= {200, 503}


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


@pytest.mark.parametrize("guard", ["middleware", "nginx", "haproxy", "caddy", "traefik", "envoy"])
def test_busy_server_answers_503_and_passes_its_health_check(servers: list[Server], tmp_path: pathlib.Path, guard: str) -> None:
    with (guarded(servers[0], guard, tmp_path, [server.node.http for server in servers]) as port,
          traffic(port, "GET /200", "POST /200", "GET /health") as visitors):
        await_refusals(servers[0], 60)
    assert visitors.answers("GET /200") | {SERVED} == visitors.answers("POST /200") | {SERVED} == {SERVED, BUSY}
    assert visitors.answers("GET /health") == {SERVED}


@pytest.mark.parametrize("name", ["nginx", "haproxy", "caddy", "traefik"])
def test_server_with_room_applies_the_limit_through_its_own_proxy(servers: list[Server], tmp_path: pathlib.Path, name: str) -> None:
    with guarded(servers[1], name, tmp_path, [server.node.http for server in servers[1:] + servers[:1]]) as port:
        assert visit(port) == SERVED and visit(port, key="mallory")[0] == 429
        before = len(servers[1].served)
        assert visit(port, "POST", "/pool_busy") == POOL_BUSY and len(servers[1].served) == before + 1


@pytest.mark.parametrize("name", ["nginx", "haproxy"])
def test_backup_node_applies_the_limit_and_not_its_ceiling(servers: list[Server], busy_ports: list[int], tmp_path: pathlib.Path, name: str) -> None:
    dead = f"{HOST}:{free_ports(1)[0]}"
    with guarded(servers[1], name, tmp_path, [dead, servers[0].node.http, servers[0].node.http]) as port:
        until(lambda: visit(port, key="mallory")[0] == 429 and visit(port) == SERVED, f"{name} has noticed that its node is down")
        until(lambda: visit(busy_ports[0]) == BUSY, "the backup's server is busy")
        assert [visit(port, key=key)[0] for key in ("alice", "mallory") * 6] == [200, 429] * 6
    with guarded(servers[1], name, tmp_path, [dead] * 3) as port:
        assert visit(port, key="mallory") == SERVED


@pytest.mark.parametrize("name", ["nginx", "haproxy", "caddy"])
def test_two_stopped_nodes_of_five_let_no_request_pass(servers: list[Server], tmp_path: pathlib.Path, name: str) -> None:
    stopped = [f"{HOST}:{port}" for port in free_ports(2)]
    more = {"nginx": {"  server 10.0.0.3:7422 max_fails=10": "".join(f"server {node} max_fails=10 fail_timeout=1s;" for node in stopped)
                      + "server 10.0.0.3:7422 max_fails=10"},
            "haproxy": {"n3 10.0.0.3:7422": f"n3 10.0.0.3:7422\nserver n4 {stopped[0]}\nserver n5 {stopped[1]}", "inter 1s": "inter 30s"},
            "caddy": {" 10.0.0.1:7422": f" {' '.join(stopped)} 10.0.0.1:7422"}}[name]
    changes = more | {f"10.0.0.{i}:7422": servers[1 + i % 2].node.http for i in (1, 2, 3)}
    with servers[1].application(limited=False) as application:
        changes |= {"127.0.0.1:8000": f"{HOST}:{application}", **({"lua.brigade web": "lua.brigade web&key=mallory"} if name == "haproxy" else
                                                                 {"/v1/check/web": "/v1/check/web&key=mallory"})}
        with proxy(name, tmp_path, lambda own, port: getattr(proxy_recipes, name)(own, changes, port)) as port, traffic(port, "GET /200") as visitors:
            visitors.go_on(500)
    assert {one.status for one in visitors.visits} == {429}
