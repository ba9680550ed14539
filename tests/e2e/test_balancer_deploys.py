"""Every balancer's recipe in deploy/ under concurrent traffic, while servers stop, start, crash and hang."""

import collections
import concurrent.futures
import pathlib
from collections.abc import Iterator, Sequence

import pytest
from lib.balanced_traffic import Traffic, WebServer, traffic, visit, web_servers
from lib.balancer_recipes import RECIPES, balancer
from lib.nodes import until

SERVED = {(200, None)}
FAILED = {(502, None), (503, None)}  # Envoy says 503


@pytest.fixture
def servers() -> Iterator[list[WebServer]]:
    with web_servers(10) as started:
        yield started


def ports(servers: Sequence[WebServer]) -> list[int]:
    return [server.port for server in servers]


def assert_each_came_once(visitors: Traffic, servers: Sequence[WebServer]) -> None:
    received = collections.Counter(name for server in servers for name in server.received)
    assert [one for one in visitors.visits if received[one.name] != 1] == []


@pytest.mark.parametrize("recipe", RECIPES)
def test_rolling_restart_fails_no_request_and_repeats_none(servers: list[WebServer], tmp_path: pathlib.Path, recipe: str) -> None:
    with balancer(recipe, tmp_path, ports(servers)) as port, traffic(port, *["GET /200", "POST /200"] * 3, "POST /crash") as visitors:
        visitors.go_on(30)
        for pair in zip(servers[::2], servers[1::2], strict=True):
            with visitors.none_on_its_way():
                for server in pair:
                    server.stop()
            visitors.go_on(100)
            for server in pair:
                server.start()
        before = [len(server.received) for server in servers]
        until(lambda: all(len(server.received) > count for server, count in zip(servers, before, strict=True)), "all are in rotation again")
    assert visitors.answers("GET /200") == visitors.answers("POST /200") == SERVED
    assert visitors.answers("POST /crash") <= FAILED
    assert_each_came_once(visitors, servers)


@pytest.mark.parametrize("recipe", RECIPES)
def test_machines_that_are_switched_off_cost_no_request(servers: list[WebServer], tmp_path: pathlib.Path, recipe: str) -> None:
    with balancer(recipe, tmp_path, ports(servers[:4])) as port, traffic(port, "GET /200", "POST /200") as visitors:
        visitors.go_on(30)
        with visitors.none_on_its_way():
            for server in servers[:2]:
                server.switch_off()
        visitors.go_on(100)
    assert visitors.answers("GET /200") == visitors.answers("POST /200") == SERVED
    assert_each_came_once(visitors, servers)


@pytest.mark.parametrize("recipe", RECIPES)
def test_server_that_hangs_and_is_killed_costs_only_what_it_has_received(servers: list[WebServer], tmp_path: pathlib.Path, recipe: str) -> None:
    frozen = servers[0]
    frozen.is_frozen = True
    with balancer(recipe, tmp_path, ports(servers)) as port, traffic(port, "POST /200") as visitors:
        until(lambda: frozen.held, "the server hangs")
        visitors.go_on(200)  # in equal shares, it would hold all visitors by now
        with visitors.none_on_its_way(frozen.held):
            frozen.stop()
        visitors.go_on(50)
    assert {one.name for one in visitors.visits if one.status != 200} == set(frozen.held)
    assert visitors.answers("POST /200") <= SERVED | FAILED
    assert_each_came_once(visitors, servers)


@pytest.mark.parametrize("recipe", RECIPES)
def test_post_that_times_out_is_not_repeated(servers: list[WebServer], tmp_path: pathlib.Path, recipe: str) -> None:
    names = list("abcdefgh")
    for server in servers:
        server.is_frozen = True
    servers[0].stop()
    with balancer(recipe, tmp_path, ports(servers), timeout=1) as port, concurrent.futures.ThreadPoolExecutor(len(names)) as threads:
        assert set(threads.map(lambda name: visit(port, "POST", name=name), names)) == {(504, None)}
        until(lambda: sum(len(server.held) for server in servers) >= len(names), "the servers have read their requests")
    assert sorted(name for server in servers for name in server.held) == names


@pytest.mark.parametrize("recipe", ["nginx", "haproxy"])  # Envoy draws its servers
def test_route_that_answers_503_takes_no_server_out(servers: list[WebServer], tmp_path: pathlib.Path, recipe: str) -> None:
    with balancer(recipe, tmp_path, ports(servers)) as port, concurrent.futures.ThreadPoolExecutor(len(servers)) as threads:
        assert set(threads.map(lambda _: visit(port, path="/503"), range(28))) == {(503, None)}
        for server in servers:
            server.is_frozen = True
        for _ in servers:
            threads.submit(visit, port, "POST")
        until(lambda: sum(len(server.held) for server in servers) == len(servers), "all requests have arrived")
        shares = [len(server.held) for server in servers]
        for server in servers:
            server.stop()
    assert shares == [1] * len(servers)
