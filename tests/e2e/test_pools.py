"""A gate before a pool keeps the same promises in every framework (protocol 16.8), at the sites of pool_sites/.

A site has a pool of POOL_SIZE connections to a real PostgreSQL, with a timeout of POOL_TIMEOUT_MS. The pool has a gate unless GATE is 0.
As it starts, the site creates the table `notes (tag text)` if that is missing, with its framework's migrations if it has any. Its middleware
names `quota`, `bill`, `pace` and the limit LIMIT, in this order, with X-User as key and customer, and X-Class as LIMIT's priority.
A request with the header X-Login first reads the database in a login before the limiter, in the way that its framework's users do.
With `X-Login: brief`, that login gives its connection back before the limiter.
`/work?tag=T&do=STEP,...` runs these steps:

    q   prints "asks T", checks out the connection, prints "got T", and runs a query
    h   the same, but keeps the connection until the file T exists
    n   the same, and meanwhile checks out a second one
    w   waits for the file T, without a connection
    j   starts a job that outlives the request, waits for the file T, and then does as q
    b   as h, at a bare gate with one place
    s   runs a query of 50 ms, and prints nothing
    l   prints "loops T", and does as s until the file T exists
    p   does as l eight times at once, as part of the request
    k   starts eight jobs that do as l
    t   in one transaction, inserts T into `notes`, streams its rows through a cursor, and inserts T again. Then it checks that there are two.
    u   prints "shares T", and waits for one q that all requests with this tag share, whose error they all get
    r   doubles the pool's size, in the pool's own way

/catch does the same, and answers 500 to any error. /cope answers 200. /stream begins its response, runs the steps, and ends with "done".
/socket opens a WebSocket, runs the steps, and sends "done". A site prints "failed T" and the error if a step fails.
"""

import contextlib
import dataclasses
import http.client
import importlib
import itertools
import os
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Iterator

import pytest
from lib import postgres
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import answers, begin_visit, end_visit
from lib.nodes import Node, cluster, free_ports, until
from test_billing_shops import ENVIRONMENT
from test_middleware_contract import HANDSHAKE

SITES = {"flask": "python", "fastapi": "python", "fastapi-sync": "python", "django": "python", "express": "node", "express4": "node",
         "fastify": "node", "go": "go", "spring": "java"}
LIMITS = """limits:
  - {name: quota, per: key, mode: shared, window: year, burst: 100}
  - {name: bill, per: key, window: year, burst: 100, mode: strict}
  - {name: pace, per: key, rate: 1000/s, burst: 1000}
"""
POOL_TIMEOUT_S = 600
SHORT, LONG = "300ms", "10m"  # of `adapt.latency`
JOINS_S = 0.2  # from "asks" until the checkout waits
NAMES = (f"n{i}" for i in itertools.count())


@dataclasses.dataclass
class Site:
    port: int
    folder: pathlib.Path
    limit: str
    node: Node
    relays: Relays

    def lines(self) -> list[str]:
        return (self.folder / "log").read_text().splitlines()

    def begin(self, steps: str, tag: str, user: str = "", path: str = "/work", **headers: str) -> http.client.HTTPConnection:
        return begin_visit(self.port, f"{path}?do={steps}&tag={tag}", {"X-User": user or next(NAMES), **headers})

    def await_line(self, line: str, times: int = 1) -> None:
        until(lambda: self.lines().count(line) >= times, line)

    def join(self, user: str = "", **headers: str) -> tuple[str, http.client.HTTPConnection]:
        visit = self.begin("q", tag := next(NAMES), user, **headers)
        self.await_line(f"asks {tag}")
        time.sleep(JOINS_S)
        return tag, visit

    def free(self, tag: str) -> None:
        (self.folder / tag).touch()

    @contextlib.contextmanager
    def full(self, step: str = "h") -> Iterator[None]:
        visit = self.begin(step, tag := next(NAMES))
        self.await_line(f"got {tag}")
        try:
            yield
        finally:
            self.free(tag)
        assert end_visit(visit) == 200

    def count(self, event: str) -> float:
        found = re.findall(rf'\nbrigade_gate_checkouts_total{{limit="{self.limit}",gate="[^"]+",event="{event}"}} (\S+)', self.node.get("/metrics"))
        return sum(map(float, found))

    def declare(self, latency: str, more: str = "", gates: int = 2) -> None:
        """Returns when the gates have the new terms. They come with the answer to a report, and a gate sends one report at a time."""
        self.node.cli("limit", "apply", "-", stdin=f"limits: [{{name: {self.limit}, adapt: {{per: node, latency: {latency}}}, priorities: {{batch: 0.5, bulk: 0.8}}{more}}}]")
        self.free(tag := next(NAMES))
        for _ in range(3):
            before = self.count("entered")
            assert end_visit(self.begin("q,b", tag)) == 200
            until(lambda before=before: self.count("entered") >= before + gates, "the node hears of the gates")


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, "--shards", "1", limits=LIMITS) as (one,):
        until(lambda: peek(one, "pace", "first")[0], "the tokens are there")
        yield one


@pytest.fixture(scope="module")
def database() -> Iterator[int]:
    with postgres.database() as port:
        yield port


@pytest.fixture(scope="module", params=SITES)
def name(request: pytest.FixtureRequest) -> str:
    if not INSTALLED[SITES[request.param]] or not postgres.PROGRAMS:
        pytest.skip(REASON)
    return request.param


@contextlib.contextmanager
def serving(name: str, node: Node, database: int, folder: pathlib.Path, pool_timeout_s: float, **more: str) -> Iterator[Site]:
    (port,), limit = free_ports(1), f"api-{next(NAMES)}"
    command = importlib.import_module(f"pool_sites.start_{SITES[name]}").command(name, port, folder)
    with contextlib.closing(Relays([node.redis])) as relays, (folder / "log").open("w") as log:
        settings = {"NODES": relays.addresses[0], "LIMIT": limit, "DATABASE": str(database), "POOL_TIMEOUT_MS": str(round(1000 * pool_timeout_s)),
                    "POOL_SIZE": "1", "GATE": "1", **more}
        process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log, start_new_session=True, env={**ENVIRONMENT, **settings})
        try:
            until(lambda: process.poll() is not None or answers(port, "/missing"), f"{name} is up")
            yield Site(port, folder, limit, node, relays)
            assert process.poll() is None
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            print((folder / "log").read_text()[-2000:])


@pytest.fixture(scope="module")
def site(name: str, node: Node, database: int, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with serving(name, node, database, tmp_path_factory.mktemp(name), POOL_TIMEOUT_S) as one:
        yield one


def refusal_of(visit: http.client.HTTPConnection) -> tuple[int, str | None, bool]:
    with contextlib.closing(visit):
        reply = visit.getresponse()
        reply.read()
        return reply.status, reply.headers["Brigade-Reason"], int(reply.headers["Retry-After"] or 0) > 0


def says_done(visit: http.client.HTTPConnection) -> bool:
    """Reads the bytes of a stream or a WebSocket, whose status comes before its steps have run."""
    with contextlib.closing(visit):
        received = b""
        while b"done" not in received and (more := visit.sock.recv(4096)):
            received += more
        return b"done" in received


def left(node: Node, user: str) -> set[int]:
    return {peek(node, limit, user)[1] for limit in ("quota", "bill")}


def test_begun_work_keeps_its_turn_and_new_requests_go_by_class_then_by_customer(site: Site) -> None:
    site.declare(LONG)
    begun = site.begin("q,w,q", second := next(NAMES), **{"X-Class": "bulk"})
    site.await_line(f"got {second}")
    with site.full():
        site.free(second)
        site.await_line(f"asks {second}", times=2)
        time.sleep(JOINS_S)
        bulk, batch = (site.join(**{"X-Class": priority}) for priority in ("bulk", "batch"))
        heavy = [site.join("heavy") for _ in range(2)]
        light = site.join()
    expected = [(second, begun), light, *heavy, batch, bulk]
    assert [end_visit(visit) for _, visit in expected] == [200] * len(expected)
    assert [line for line in site.lines() if line.startswith("got ")][-len(expected):] == [f"got {tag}" for tag, _ in expected]


@pytest.mark.parametrize("path", ["/work", "/catch"])
@pytest.mark.parametrize("step", ["h", "b"])
def test_a_refusal_is_a_503_and_is_free(site: Site, node: Node, path: str, step: str) -> None:
    site.declare(SHORT)
    before, user = site.count("refused"), next(NAMES)
    with site.full(step):
        assert refusal_of(site.begin(step, next(NAMES), user, path)) == (503, "pool_busy", True)
        assert end_visit(site.begin("", next(NAMES))) == 200, "a request that needs no connection passes"
    until(lambda: left(node, user) == {100}, "the quotas are refunded")
    until(lambda: site.count("refused") == before + 1, "the node hears of the refusal")


def test_a_login_before_the_limiter_waits_at_the_gate(site: Site, node: Node) -> None:
    site.declare(SHORT)
    user = next(NAMES)
    with site.full():
        assert refusal_of(site.begin("q", next(NAMES), user, **{"X-Login": "yes"})) == (503, "pool_busy", True)
    until(lambda: left(node, user) == {100}, "the request is free")


def test_a_login_that_has_returned_its_connection_does_not_take_the_request_past_the_gate(site: Site) -> None:
    site.declare(SHORT)
    with site.full("b"):
        assert refusal_of(site.begin("b", next(NAMES), **{"X-Login": "brief"})) == (503, "pool_busy", True)


def test_all_requests_that_share_a_refused_query_get_503(site: Site, node: Node) -> None:
    site.declare("2s")
    tag, users = next(NAMES), [next(NAMES) for _ in range(3)]
    with site.full():
        visits = [site.begin("u", tag, user) for user in users]
        site.await_line(f"shares {tag}", times=len(users))
        assert [refusal_of(visit) for visit in visits] == [(503, "pool_busy", True)] * len(users)
    until(lambda: all(left(node, user) == {100} for user in users), "the quotas are refunded")


def test_the_node_hears_which_customers_were_refused(site: Site, node: Node) -> None:
    site.declare(SHORT)
    flooder, other = next(NAMES), next(NAMES)
    with site.full():
        visits = [site.begin("q", next(NAMES), user) for user in [flooder] * 3 + [other]]
        assert [refusal_of(visit)[0] for visit in visits] == [503] * 4
    until(lambda: {(flooder, 3), (other, 1)} <= {(one["key"], one["refused"]) for one in node.get(f"/v1/refused/{site.limit}")["keys"]},
          "`refused` lists both")


def test_a_handler_that_copes_with_a_refusal_keeps_its_answer_and_its_bill(site: Site, node: Node) -> None:
    site.declare(SHORT)
    tag, user = next(NAMES), next(NAMES)
    with site.full():
        assert refusal_of(site.begin("q", tag, user, "/cope")) == (200, None, False)
    assert any(line.startswith(f"failed {tag}") for line in site.lines())
    site.declare(SHORT)  # a refund would have come by now
    assert left(node, user) == {99}


def test_begun_work_streams_sockets_and_jobs_are_never_refused(site: Site) -> None:
    site.declare(SHORT)
    begun = site.begin("q,w,q", second := next(NAMES))
    site.await_line(f"got {second}")
    job = next(NAMES)
    assert end_visit(site.begin("j", job)) == 200
    with site.full():
        site.free(second)
        site.free(job)
        site.await_line(f"asks {second}", times=2)
        site.await_line(f"asks {job}")
        stream = site.begin("q", streamed := next(NAMES), path="/stream")
        site.await_line(f"asks {streamed}")
        socket = site.begin("q", opened := next(NAMES), path="/socket", **HANDSHAKE)
        site.await_line(f"asks {opened}")
        assert refusal_of(site.begin("q", next(NAMES)))[0] == 503
    assert end_visit(begun) == end_visit(stream) == 200
    assert says_done(socket)
    site.await_line(f"got {job}")
    site.await_line(f"got {streamed}")


def test_a_visitor_who_leaves_takes_no_place_along(site: Site) -> None:
    site.declare(LONG)
    with site.full():
        site.join()[1].close()
    assert end_visit(site.begin("q", next(NAMES))) == 200


def test_shadow_mode_keeps_the_order_and_only_counts_refusals(site: Site) -> None:
    site.declare(SHORT, ", shadow: true")
    before = site.count("refused")
    with site.full():
        expected = [site.join(**{"X-Class": "batch"}), site.join()]
        until(lambda: site.count("refused") == before + 2, "the node hears what would be refused, while it still waits")
    assert [end_visit(visit) for _, visit in expected] == [200, 200]
    assert [line for line in site.lines() if line.startswith("got ")][-2:] == [f"got {tag}" for tag, _ in expected]
    site.declare(SHORT)
    assert site.count("refused") == before + 2


def test_a_gate_works_while_its_node_is_down(name: str, node: Node, database: int, tmp_path: pathlib.Path) -> None:
    with serving(name, node, database, tmp_path, POOL_TIMEOUT_S) as alone:
        alone.relays.close()
        with alone.full():
            assert refusal_of(alone.begin("q", next(NAMES))) == (503, "pool_busy", True)
        assert end_visit(alone.begin("q", next(NAMES))) == 200


def test_the_timeout_of_the_pool_ends_nested_checkouts(name: str, node: Node, database: int, tmp_path: pathlib.Path) -> None:
    """Go's site gives the nested checkout a context with that deadline. Django's uses a second alias or thread."""
    with serving(name, node, database, tmp_path, pool_timeout_s=2) as brief:
        brief.declare(LONG)
        assert refusal_of(brief.begin("n", next(NAMES), path="/catch")) == (500, None, False)
        assert end_visit(brief.begin("q", next(NAMES))) == 200
