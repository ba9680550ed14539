"""All middlewares tell a ceiling for how long a request has waited at their server, and its route.
A busy machine lengthens every wait, so an upper bound is always the time that the visitor has measured."""

import concurrent.futures
import contextlib
import http.client
import itertools
import pathlib
import re
import socket
import subprocess
import time
from collections.abc import Iterator

import pytest
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import begin_visit, end_visit
from lib.nodes import HOST, PATIENCE, Node, until
from test_billing_shops import ROOT, SHOPS, exchange, open_shop
from test_busy_servers import PATIENT_MS, Shop, healthy
from test_node_urls import folder, node

__all__ = ["folder", "healthy", "node"]  # fixtures

GUNICORNS = ["flask/sync", "flask/gthread", "django/sync"]
EXACT = [*GUNICORNS, "fastapi"]  # they have the socket
LOOPS = ["fastapi/socketless", "django-asgi", "express", "fastify"]
STAMPED = ["go", "go/entrance", "tomcat", "jetty"]  # they have only the header
GUESSING = ["express", "tomcat", "jetty"]
PATTERNS = {"fastapi": "{name}", "fastify": ":name", "go": "", **dict.fromkeys(GUESSING, "*")}
HELD_MS = 300
ROUNDING_MS = 30  # the kernel's clock and a loop's timer have steps
UPLOAD = 900_000  # bytes
SENDING_S, IDLE_S = 0.5, 2.0
NAMES = (f"name{i}" for i in itertools.count())


class Server:
    def __init__(self, kind: str, folder: pathlib.Path, shop: Shop) -> None:
        self.kind, self.folder, self.shop = kind, folder, shop

    def told(self, path: str = "/users/7", **headers: str) -> dict[str, str]:
        assert exchange(self.shop, "GET", path, {name.replace("_", "-"): value for name, value in headers.items()})[1].status != 500
        assert not any(one.answer.startswith(b"-") for one in self.shop[1].exchanges)
        return arrivals(self.shop[1])[-1]

    def visitor(self, **headers: str) -> bytes:
        self.told(**headers)
        acquire = next(one for one in reversed(self.shop[1].commands.copy()) if b"ACQUIRE" in one)
        return acquire.partition(b"@")[2].partition(b"\r\n")[0]

    @contextlib.contextmanager
    def blocked(self) -> Iterator[None]:
        name = next(NAMES)
        with contextlib.closing(begin_visit(self.shop[0], f"/blocking?until={name}", {})) as visit:
            until(lambda: f"blocked until {name}\n" in (self.folder / "log").read_text(), "the handler runs")
            yield
            (self.folder / name).touch()
            visit.getresponse().read()


def arrivals(relays: Relays) -> list[dict[str, str]]:
    """The options of each acquire, from ROUTE on, without TERMS, the process and the visitor."""
    commands = [command.decode().split("\r\n")[2::2] for command in relays.commands.copy() if b"ACQUIRE" in command]
    tails = [[word for word in words[words.index("ROUTE"):] if word != "TERMS"] if "ROUTE" in words else [] for words in commands]
    return [{name: re.split("[#@]", value)[0] for name, value in zip(words[::2], words[1::2], strict=True)} for words in tails]


@pytest.fixture(scope="module", params=[*EXACT, *LOOPS, *STAMPED])
def server(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, healthy: list[Node]) -> Iterator[Server]:
    kind, parent = request.param, tmp_path_factory.mktemp("shop")
    name, _, server = kind.partition("/")
    if not INSTALLED[SHOPS.get(name, "java")]:
        pytest.skip(REASON)
    (parent / name).mkdir()
    with open_shop(parent / name, healthy[:1], PATIENT_MS, "shop-one", SERVER=server) as shop:
        made = Server(kind, parent / name, shop)
        assert not made.told(), "it does not know yet that the limit has a ceiling"
        assert made.told()
        yield made


def test_the_route_is_the_routers_pattern(server: Server) -> None:
    assert server.told("/users/7?page=2")["ROUTE"] == f"GET /users/{PATTERNS.get(server.folder.name, '<name>')}"
    assert server.told("/cors/paid")["ROUTE"] == "GET /cors/paid"
    assert server.told(f"/no/{'x' * 25}/such/page")["ROUTE"] == ("GET /no/*/such" if server.kind in GUESSING else "*")
    forks = SHOPS.get(server.folder.name) in ("python", "node")
    assert server.told(x_route="x" + "é" * 300)["ROUTE"] == "x" + "é" * (93 if forks else 99)
    assert any(re.search(rb"#[0-9]+@", command) for command in server.shop[1].commands.copy()) == forks


def test_the_visitor_is_the_last_forwarded_address_or_the_peer(server: Server) -> None:
    visitor = server.visitor
    assert b"127.0.0.1" in visitor()
    assert visitor(x_forwarded_for="192.0.2.1, 2001:db8::7") == b"2001:db8::7"
    assert visitor(x_forwarded_for="another@route") == b"route"
    assert visitor(x_forwarded_for="9" * 500, x_route="x" * 500) == b"9" * 55


@pytest.mark.parametrize("server", ["tomcat/valve"], indirect=True)
def test_a_visitor_cannot_choose_its_name_behind_tomcats_valve(server: Server) -> None:
    assert server.visitor(x_forwarded_for="192.0.2.99, 198.51.100.7") == b"198.51.100.7"


@pytest.mark.parametrize("server", ["go/inside"], indirect=True)
def test_go_takes_the_pattern_of_an_earlier_mux_unless_a_router_may_follow(server: Server) -> None:
    assert server.told("/users/7")["ROUTE"] == "GET /users/{name}"
    assert server.told(f"/v1/{'x' * 25}/such/page")["ROUTE"] == "GET /*/*/such"


@pytest.mark.parametrize("server", ["go"], indirect=True)
def test_go_tells_the_routes_of_a_mounted_router_apart(server: Server) -> None:
    assert [server.told(path)["ROUTE"] for path in ("/api/users/7", "/api/sized")] == ["GET /api/users/*", "GET /api/sized"]


@pytest.mark.parametrize("server", ["fastapi"], indirect=True)
def test_the_route_of_another_frameworks_router_is_guessed(server: Server) -> None:
    assert server.told("/foreign/7")["ROUTE"] == "GET /foreign/*"


@pytest.mark.parametrize("server", ["go/inside", "go/behind", "tomcat/alone", "tomcat/behind"], indirect=True)
def test_a_stamp_is_ignored_behind_middlewares_whose_time_is_unknown(server: Server) -> None:
    assert ("STAMPED" in server.told(x_request_start=f"{time.time():.3f}")) != server.kind.endswith("behind")


@pytest.mark.parametrize("server", ["go", "jetty"], indirect=True)
def test_a_serverless_function_ignores_a_stamp(server: Server, healthy: list[Node], tmp_path: pathlib.Path) -> None:
    (own := tmp_path / server.kind).mkdir()
    with open_shop(own, healthy[:1], PATIENT_MS, "shop-one", AWS_LAMBDA_FUNCTION_NAME="shop") as shop:
        told = [Server(server.kind, own, shop).told(x_request_start=f"{time.time():.3f}") for _ in range(2)]
    assert list(told[-1]) == ["ROUTE", "QUEUED"]


@pytest.mark.parametrize("server", ["express", "fastify"], indirect=True)
def test_node_reports_the_whole_time_of_a_request_whose_visitor_left(server: Server, healthy: list[Node], tmp_path: pathlib.Path) -> None:
    (own := tmp_path / server.kind).mkdir()
    with open_shop(own, healthy[:1], PATIENT_MS, "shop-one", GRACE_MS="1") as shop:
        Server(server.kind, own, shop).told()
        with contextlib.closing(begin_visit(shop[0], "/outlasting", {})):
            until(lambda: "outlasting its visitor" in (own / "log").read_text(), "the handler runs")
        report = until(lambda: next((one for one in shop[1].commands.copy() if b"ROUTES" in one), None), "it is reported")
    outcome, microseconds = report.split(b"ROUTES")[1].split(b"\r\n")[2:5:2]
    assert outcome == b"left" and int(microseconds) > 400_000


def test_a_stamp_is_passed_on_unless_the_wait_is_known(server: Server) -> None:
    for form, unit, age in (("t={:.3f}", 1, 5), ("{:.0f}", 1e3, -5), ("t={:.0f}", 1e6, 3600), ("{:.0f}", 1e9, 0)):
        begun = time.time()
        told = server.told(x_request_start=form.format((begun - age) * unit))
        if server.kind in EXACT:
            assert "STAMPED" not in told
        else:
            assert abs(int(told["STAMPED"]) - 1000 * age) <= 1000 * (time.time() - begun) + ROUNDING_MS
    now = str(int(time.time()))
    for stamp in ("", "t=", "0", "nan", "1e9", f"-{now}", "9" * 400, "²", f"{now}, {now}"):
        assert "STAMPED" not in server.told(x_request_start=stamp), stamp
    assert "STAMPED" not in server.told(x_request_start=now, X_Request_Start=now)


def test_an_idle_connection_and_an_earlier_middleware_are_no_queue(server: Server) -> None:
    """Only Python's shops and one of Go's have such a middleware. In Node, BUSY bounds the wait."""
    login_ms = HELD_MS * (SHOPS.get(server.folder.name) == "python" or server.kind == "go/entrance")
    with contextlib.closing(http.client.HTTPConnection(HOST, server.shop[0], timeout=PATIENCE)) as visit:
        begun = time.time()
        visit.connect()
        time.sleep(HELD_MS / 1000)
        visit.request("GET", "/users/7", headers={"X-Login-Seconds": str(login_ms / 1000), "X-Request-Start": f"{time.time():.3f}"})
        visit.getresponse().read()
    took_ms, told = 1000 * (time.time() - begun) - login_ms, arrivals(server.shop[1])[-1]
    assert int(told["QUEUED" if server.kind in EXACT else "STAMPED"]) <= took_ms - HELD_MS + ROUNDING_MS


@pytest.mark.parametrize("server", [kind for kind in (*EXACT, *LOOPS) if kind != "django-asgi"], indirect=True)
def test_requests_behind_a_blocked_server_tell_their_wait(server: Server) -> None:
    """Node accepts one of their connections in each turn. Under ASGI, Django's threads may start too late to see the lag."""
    port, relays = server.shop
    server.told()  # a loop that has had no request for long is not watched
    with server.blocked():
        relays.commands = []
        visits = [begin_visit(port, "/users/7", {"Connection": "close"}) for _ in range(5)]
        time.sleep((HELD_MS + ROUNDING_MS) / 1000)
    for visit in visits:
        visit.getresponse().read()
        visit.close()
    waits = [min(HELD_MS, int(told["QUEUED"]), int(told.get("BUSY", HELD_MS))) for told in arrivals(relays)]
    assert waits == [HELD_MS] * len(visits)
    until(lambda: all(int(server.told().get(name, 0)) < ROUNDING_MS for name in ("QUEUED", "BUSY")), "the queue is gone")


@pytest.mark.parametrize("server", EXACT, indirect=True)
def test_an_upload_tells_its_wait_but_not_its_idle_time(server: Server) -> None:
    """The end of a large body arrives only once the server reads."""
    port, relays = server.shop
    server.told()
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as visit, concurrent.futures.ThreadPoolExecutor() as sender:
        with server.blocked():
            relays.commands = []
            visit.request("POST", "/users/7", headers={"Content-Length": str(UPLOAD)})
            sender.submit(visit.sock.sendall, bytes(UPLOAD))  # it fails if the server hangs up after its answer
            time.sleep((HELD_MS + 2 * ROUNDING_MS) / 1000 + SENDING_S)
        assert int(until(lambda: arrivals(relays), "it is asked for")[0]["QUEUED"]) >= HELD_MS
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as visit:
        visit.connect()
        time.sleep(IDLE_S)
        begun = time.time()
        visit.request("POST", "/users/7", headers={"Content-Length": str(UPLOAD)})
        end_visit(visit)
    assert int(arrivals(relays)[-1]["QUEUED"]) < 1000 * (time.time() - begun + IDLE_S / 2)


def test_a_blocked_loop_has_time_to_open_a_connection(node: Node, folder: pathlib.Path) -> None:
    """A name and TLS take it more turns. With a fallback, its node has only half of the timeout."""
    program = """const [, address, ca] = process.argv;
        const client = new (require('./clients/node').Client)(address, {fallback: address, tls: {ca: fs.readFileSync(ca)}});
        setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500), 1);
        client.acquire('web').then(({decided}) => process.exit(decided ? 0 : 1));"""
    subprocess.run(["node", "-e", program, f"localhost:{node.redis[1]}", folder / "ca.pem"], cwd=ROOT, check=True, timeout=PATIENCE)


@pytest.mark.parametrize("server", GUNICORNS, indirect=True)
def test_a_refused_upload_is_not_reset(server: Server) -> None:
    for framing, end in ((b"Content-Length: 1048576\r\n\r\n", b""), (b"Transfer-Encoding: chunked\r\n\r\n100000\r\n", b"\r\n0\r\n\r\n")):
        server.shop[1].arm("busy")
        with socket.create_connection((HOST, server.shop[0]), PATIENCE) as visit:
            visit.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 16)
            visit.sendall(b"POST /users/7 HTTP/1.1\r\nHost: shop\r\nConnection: close\r\n" + framing + bytes(1 << 20) + end)
            assert visit.makefile("rb").read().startswith(b"HTTP/1.1 503")
    server.shop[1].arm("busy")
    with socket.create_connection((HOST, server.shop[0]), PATIENCE) as stalled:
        stalled.sendall(b"POST /users/7 HTTP/1.1\r\nHost: shop\r\nContent-Length: 1048576\r\n\r\n")
        assert stalled.makefile("rb").read().startswith(b"HTTP/1.1 503"), "an upload that stalls does not keep its worker"
