"""Whatever a site serves without a gate, within the gate's allowed wait, it also serves with one.

Each scene runs at the sites of test_pools.py, without the gate and with it, and must end alike.
"""

import contextlib
import time
from collections.abc import Iterator

import pytest
from lib.held_service import end_visit
from lib.nodes import Node
from test_middleware_contract import HANDSHAKE
from test_pools import NAMES, POOL_TIMEOUT_S, SITES, Site, database, name, node, says_done, serving

__all__ = ["database", "name", "node"]  # fixtures

POOL_SIZE = 4
ALLOWED = "15s"  # No scene comes near it on a busy machine, and a visitor who is shut out gets 503 in the end.
HAS_FIXED_SIZE = {"flask", "fastapi", "fastapi-sync", "go"}  # SQLAlchemy cannot resize a pool, and Go's gate is given a number
assert set(SITES) >= HAS_FIXED_SIZE


@pytest.fixture(scope="module", params=["without", "with"])
def site(request: pytest.FixtureRequest, name: str, node: Node, database: int, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    has_gate = request.param == "with"
    with serving(name, node, database, tmp_path_factory.mktemp(name), POOL_TIMEOUT_S, POOL_SIZE=str(POOL_SIZE), GATE=str(int(has_gate))) as one:
        one.declare(ALLOWED, gates=1 + has_gate)
        yield one
        assert [line for line in one.lines() if line.startswith("failed ")] == []


def statuses(site: Site, count: int, steps: str, gap_s: float = 0, **headers: str) -> set[int]:
    """Of so many visitors, each another customer."""
    visits = []
    for _ in range(count):
        visits.append(site.begin(steps, next(NAMES), **headers))
        time.sleep(gap_s)
    return {end_visit(visit) for visit in visits}


@pytest.mark.parametrize(("path", "steps", "requests"), [("/work", "k", 1), ("/work", "p", 1), ("/stream", "l", 8), ("/work", "l", 8)],
                         ids=["jobs", "parallel queries", "streams", "long requests"])
def test_visitors_are_served_beside_work_that_fills_the_pool(site: Site, path: str, steps: str, requests: int) -> None:
    tag = next(NAMES)
    work = [site.begin(steps, tag, path=path) for _ in range(requests)]
    try:
        site.await_line(f"loops {tag}", times=8)
        assert statuses(site, 6, "s,s", gap_s=0.05) == {200}
    finally:
        site.free(tag)
    assert all(says_done(visit) if path == "/stream" else end_visit(visit) == 200 for visit in work)


def test_a_burst_is_served_although_it_is_larger_than_the_servers_threads(site: Site) -> None:
    assert statuses(site, 100, "s") == {200}


def test_logins_that_read_the_database_are_served(site: Site) -> None:
    assert statuses(site, 3 * POOL_SIZE, "s", **{"X-Login": "yes"}) == {200}


def test_transactions_with_streamed_rows_commit_to_the_migrated_table(site: Site) -> None:
    assert statuses(site, 3 * POOL_SIZE, "t,s") == {200}


def test_nested_checkouts_are_served(site: Site) -> None:
    assert statuses(site, POOL_SIZE - 1, "n") == {200}


@contextlib.contextmanager
def holding(site: Site, connections: int) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for _ in range(connections):
            stack.enter_context(site.full())
        yield


def test_a_shared_query_serves_all_its_requests(site: Site) -> None:
    with holding(site, POOL_SIZE):
        tag = next(NAMES)
        visits = [site.begin("u", tag) for _ in range(5)]
        site.await_line(f"shares {tag}", times=len(visits))
    assert {end_visit(visit) for visit in visits} == {200}
    assert site.lines().count(f"got {tag}") == 1


def test_a_websocket_gets_its_connection(site: Site) -> None:
    with holding(site, POOL_SIZE):
        socket = site.begin("q", tag := next(NAMES), path="/socket", **HANDSHAKE)
        site.await_line(f"asks {tag}")
    assert says_done(socket)


def test_every_connection_can_be_used_also_after_the_pool_has_grown(site: Site, name: str) -> None:
    """It runs last, so it also finds places that the other scenes have not given back."""
    grows = name not in HAS_FIXED_SIZE
    assert statuses(site, 1, "r" if grows else "") == {200}
    with holding(site, POOL_SIZE * (1 + grows) - 1):
        assert statuses(site, 1, "q") == {200}
