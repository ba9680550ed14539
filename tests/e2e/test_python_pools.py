"""What test_pools.py cannot see of Python's gates: Django under ASGI, logins, the servers' threads, and the ways to lose a connection."""

import asyncio
import contextlib
import gc
import math
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any
from unittest import mock

import pytest
import test_pools
from lib import postgres
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import end_visit
from lib.nodes import LIBRARIES, PATIENCE, Node, until
from test_billing_shops import ENVIRONMENT
from test_pools import JOINS_S, LONG, NAMES, POOL_TIMEOUT_S, SHORT, Site, database, left, node, refusal_of, serving

if not (INSTALLED["python"] and postgres.PROGRAMS):
    pytest.skip(REASON, allow_module_level=True)
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "clients/python"))
sys.path.append(str(LIBRARIES / "python"))

import brigade.flask
import flask
import sqlalchemy.ext.asyncio
import sqlalchemy.orm
from brigade import AsyncClient, Client, Limit, _gate_reports, _threads
from brigade._gate_lock import LOCK
from brigade._gated_requests import CURRENT, GatedRequest
from brigade._route_limits import Reserving
from brigade.fastapi import RateLimit
from brigade.flask import RouteLimit
from werkzeug.middleware.dispatcher import DispatcherMiddleware

__all__ = ["database", "node"]  # fixtures

THREADED = ["flask", "fastapi-sync", "django"]
THREADS = 4
BRIEF_S = 0.2  # a pool's timeout


@pytest.fixture(scope="module", params=["fastapi", *THREADED, "django-asgi"])
def site(request: pytest.FixtureRequest, node: Node, database: int, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    node.cli("limit", "apply", "-", stdin="limits: [{name: export, per: key, window: year, burst: 100, mode: strict}]")
    with contextlib.ExitStack() as stack:
        with mock.patch.dict(test_pools.SITES, {request.param: "python"}), mock.patch.dict(test_pools.ENVIRONMENT, THREADS=str(THREADS)):
            one = stack.enter_context(serving(request.param, node, database, tmp_path_factory.mktemp("site"), POOL_TIMEOUT_S))
        yield one


@pytest.mark.parametrize("site", ["django-asgi"], indirect=True)
def test_django_keeps_the_contract_under_asgi(site: Site, node: Node) -> None:
    test_pools.test_a_refusal_is_a_503_and_is_free(site, node, "/work", "h")
    test_pools.test_a_handler_that_copes_with_a_refusal_keeps_its_answer_and_its_bill(site, node)
    test_pools.test_all_requests_that_share_a_refused_query_get_503(site, node)
    test_pools.test_begun_work_streams_sockets_and_jobs_are_never_refused(site)
    test_pools.test_a_visitor_who_leaves_takes_no_place_along(site)


@pytest.mark.parametrize("path", ["/work", "/wrapped", "/catch", "/route"])
def test_a_refusal_has_the_middlewares_body_and_no_traceback(site: Site, node: Node, path: str) -> None:
    site.declare(SHORT)
    with site.full(), contextlib.closing(site.begin("q", next(NAMES), user := next(NAMES), path)) as visit:
        reply = visit.getresponse()
        assert (reply.status, reply.read(), reply.headers.get_all("Content-Type")) == (503, b'{"why": "pool_busy"}', ["application/json"])
    assert (reply.headers["Brigade-Limit"], reply.headers["Retry-After"], reply.headers["RateLimit"]) == (site.limit, "1", None)
    assert reply.headers["Access-Control-Allow-Origin"] == ("*" if path == "/catch" else None)
    until(lambda: left(node, user) == {100} and peek(node, "export", user)[1] == 100, "the quotas are refunded")
    assert not any("Traceback" in line for line in site.lines())


def test_a_refusal_may_be_the_sites_own_page(site: Site) -> None:
    site.declare(SHORT)
    with site.full(), contextlib.closing(site.begin("q", next(NAMES), next(NAMES), "/catch", **{"X-Page": "yes"})) as visit:
        reply = visit.getresponse()
        assert (reply.status, reply.read(), reply.headers.get_content_type(), reply.headers["Retry-After"]) == (503, b"<h1>Busy</h1>", "text/html", "1")


def test_a_handlers_400_stands_and_is_free(site: Site, node: Node) -> None:
    site.declare(SHORT)
    user = next(NAMES)
    with site.full():
        assert refusal_of(site.begin("q", next(NAMES), user, "/reject")) == (400, None, False)
    until(lambda: left(node, user) == {100}, "the quotas are refunded")


def test_a_skipped_path_is_never_refused_nor_is_its_login(site: Site) -> None:
    site.declare(SHORT)
    with site.full():
        login = site.begin("", next(NAMES), path="/skipped", **{"X-Login": "yes"})
        skipped = site.begin("q", tag := next(NAMES), path="/skipped")
        site.await_line(f"asks {tag}")
        assert refusal_of(site.begin("q", next(NAMES)))[0] == 503
    assert end_visit(skipped) == end_visit(login) == 200


def assert_refused_quietly(site: Site, login: str) -> None:
    site.declare(SHORT)
    before = len(site.lines())
    with site.full(), contextlib.closing(site.begin("", next(NAMES), **{"X-Login": login})) as visit:
        reply = visit.getresponse()
        assert (reply.status, reply.read(), reply.headers["Brigade-Limit"]) == (503, b'{"why": "pool_busy"}', site.limit)
    assert not any("Traceback" in line for line in site.lines()[before:])


def test_a_refused_login_has_the_middlewares_body_and_no_traceback(site: Site) -> None:
    assert_refused_quietly(site, "yes")


@pytest.mark.parametrize(("site", "login"), [("flask", "session"), ("flask", "customer"), ("django", "customer"), ("django-asgi", "customer")],
                         indirect=["site"])
def test_a_session_or_customer_that_reads_the_database_waits_at_the_gate(site: Site, login: str) -> None:
    assert_refused_quietly(site, login)


def test_the_page_of_a_refusal_does_not_wait_at_the_gate(site: Site) -> None:
    site.declare(SHORT)
    with site.full("b"), contextlib.closing(site.begin("b", next(NAMES), **{"X-Page-Reads": "yes"})) as visit:
        reply = visit.getresponse()
        assert (reply.status, reply.read(), reply.headers["Brigade-Reason"]) == (503, b"server busy\n", "pool_busy")


@pytest.mark.parametrize("site", ["flask", "django"], indirect=True)
def test_a_checkout_of_customer_goes_by_class(site: Site) -> None:
    test_logins_go_by_class(site, "customer")


def test_logins_go_by_class(site: Site, login: str = "yes") -> None:
    """The first login tells the middleware that there are any."""
    site.declare(LONG)
    assert end_visit(site.begin("", next(NAMES), **{"X-Login": "yes"})) == 200
    with site.full():
        low = site.begin("q", low_tag := next(NAMES), **{"X-Login": login, "X-Class": "bulk"})
        time.sleep(JOINS_S)
        high_tag, high = site.join(**{"X-Class": "batch"})
    assert end_visit(high) == end_visit(low) == 200
    assert site.lines().index(f"got {high_tag}") < site.lines().index(f"asks {low_tag}")


def test_a_refused_login_is_told_as_its_customers(site: Site, node: Node) -> None:
    site.declare(SHORT)
    assert end_visit(site.begin("", next(NAMES), **{"X-Login": "yes"})) == 200
    user = next(NAMES)
    with site.full():
        assert refusal_of(site.begin("", next(NAMES), user, **{"X-Login": "yes"}))[0] == 503
    until(lambda: user in {one["key"] for one in node.get(f"/v1/refused/{site.limit}")["keys"]}, "`refused` lists the customer")


def test_a_begun_request_that_shares_a_refused_query_gets_503(site: Site, node: Node) -> None:
    site.declare(SHORT)
    begun = site.begin("q,w,u", tag := next(NAMES), user := next(NAMES), "/route")
    site.await_line(f"got {tag}")
    with site.full():
        assert refusal_of(site.begin("u", tag))[0] == 503
    site.free(tag)
    assert refusal_of(begun) == (503, "pool_busy", True)
    until(lambda: left(node, user) == {100} and peek(node, "export", user)[1] == 100, "the quotas are refunded")


@pytest.mark.parametrize("site", THREADED, indirect=True)
def test_the_last_waiter_gives_up_its_thread(site: Site) -> None:
    """It does so after a quarter of the allowed wait. The node could refuse a request that has waited for a thread, so it is not asked about that one."""
    site.declare("8s")
    with site.full():
        light, heavy, last = site.join(), site.join("heavy"), site.join("heavy")
        assert end_visit(site.begin("", next(NAMES), path="/skipped")) == 200
        assert refusal_of(last[1]) == (503, "pool_busy", True)
    assert (end_visit(light[1]), end_visit(heavy[1])) in ((200, 200), (200, 503), (503, 503)), "more are refused while the freed thread is slow"


@pytest.mark.parametrize("site", ["fastapi-sync"], indirect=True)
def test_begun_requests_that_wait_leave_fastapi_its_threads(site: Site) -> None:
    def count_threads() -> int:
        with contextlib.closing(site.begin("", "", path="/threads")) as visit:
            return round(float(visit.getresponse().read()))

    site.declare(LONG)
    tag = next(NAMES)
    begun = [site.begin("q,w,q", tag) for _ in range(THREADS - 1)]
    site.await_line(f"got {tag}", times=len(begun))
    with site.full():
        site.free(tag)
        site.await_line(f"asks {tag}", times=2 * len(begun))
        assert end_visit(site.begin("", next(NAMES), path="/skipped")) == 200
    assert {end_visit(visit) for visit in begun} == {200}
    assert count_threads() == THREADS


@pytest.fixture
def shortage() -> Iterator[_threads.ThreadShortage]:
    with mock.patch.object(_threads.ThreadShortage, "excused_until", -math.inf):
        yield _threads.ThreadShortage()


def test_a_shortage_of_threads_begins_and_ends_late(shortage: _threads.ThreadShortage) -> None:
    steps = round(_threads.PATIENCE / _threads.LOOKING)
    times = (1.01 * _threads.LOOKING * step for step in range(1000))

    def refusals(*queues: int) -> list[bool]:
        return [shortage.needs_thread(queued, next(times), waiting=100, places=1, wait=3, is_newcomer=False) for queued in queues]

    assert not any(refusals(*[1, 1, 0] * steps)), "a queue that empties is no shortage"
    assert refusals(*[1] * (steps + 1))[::steps] == [False, True]
    assert refusals(0, 1) == [False, True]
    assert not any(refusals(*[0] * steps, 1))


@pytest.mark.parametrize(("requests", "query_s", "is_short"), [(120, 0.06, False), (20, 0.95, False), (10, 2.9, False), (400, 0.06, True), (20, math.inf, True)])
def test_threads_are_short_only_if_the_pool_cannot_serve_the_burst_in_time(shortage: _threads.ThreadShortage, requests: int, query_s: float,
                                                                           is_short: bool) -> None:
    places, threads, served, refuses = 5, 8, 0, False
    for now in (_threads.LOOKING * step for step in range(40)):
        done = min(requests, places * int(now / query_s))
        shortage.served, served = shortage.served + done - served, done
        refuses |= shortage.needs_thread(max(0, requests - done - threads), now, waiting=threads - places, places=places, wait=3, is_newcomer=False)
    assert refuses == is_short


def test_a_lower_class_gives_up_its_threads_although_the_pool_keeps_pace(shortage: _threads.ThreadShortage) -> None:
    def refuses(now: float, last_rank: int) -> bool:
        return shortage.needs_thread(1, now, waiting=1, places=5, wait=3, is_newcomer=True, last_rank=last_rank)

    assert not any(refuses(now, 500) for now in (0, 0.3, 0.6)), "no higher class has come"
    shortage.best_rank = 0
    assert [refuses(0.7, 500), refuses(0.8, 0)] == [True, False]


def test_a_ceiling_hears_of_a_lack_of_threads_only_in_a_shortage_and_the_next_begins_soon(shortage: _threads.ThreadShortage) -> None:
    def after_lack(begin: float, queued: int) -> tuple[bool, bool]:
        refusals = [shortage.needs_thread(queued, begin + 0.3 * step, waiting=1, places=5, wait=3, is_newcomer=False) for step in range(3)]
        return any(refusals), begin + 0.7 < shortage.excused_until

    assert [after_lack(0, 1), after_lack(2, 1000), after_lack(4, 1), after_lack(9, 1)] == [(False, True), (True, False), (True, False), (False, True)]


@pytest.fixture
def relays(node: Node) -> Iterator[Relays]:
    """A gate changes what all middlewares of its process do, and this process runs other tests too."""
    with contextlib.closing(Relays([node.redis])) as made, mock.patch.object(Reserving, "is_on", False), mock.patch.object(GatedRequest, "is_on", False):
        yield made


@pytest.fixture
def client(relays: Relays) -> Iterator[Client]:
    with Client(relays.addresses[0]) as made:
        yield made


def engine_of(client: Any, database: int, create: Any = sqlalchemy.create_engine, **options: Any) -> Any:
    engine = create(f"postgresql+psycopg://shop@127.0.0.1:{database}/postgres", **{"pool_size": 1, "max_overflow": 0, "pool_timeout": BRIEF_S, **options})
    RateLimit(None, client, "pace", pools=[engine])
    return engine


def assert_places(engine: Any, count: int) -> None:
    """One more checkout must time out at the gate, and not in the pool."""
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.enter_context(engine.connect())
        with mock.patch.object(engine.pool, "_do_get", side_effect=AssertionError), pytest.raises(sqlalchemy.exc.TimeoutError, match="QueuePool"):
            engine.connect()


@pytest.mark.parametrize("way", ["close", "invalidate", "detach", "drop", "dispose", "session", "guard again"])
def test_a_place_comes_back(client: Client, database: int, way: str) -> None:
    engine = engine_of(client, database, max_overflow=1)
    connection = engine.connect()
    if way == "drop":
        del connection
        gc.collect()
    elif way == "dispose":
        engine.dispose()
        connection.close()
    elif way == "session":
        connection.close()
        with sqlalchemy.orm.Session(engine.execution_options(isolation_level="AUTOCOMMIT")) as session:
            session.execute(sqlalchemy.text("select 1"))
            assert_places(engine, 1)
    elif way == "guard again":
        gate = engine.pool._brigade_gate
        RateLimit(None, client, "pace", pools=[engine, engine.pool])
        assert engine.pool._brigade_gate is gate
        connection.close()
    else:
        getattr(connection, way)()
    assert_places(engine, 2)
    engine.dispose()


@pytest.mark.parametrize("holds", ["connection", "bare gate"])
def test_a_place_does_not_keep_its_request_alive(client: Client, database: int, holds: str) -> None:
    """Nor does what a job or a connection inherits from the request's context."""
    engine, app, kept = engine_of(client, database), flask.Flask("site"), []
    brigade.flask.RateLimit(app, client, limits=[Limit("pace", lambda _: "acme", used=lambda _: 1)])

    def hold() -> Iterator[None]:
        with engine.pool._brigade_gate:
            yield

    @app.get("/")
    def forget() -> str:
        kept.append(CURRENT.get())
        flask.request.kept = engine.connect() if holds == "connection" else [held := hold(), next(held)]
        return ""

    assert app.test_client().get("/", buffered=True).status_code == 200
    until(lambda: gc.collect() is None or engine.pool._brigade_gate._queue._free, "the collector returns the place")
    engine.dispose()


def test_only_a_blueprints_own_logins_are_refused(client: Client, database: int) -> None:
    engine, app, limited = engine_of(client, database), flask.Flask("site"), flask.Blueprint("limited", "site")
    app.before_request(lambda: engine.connect().close())
    app.register_error_handler(sqlalchemy.exc.TimeoutError, lambda _: ("", 504))
    brigade.flask.RateLimit(limited, client, "pace", lambda _: "acme")
    limited.add_url_rule("/limited", "limited", lambda: "")
    app.add_url_rule("/free", "free", lambda: "")
    app.register_blueprint(limited)
    with engine.connect():
        assert [app.test_client().get(path).status_code for path in ("/limited", "/free")] == [503, 504]
    engine.dispose()


def test_an_application_beside_flasks_is_never_refused(client: Client, database: int) -> None:
    engine, app = engine_of(client, database), flask.Flask("site")
    app.wsgi_app = DispatcherMiddleware(app.wsgi_app, {"/other": lambda *_: engine.connect()})
    brigade.flask.RateLimit(app, client, "pace", lambda _: "acme")
    with engine.connect(), pytest.raises(sqlalchemy.exc.TimeoutError):
        app.test_client().get("/other")
    engine.dispose()


def test_a_failed_connection_gives_its_place_back(client: Client, database: int) -> None:
    engine = engine_of(client, database, connect_args={"dbname": "missing"})
    for _ in range(2):
        with pytest.raises(sqlalchemy.exc.OperationalError):
            engine.connect()


def test_a_connection_may_be_collected_while_the_gate_changes(client: Client, database: int) -> None:
    engine = engine_of(client, database)
    connection, queue = engine.connect(), engine.pool._brigade_gate._queue
    with LOCK:
        del connection
        gc.collect()
        assert not queue._free
    assert_places(engine, 1)
    engine.dispose()


@pytest.mark.parametrize("has_place", [False, True])
def test_a_cancelled_checkout_gives_its_place_back(relays: Relays, database: int, has_place: bool) -> None:
    async def play() -> None:
        async with AsyncClient(relays.addresses[0]) as client:
            engine = engine_of(client, database, sqlalchemy.ext.asyncio.create_async_engine, pool_timeout=PATIENCE)
            gate = engine.pool._brigade_gate
            async with gate:
                waiter = asyncio.ensure_future(engine.connect().start())
                await asyncio.sleep(0)
                assert len(gate._queue._waiters) == 1
                if not has_place:
                    waiter.cancel()
                    await asyncio.wait([waiter])
            waiter.cancel()
            await asyncio.wait([waiter])
            assert waiter.cancelled()
            async with engine.connect() as connection:
                assert await connection.scalar(sqlalchemy.text("select 1")) == 1
            await engine.dispose()

    asyncio.run(play())


def test_a_block_may_end_in_another_thread(client: Client) -> None:
    gate = client.gate("pace", 1)
    (thread := threading.Thread(target=gate.__enter__)).start()
    thread.join()
    gate.__exit__()
    gate.__exit__()
    assert gate._queue._free == 1


def test_a_forked_child_starts_with_an_empty_gate(client: Client) -> None:
    gate = client.gate("pace", 1)
    with gate, LOCK:
        if not (child := os.fork()):
            signal.alarm(round(PATIENCE))
            (thread := threading.Thread(target=gate.__enter__)).start()
            thread.join()
            os._exit(0)
    assert os.waitpid(child, 0)[1] == 0


def reports(relays: Relays) -> list[list[str]]:
    return [command.decode().split("\r\n")[4::2] for command in relays.commands.copy() if b"BRIGADE.GATE" in command]


def test_an_idle_gate_is_silent_and_names_its_pools(client: Client, relays: Relays, database: int) -> None:
    engines = [sqlalchemy.create_engine(f"postgresql+psycopg://shop@127.0.0.1:{database}/postgres") for _ in range(2)]
    RateLimit(None, client, "pace", pools=engines)
    for engine in engines:
        engine.connect().close()
        engine.dispose()
    until(lambda: len(reports(relays)) == 2, "both gates report")
    time.sleep(0.5)
    assert sorted((*words[:3], *words[4:]) for words in reports(relays)) == [("pool", "1", "0", "pace"), ("pool2", "1", "0", "pace")]


def test_a_report_names_the_customers_that_were_refused_most(client: Client, relays: Relays) -> None:
    told = client.gate("pace", 1)._reports
    with LOCK:  # keeps all in one report
        for customer in [b"x" * 2000] * 3 + [b"acme"] * 2 + [b""] * 4 + [b"%d" % number for number in range(5000)]:
            told.note(refused=1, customer=customer)
        assert len(told._refused) <= _gate_reports.CUSTOMERS_KEPT
    until(lambda: reports(relays), "the gate reports")
    words = reports(relays)[0]
    assert (words[4:10], len(words[6:])) == (["pace", "@REFUSED", "x" * 1024, "3", "acme", "2"], 2 * 64)


def test_a_gate_of_an_unknown_limit_reports_once_a_second(client: Client, relays: Relays) -> None:
    gate, begun = client.gate("nosuch", 1), time.monotonic()

    def enter_and_count() -> int:
        with gate:
            return len(reports(relays))

    until(lambda: enter_and_count() >= 3, "it goes on reporting")
    assert time.monotonic() - begun > 2


@pytest.mark.parametrize(("alias", "backend"), [("default", "postgresql"), ("default", "sqlite3"), ("missing", "postgresql")])
def test_django_does_not_start_with_a_database_that_has_no_pool(alias: str, backend: str) -> None:
    program = f"""import brigade, django.conf, django.core.wsgi
django.conf.settings.configure(MIDDLEWARE=["brigade.django.RateLimit"], DATABASES={{"default": {{"ENGINE": "django.db.backends.{backend}"}}}},
                               BRIGADE={{"client": brigade.Client("127.0.0.1:1"), "limit": "api", "pools": ["{alias}"]}})
django.core.wsgi.get_wsgi_application()"""
    ended = subprocess.run([sys.executable, "-c", program], env=ENVIRONMENT, capture_output=True, text=True, check=False)
    assert ended.stderr.splitlines()[-1].startswith("TypeError: brigade: expected `pools`")


def test_bad_arguments_are_named(client: Client) -> None:
    for size, name in ((0, "gate"), (1.5, "gate"), (True, "gate"), ("3", "gate"), (1, ""), (1, "é" * 33), (1, None)):
        with pytest.raises(ValueError, match="a gate's"):
            client.gate("pace", size, name=name)
    unbounded = [{"max_overflow": -1}, {"pool_size": 0}, {"poolclass": sqlalchemy.NullPool}]
    for pool in (object(), "engine", *(sqlalchemy.create_engine("postgresql+psycopg://", **options) for options in unbounded)):
        with pytest.raises(TypeError, match=r"use client\.gate\(\)"):
            RateLimit(None, client, "pace", pools=[pool])
    with pytest.raises(TypeError, match="function of the request"):
        RateLimit(None, client, "pace", customer="acme")
    with pytest.raises(TypeError, match="belong to the middleware"):
        RouteLimit(client, "pace", customer=str)
    assert not GatedRequest.is_on and not Reserving.is_on
