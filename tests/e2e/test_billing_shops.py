"""Every middleware bills a visit what it used: the visits, skips and preflights of client_cases.yaml, at the shops of
billing_shops/."""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import urllib.parse

import pytest
from lib import java_programs
from lib.client_cases import CASES
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import answers, begin_visit, would_admit
from lib.nodes import HOST, LIBRARIES, PATIENCE, free_ports, until

ROOT = pathlib.Path(__file__).resolve().parents[2]
HERE = ROOT / "tests/e2e/billing_shops"
LIMITS = """limits:
  - {name: shop-used, per: key, window: year, burst: 1000000, mode: strict, overdraft: charge}
  - {name: shop-fixed, per: key, window: year, burst: 1000000, mode: strict}
  - {name: shop-busy, per: key, in_flight: 1, hold: 10m}
"""
TIMEOUT_MS = 500  # a visit that it leaves undecided must be billed the same
ENVIRONMENT = {**os.environ, "PYTHONPATH": f"{ROOT}/clients/python:{LIBRARIES}/python", "PYTHONDONTWRITEBYTECODE": "1",
               "NODE_PATH": str(LIBRARIES / "node_modules"), "GOPROXY": "off", "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"}
SHOPS = {"fastapi": "python", "flask": "python", "django": "python", "django-asgi": "python", "express": "node", "fastify": "node",
         "go": "go", "tomcat": "java"}
PREFLIGHT = {"Origin": "https://app.example", "Access-Control-Request-Method": "GET"}
TRIALS_MAX = 8  # preflights in a minute that may reach a handler and stay unbilled
KEYS = (f"visitor{i}" for i in itertools.count())


def command_of(name, folder):
    if name == "go":
        subprocess.run(["go", "build", "-o", folder / "shop", "."], cwd=HERE, env=ENVIRONMENT, check=True)
        return [folder / "shop"]
    if name in ("tomcat", "jetty"):  # their jars come with Spring Boot
        java_programs.build()
        jars = [max(LIBRARIES.glob(f"maven/{path}/*/*.jar"))
                for path in ("org/apache/tomcat/embed/tomcat-embed-core", "jakarta/annotation/jakarta.annotation-api", "org/slf4j/slf4j-api",
                             "org/eclipse/jetty/ee11/jetty-ee11-servlet",
                             *(f"org/eclipse/jetty/jetty-{part}" for part in ("server", "http", "io", "util", "security", "session")))]
        return ["java", *java_programs.QUICK, "-cp", ":".join(map(str, [java_programs.CLASS_PATH, *jars])), HERE / "Shop.java", name]
    return [sys.executable, HERE / "shop.py", name] if SHOPS[name] == "python" else ["node", HERE / "shop.js", name]


@pytest.fixture(scope="module")
def node(shared_nodes):
    shared_nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
    for one, limit in itertools.product(shared_nodes, ("shop-used", "shop-fixed", "shop-busy")):
        until(lambda one=one, limit=limit: would_admit(one, limit, "first"), f"{limit} is served")
    return shared_nodes[0]


@pytest.fixture(scope="module", params=SHOPS)
def folder(request, tmp_path_factory):
    """It has the shop's name, and its log."""
    if not INSTALLED[{**SHOPS, "jetty": "java"}[request.param]]:
        pytest.skip(REASON)
    folder = tmp_path_factory.mktemp("shop") / request.param
    folder.mkdir()
    return folder


@contextlib.contextmanager
def open_shop(folder, nodes, timeout_ms, only="", **environment):
    """Its port, and the relays through which it asks. `only` names a limit without keys that replaces the others."""
    (port,) = free_ports(1)
    command = [*command_of(folder.name, folder), str(port)]
    with contextlib.closing(Relays([one.redis for one in nodes])) as relays, (folder / "log").open("w") as log, \
            subprocess.Popen([*command, ",".join(relays.addresses), str(timeout_ms)], cwd=folder, env={**ENVIRONMENT, "ONLY": only, **environment},
                             stderr=log) as process:
        try:
            until(lambda: answers(port, "/health"), f"{folder.name} is up")
            yield port, relays
        finally:
            process.kill()
            print((folder / "log").read_text()[-2000:])


@pytest.fixture(scope="module")
def shop(folder, node, shared_nodes):
    with open_shop(folder, shared_nodes, TIMEOUT_MS) as opened:
        yield opened


def visit(port, key, path, leaves=False):
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request("GET", path, headers={"X-Api-Key": key})
        with contextlib.suppress(http.client.HTTPException, ConnectionError), connection.getresponse() as reply:  # a stream may fail
            reply.read(1 if leaves else None)
            return reply.status


def exchange(shop, method, path, headers, body=None):
    """Returns the limits that the middleware has asked, and the response with its body."""
    port, relays = shop
    relays.commands = []
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request(method, path, body, headers)
        reply = connection.getresponse()
        text = reply.read().decode()
    asked = next((command for command in relays.commands if b"ACQUIRE" in command), b"")
    return re.findall(r"shop-\w+", asked.decode()), reply, text


def billed(node, limit, key):
    code, text, *_ = node.run("usage", limit, "--json")
    return None if code else sum(one["used"] for one in json.loads(text)["keys"] if one["key"] == key)


@pytest.mark.parametrize("case", CASES["visits"], ids=lambda case: f"{case['path']}-{case.get('fault')}")
def test_a_visit_is_billed_what_it_used(shop, node, case):
    port, relays = shop

    def struck():
        """Repeats if a busy machine kept the request from its fault."""
        key, fault = next(KEYS), "fault" in case and relays.arm(case["fault"])
        visit(port, key, case["path"], case.get("leaves"))
        return (not fault or fault.release()) and key

    key, bills = until(struck, "the visit meets its fault"), [case.get("fixed", 1), case["billed"]]
    until(lambda: [billed(node, limit, key) for limit in ("shop-fixed", "shop-used")] == bills, "the bill is right")
    until(lambda: would_admit(node, "shop-busy", key), "the slot is free")


def test_a_response_waits_for_its_settlements_for_one_timeout_at_most(shop, node):
    port, relays = shop

    def in_time():
        """Repeats while the machine is busy."""
        key, begun = next(KEYS), time.monotonic()
        relays.settles.clear()
        visit(port, key, "/answer?status=200&used=30")
        relays.settles.set()
        return time.monotonic() - begun < 2 * TIMEOUT_MS / 1000 and key

    key = until(in_time, "the response comes")
    until(lambda: billed(node, "shop-used", key) == 30 and would_admit(node, "shop-busy", key), "it is settled")


def test_a_visit_that_overtakes_the_settlement_of_the_last_is_not_refused(shop, node):
    """The settlement is held until the node has refused the second visit."""
    port, relays = shop

    def served():
        """Repeats while the machine is busy."""
        key, relays.decisions, relays.commands = next(KEYS), [], []
        relays.settles.clear()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            first = pool.submit(visit, port, key, "/answer?status=200")
            until(lambda: first.done() or any(b"SETTLE" in command for command in relays.commands), "the first visit has ended")
            second = pool.submit(visit, port, key, "/answer?status=200")
            until(lambda: second.done() or len(relays.decisions) > 1, "the second visit is decided")
            relays.settles.set()
            return second.result() == 200 and any(b"no_slot" in decision for decision in relays.decisions)

    until(served, "the second visit is served")


def test_a_fixed_cost_is_reported_while_its_request_runs(shop, node):
    (port, relays), key = shop, next(KEYS)
    relays.arm("dropped")
    with contextlib.closing(begin_visit(port, "/stream", {"X-Api-Key": key})):
        until(lambda: billed(node, "shop-fixed", key) == 1, "the fixed cost is billed")
    until(lambda: billed(node, "shop-used", key) == 30, "the stream is billed")


@pytest.mark.parametrize("path", CASES["skips"])
def test_skip_matches_as_the_router_does(shop, folder, path):
    def is_right():
        """Repeats if a busy machine kept the middleware from asking."""
        asked, reply, text = exchange(shop, "GET", path, {"X-Api-Key": next(KEYS)})
        is_free = text == "free" or reply.status == 400  # Tomcat rejects an encoded slash
        return is_free and not asked if wanted == "all" or folder.name in wanted else is_free or asked

    wanted = CASES["skips"][path]
    until(is_right, "only the free handlers are skipped")


@pytest.mark.parametrize("case", CASES["skips of one limit"], ids=lambda case: "-".join(case["asked"]))
def test_a_limit_has_a_skip_of_its_own(shop, node, case):
    def is_asked():
        """Repeats if a busy machine kept the middleware from asking."""
        key = next(KEYS)
        asked, reply, _ = exchange(shop, case["method"], case["path"], {"X-Api-Key": key, **({"X-Guest": "1"} if "guest" in case else {})})
        assert reply.status == case["status"] and asked in ([], [f"shop-{name}" for name in case["asked"]])
        return len(asked) == len(case["asked"]) and key

    key, bills = until(is_asked, "the limits are asked"), [int("fixed" in case["asked"]), case["billed"]]
    until(lambda: [billed(node, limit, key) for limit in ("shop-fixed", "shop-used")] == bills, "the bill is right")
    until(lambda: would_admit(node, "shop-busy", key), "the slot is free")


@pytest.mark.parametrize("case", CASES["no preflights"], ids=lambda case: "-".join(case["headers"]))
def test_a_request_that_has_more_than_a_preflight_is_counted_and_served(shop, node, case):
    key = next(KEYS)
    headers = {name: value.replace("KEY", key) for name, value in {**PREFLIGHT, **case["headers"]}.items() if value}
    payer = headers.get("X-Api-Key", "-")
    before = bill_of(node, payer)
    assert exchange(shop, "OPTIONS", "/chosen/any?status=200&header=Allow&body=paid", headers, case.get("body"))[2] == "paid"
    until(lambda: bill_of(node, payer) == before + 1 and would_admit(node, "shop-busy", key), "it is billed, and the slot is free")


def bill_of(node, key):
    return until(lambda: (told := [billed(node, "shop-fixed", key)]) != [None] and told, "the bill is listed")[0]


def chosen_paths(folder, case):
    """Express cannot tell a handler in `app.use` from a CORS layer."""
    return [f"/{start}/{next(KEYS)}?{urllib.parse.urlencode(case)}" for start in ["chosen", "mounted"][:1 + (folder.name == "express")]]


@contextlib.contextmanager
def keyless_refused(nodes):
    """As if the shared quota were used up."""
    node = nodes[0]
    node.cli("block", "--reason", "used up", "--", "-")
    try:
        for one, limit in itertools.product(nodes, ("shop-used", "shop-fixed")):
            until(lambda one=one, limit=limit: not would_admit(one, limit, "-"), "the block holds")
        yield
    finally:
        node.cli("unblock", "--", "-")
        until(lambda: would_admit(node, "shop-fixed", "-"), "the block has ended")


@pytest.mark.parametrize("case", CASES["imitated preflights"], ids=lambda case: f"{case['status']}-{case['header']}")
def test_a_preflight_that_a_handler_serves_is_billed(shop, folder, node, case):
    for path in chosen_paths(folder, case) * 2:
        before, key = bill_of(node, "-"), next(KEYS)
        assert exchange(shop, "OPTIONS", path, {**PREFLIGHT, "X-Visitor": key})[1].status == case["status"]
        until(lambda: bill_of(node, "-") == before + 1 and would_admit(node, "shop-busy", key), f"{path} is billed")  # noqa: B023


def is_approved(reply):
    return reply.status < 300 and reply.headers["Access-Control-Allow-Origin"] == PREFLIGHT["Origin"]


def test_a_cors_layer_behind_the_limiter_answers_for_free(shop, folder, node):
    counts = itertools.count()

    def approves(_):
        """Each is new to the middleware."""
        headers = {**PREFLIGHT, "Access-Control-Request-Headers": "accept," * next(counts) + "accept", "X-Visitor": next(KEYS)}
        return is_approved(exchange(shop, "OPTIONS", "/cors/paid", headers)[1])

    def is_free():
        """Repeats if a busy machine has kept some waiting for too long."""
        before = bill_of(node, "-")
        with concurrent.futures.ThreadPoolExecutor(3 * TRIALS_MAX) as pool:
            assert all(pool.map(approves, range(3 * TRIALS_MAX)))
        if folder.name in ("express", "flask"):  # their routers answer for a handler of GET
            assert "GET" in exchange(shop, "OPTIONS", "/answer", PREFLIGHT)[1].headers["Allow"]
        exchange(shop, "GET", "/answer?status=200", {"X-Visitor": next(KEYS)})
        until(lambda: bill_of(node, "-") > before, "the visit is billed")
        return bill_of(node, "-") == before + 1

    until(is_free, "only the visit is billed")


@pytest.fixture
def refused_shop(folder, node, shared_nodes, tmp_path):
    """A shop that is refused for the key `-`, and its log. It is a new one, because its trials stay used up for a minute."""
    own = tmp_path / folder.name
    own.mkdir()
    with open_shop(own, shared_nodes, int(PATIENCE * 1000)) as shop, keyless_refused(shared_nodes):
        yield shop, own / "log"


def trials_since(begun):
    return TRIALS_MAX * (1 + (time.monotonic() - begun) // 60)


def test_imitated_preflights_run_few_handlers_beyond_the_quota_and_lock_no_browser_out(refused_shop, folder):
    (shop, log), begun = refused_shop, time.monotonic()
    paths = [path for case in CASES["imitated preflights"] * 20 for path in chosen_paths(folder, case)]
    assert is_approved(exchange(shop, "OPTIONS", "/cors/paid", PREFLIGHT)[1])
    assert "paid" not in exchange(shop, "OPTIONS", "/cors/paid", {**PREFLIGHT, "Origin": "https://other.example"})[2]
    with concurrent.futures.ThreadPoolExecutor(3 * TRIALS_MAX) as pool:
        assert "paid" not in list(pool.map(lambda path: exchange(shop, "OPTIONS", path, PREFLIGHT)[2], paths))
    asked, reply, _ = exchange(shop, "OPTIONS", "/cors/paid", PREFLIGHT)
    assert is_approved(reply) and not asked
    runs = re.findall(r"ran (/\w+)", log.read_text())
    assert len(runs) <= trials_since(begun)
    if SHOPS[folder.name] == "python" or folder.name == "express":  # they see the handler coming
        assert "/chosen" not in runs


@pytest.mark.parametrize("folder", ["fastify", "go", "tomcat"], indirect=True)
def test_approvals_between_imitated_preflights_buy_no_more_trials(refused_shop):
    (shop, _), begun = refused_shop, time.monotonic()
    queries = ["status=204&header=Access-Control-Allow-Methods", "status=201&header=X-Other&body=paid"] * 50
    statuses = [exchange(shop, "OPTIONS", f"/chosen/any?{query}", PREFLIGHT)[1].status for query in queries]
    assert 1 <= statuses.count(201) <= trials_since(begun)


def test_a_withheld_stream_ends(shop, folder, node):
    """Python's middlewares withhold nothing."""
    for path in {"python": (), "java": ("/stream",)}.get(SHOPS[folder.name], ("/stream", "/piped")):
        before, key = bill_of(node, "-"), next(KEYS)
        assert exchange(shop, "OPTIONS", path, {**PREFLIGHT, "X-Visitor": key})[2] == ""
        until(lambda: would_admit(node, "shop-busy", key) and bill_of(node, "-") == before + 1, f"{path} has ended")  # noqa: B023


def test_requests_without_a_key_cause_one_warning_for_each_limit(shop, folder):
    for _ in range(3):
        until(lambda: "RateLimit" in exchange(shop, "GET", "/nosuch", {})[1].headers, "a visit is decided")
    warned = re.findall(r"limit (\S+): requests without a key", (folder / "log").read_text())
    assert sorted(warned) == ["shop-busy", "shop-fixed", "shop-used"]


@pytest.mark.parametrize("folder", ["tomcat"], indirect=True)
def test_an_asynchronous_request_ends_although_tomcat_tells_no_listener(shop, node):
    key = next(KEYS)
    visit(shop[0], key, "/async/stream", leaves=True)
    until(lambda: billed(node, "shop-used", key) == 30 and would_admit(node, "shop-busy", key), "it is settled")
