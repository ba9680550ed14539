"""What only Java's gates must get right: the server's threads, Spring's beans and dispatches, and JDBC's ways to lose a connection."""

import contextlib
import pathlib
import subprocess
import time
from collections.abc import Iterator

import pytest
from lib import postgres
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import begin_visit, end_visit
from lib.nodes import PATIENCE, Node, free_ports, until
from pool_sites import start_java
from test_billing_shops import ENVIRONMENT
from test_pools import LONG, NAMES, POOL_TIMEOUT_S, SHORT, SITES, Site, database, left, node, serving

__all__ = ["database", "node"]  # fixtures
pytestmark = pytest.mark.skipif(not INSTALLED["java"] or not postgres.PROGRAMS, reason=REASON)

THREADS = 12
FEW_THREADS = {"SERVER_TOMCAT_THREADS_MAX": str(THREADS), "SERVER_JETTY_THREADS_MAX": str(THREADS),
               "SERVER_JETTY_THREADS_ACCEPTORS": "1", "SERVER_JETTY_THREADS_SELECTORS": "1"}
CASES = {"mistakes": ["IllegalArgumentException"] * 6 + ["ok"], "kinds": ["refused"] * 3,
         "interrupts": ["CancellationException", "SQLException", "true", "ok", "ok"], "losses": ["PSQLException", "ok", "true", "ok"]}


@pytest.fixture(scope="module", params=["spring", "spring-jetty"])
def site(request: pytest.FixtureRequest, node: Node, database: int, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        with pytest.MonkeyPatch.context() as patch:
            patch.setitem(SITES, request.param, "java")
            for variable, value in FEW_THREADS.items():
                patch.setitem(ENVIRONMENT, variable, value)
            one = stack.enter_context(serving(request.param, node, database, tmp_path_factory.mktemp(request.param), POOL_TIMEOUT_S))
        yield one


@pytest.fixture(scope="module")
def guards(tmp_path_factory: pytest.TempPathFactory) -> list[str]:
    return [*start_java.compiled("Guards.java", tmp_path_factory.mktemp("guards"), without="logback"), "Guards"]


def printed(*command: object) -> list[str]:
    return subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, text=True, check=True, timeout=3 * PATIENCE).stdout.split()


def test_the_heaviest_customer_gives_up_threads(site: Site) -> None:
    site.declare(LONG)
    with site.full():
        heavy = [site.begin("q", "heavy", "heavy") for _ in range(2 * THREADS)]
        site.await_line("asks heavy", times=len(heavy))
        assert end_visit(site.begin("", next(NAMES))) == 200, "a request that needs no connection passes"
        _, light = site.join()
    assert end_visit(light) == 200
    assert [end_visit(visit) for visit in heavy].count(503) >= THREADS


@pytest.mark.parametrize("path", ["/work", "/catch", "/send-error", "/writer", "/later/work", "/later/catch"])
def test_each_way_to_fail_gives_the_same_refusal(site: Site, node: Node, path: str) -> None:
    site.declare(SHORT)
    with site.full(), contextlib.closing(site.begin("q", next(NAMES), user := next(NAMES), path)) as visit:
        reply = visit.getresponse()
        assert (reply.status, reply.read(), reply.headers["Brigade-Limit"]) == (503, b"server busy\n", site.limit)
    assert reply.headers.get_all("X-Own") == (None if path.endswith("/work") else ["one", "two"])
    assert len(reply.headers.get_all("Date")) == 1
    until(lambda: left(node, user) == {100}, "the quotas are refunded")
    assert end_visit(site.begin("q", next(NAMES), path=path)) == 200
    assert not [line for line in site.lines() if line.startswith("\tat ")], "no traceback is logged"


def test_an_error_page_below_500_stays_and_is_free(site: Site, node: Node) -> None:
    site.declare(SHORT)
    user = next(NAMES)
    with site.full():
        assert end_visit(site.begin("q", "conflict", user, "/send-error")) == 409
    until(lambda: left(node, user) == {100}, "the quotas are refunded")


def test_the_bean_keeps_its_metrics_and_its_class(site: Site) -> None:
    site.declare(LONG)
    with site.full(), contextlib.closing(begin_visit(site.port, "/facts")) as visit:
        assert visit.getresponse().read() == b"[1.0, 1.0, 1, true]"


def test_a_misspelt_pool_stops_the_application(tmp_path: pathlib.Path, node: Node, database: int) -> None:
    settings = {"NODES": "{}:{}".format(*node.redis), "LIMIT": "api", "DATABASE": str(database), "POOL_TIMEOUT_MS": "1000"}
    ended = subprocess.run([*start_java.command("spring", free_ports(1)[0], tmp_path), "--brigade.filter.pools=datasource"], cwd=tmp_path,
                           env={**ENVIRONMENT, **settings}, capture_output=True, text=True, check=False, timeout=3 * PATIENCE)
    assert ended.returncode and "no DataSource bean is called datasource" in ended.stdout


@pytest.mark.parametrize("case", CASES)
def test_without_a_server(guards: list[str], node: Node, database: int, case: str) -> None:
    assert printed(*guards, case, "{}:{}".format(*node.redis), database) == CASES[case]


def test_a_gate_pauses_its_reports_after_an_error(guards: list[str], node: Node, database: int) -> None:
    """A node of 0.3.0 answers each with an error, as this one does for a limit that it does not know."""
    with contextlib.closing(Relays([node.redis])) as relays:
        begun = time.monotonic()
        assert printed(*guards, "errors", relays.addresses[0], database) == ["ok"]
        assert 1 <= sum(b"BRIGADE.GATE" in command for command in relays.commands) <= 1 + time.monotonic() - begun
