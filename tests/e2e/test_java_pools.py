"""What only Java's gates must get right: the server's threads, Spring's beans and dispatches, and JDBC's ways to lose a connection."""

import contextlib
import pathlib
import subprocess
import time
from collections.abc import Iterator

import pytest
import test_pools
from lib import postgres
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import begin_visit, end_visit
from lib.nodes import PATIENCE, Node, free_ports, until
from pool_sites import start_java
from test_billing_shops import ENVIRONMENT
from test_middleware_contract import HANDSHAKE
from test_pools import LONG, NAMES, POOL_TIMEOUT_S, SHORT, SITES, Site, database, left, node, refusal_of, says_done, serving

__all__ = ["database", "node"]  # fixtures
pytestmark = pytest.mark.skipif(not INSTALLED["java"] or not postgres.PROGRAMS, reason=REASON)

THREADS = 12
FEW_THREADS = {"SERVER_TOMCAT_THREADS_MAX": str(THREADS), "SERVER_JETTY_THREADS_MAX": str(THREADS),
               "SERVER_JETTY_THREADS_ACCEPTORS": "1", "SERVER_JETTY_THREADS_SELECTORS": "1"}
CASES = {"mistakes": ["IllegalArgumentException"] * 6 + ["ok"], "kinds": ["refused"] * 3,
         "interrupts": ["CancellationException", "SQLException", "true", "ok", "ok"], "losses": ["PSQLException", "ok", "true", "ok", "ok"],
         "origins": ["true"] * 3, "wrappers": ["IllegalArgumentException"] * 2 + ["true", "ok", "refused"]}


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
    return [*start_java.compiled(["Guards.java", "Shortages.java"], tmp_path_factory.mktemp("guards"), without="logback"), "Guards"]


def printed(*command: object) -> list[str]:
    return subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, text=True, check=True, timeout=3 * PATIENCE).stdout.split()


def test_a_burst_behind_a_slow_query_keeps_its_threads(site: Site) -> None:
    site.declare(LONG)
    with site.full():
        visits = [site.begin("q", next(NAMES)) for _ in range(2 * THREADS)]
        time.sleep(1.5)  # three times as long as a lack of threads must last
    assert {end_visit(visit) for visit in visits} == {200}


def test_the_heaviest_customer_gives_up_threads(site: Site) -> None:
    site.declare("20s")  # a pool of one that stands still for a few seconds cannot serve the backlog in that time
    with site.full():
        heavy = [site.begin("q", "heavy", "heavy") for _ in range(2 * THREADS)]
        site.await_line("asks heavy", times=len(heavy))
        assert end_visit(site.begin("", next(NAMES))) == 200, "a request that needs no connection passes"
        _, light = site.join()
    assert end_visit(light) == 200
    assert [end_visit(visit) for visit in heavy].count(503) >= THREADS


@pytest.mark.parametrize(("case", "refused"), [("classes", "01"), ("refusals", "011011000"), ("slowing", "001")])
def test_waiters_give_up_threads_to_a_higher_class_after_a_refusal_and_once_the_pool_slows(guards: list[str], case: str, refused: str) -> None:
    assert printed(*guards[:-1], "brigade.Shortages", case) == list(refused)


@pytest.mark.parametrize("path", ["/work", "/catch", "/send-error", "/writer", "/later/work", "/later/catch"])
def test_each_way_to_fail_gives_the_same_refusal(site: Site, node: Node, path: str) -> None:
    site.declare(SHORT)
    logged = len(site.lines())
    with site.full(), contextlib.closing(site.begin("q", next(NAMES), user := next(NAMES), path)) as visit:
        reply = visit.getresponse()
        assert (reply.status, reply.read(), reply.headers["Brigade-Limit"]) == (503, b"server busy\n", site.limit)
    assert reply.headers.get_all("X-Own") == (None if path.endswith("/work") else ["one", "two"])
    assert len(reply.headers.get_all("Date")) == 1
    until(lambda: left(node, user) == {100}, "the quotas are refunded")
    assert end_visit(site.begin("q", next(NAMES), path=path)) == 200
    assert not [line for line in site.lines()[logged:] if line.startswith("\tat ")], "no traceback is logged"


@pytest.mark.parametrize("headers", [{}, {"X-Form": "yes"}], ids=["401", "redirect"])
def test_a_refused_login_is_not_taken_for_wrong_credentials(site: Site, headers: dict[str, str]) -> None:
    site.declare(SHORT)
    with site.full():
        assert refusal_of(site.begin("", next(NAMES), **{"X-Login": "yes"}, **headers)) == (503, "pool_busy", True)
    assert end_visit(site.begin("", next(NAMES), **{"X-Login": "wrong"}, **headers)) == (302 if headers else 401)


def test_logins_go_by_class_then_by_customer(site: Site) -> None:
    site.declare(LONG)
    batch, heavy, light = (next(NAMES) for _ in range(3))
    visits = []
    with site.full():
        for user in (batch, heavy, heavy, light):
            visits.append(site.begin("", tag := next(NAMES), user, **{"X-Login": "yes", "X-Class": "batch" if user == batch else ""}))
            site.await_line(f"logs in {tag}")
            time.sleep(test_pools.JOINS_S)
    assert {end_visit(visit) for visit in visits} == {200}
    assert [line for line in site.lines() if line.startswith("finds ")][-4:] == [f"finds {user}" for user in (light, heavy, heavy, batch)]


def test_an_exception_handler_does_not_hide_the_refusal_of_a_shared_query(site: Site) -> None:
    site.declare("2s")
    with site.full():
        tag = next(NAMES)
        visits = [site.begin("u", tag, path="/handled") for _ in range(3)]
        assert [refusal_of(visit) for visit in visits] == [(503, "pool_busy", True)] * 3


def test_a_page_that_fails_gives_way_to_the_default(site: Site) -> None:
    site.declare(SHORT)
    broken, spent = {"X-Broken-Page": "yes"}, next(NAMES)
    assert {end_visit(site.begin("", next(NAMES), spent)) for _ in range(100)} == {200}
    with site.full():
        for user, status, body in [(spent, 429, b"too many requests\n"), ("", 503, b"server busy\n")]:
            with contextlib.closing(site.begin("q", next(NAMES), user, **broken)) as visit:
                reply = visit.getresponse()
                assert (reply.status, reply.read(), len(reply.headers.get_all("Retry-After"))) == (status, body, 1)
                assert reply.headers["RateLimit"]
    assert any("no such template" in line for line in site.lines())


def test_an_open_websocket_is_never_refused(site: Site) -> None:
    site.declare(SHORT)
    with site.full():
        socket = site.begin("q", tag := next(NAMES), path="/socket", **HANDSHAKE)
        site.await_line(f"asks {tag}")
        assert refusal_of(site.begin("q", next(NAMES)))[0] == 503
    assert says_done(socket)


def test_hikari_evicts_a_lent_connection(site: Site) -> None:
    site.declare(LONG)
    with contextlib.closing(begin_visit(site.port, "/evict")) as visit:
        assert visit.getresponse().read() == b"true"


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


def test_a_limiter_and_a_guard_that_are_made_in_code(tmp_path: pathlib.Path, node: Node, database: int) -> None:
    logins = [{}, {"X-Login": "yes"}]
    with serving("spring", node, database, tmp_path, POOL_TIMEOUT_S, SPRING_PROFILES_ACTIVE="own-beans") as own:
        own.declare(SHORT)
        for headers in ({"X-Customer": how, **login} for how in ("reads", "fails") for login in logins):
            assert end_visit(own.begin("q", next(NAMES), "sk_secret", **headers)) == 200
        with own.full():
            skipped = own.begin("", tag := next(NAMES), path="/cope", **{"X-Login": "yes"})
            own.await_line(f"logs in {tag}")
            for headers in ({"X-Login": "yes"}, {"X-Customer": "reads"}, {"X-Login": "yes", "X-Customer": "reads"}):
                assert refusal_of(own.begin("", next(NAMES), **headers)) == (503, "pool_busy", True)
        assert end_visit(skipped) == 200
        assert ["sk_secret" in line for line in own.lines() if "`customer` has failed" in line] == [False]


def test_a_misspelt_pool_stops_the_application(tmp_path: pathlib.Path, node: Node, database: int) -> None:
    settings = {"NODES": "{}:{}".format(*node.redis), "LIMIT": "api", "DATABASE": str(database), "POOL_TIMEOUT_MS": "1000", "POOL_SIZE": "1"}
    ended = subprocess.run([*start_java.command("spring", free_ports(1)[0], tmp_path), "--brigade.filter.pools=datasource"], cwd=tmp_path,
                           env={**ENVIRONMENT, **settings}, capture_output=True, text=True, check=False, timeout=3 * PATIENCE)
    assert ended.returncode and "no DataSource bean is called datasource" in ended.stdout


@pytest.mark.parametrize("case", CASES)
def test_without_a_server(guards: list[str], node: Node, database: int, case: str) -> None:
    assert printed(*guards, case, "{}:{}".format(*node.redis), database) == CASES[case]


def test_a_gate_pauses_its_reports_after_an_error(guards: list[str], node: Node, database: int) -> None:
    """The node answers each with an error, since it does not know the limit."""
    with contextlib.closing(Relays([node.redis])) as relays:
        begun = time.monotonic()
        assert printed(*guards, "errors", relays.addresses[0], database) == ["ok"]
        assert 1 <= sum(b"BRIGADE.GATE" in command for command in relays.commands) <= 1 + time.monotonic() - begun
