"""Every middleware bills a visit what it used: the `visits` of client_cases.yaml, at the shops of billing_shops/."""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import subprocess
import sys
import time

import java_programs
import pytest
from client_cases import CASES
from faulty_relay import Relays
from frameworks import INSTALLED, REASON
from held_service import answers, begin_visit, would_admit
from nodes import HOST, LIBRARIES, PATIENCE, free_ports, until

ROOT = pathlib.Path(__file__).resolve().parents[2]
HERE = ROOT / "tests/e2e/billing_shops"
LIMITS = """limits:
  - {name: shop-used, per: key, window: year, burst: 1000, mode: strict, overdraft: charge}
  - {name: shop-fixed, per: key, window: year, burst: 1000, mode: strict}
  - {name: shop-busy, per: key, in_flight: 1, hold: 10m}
"""
TIMEOUT_MS = 500  # a visit that it leaves undecided must be billed the same
ENVIRONMENT = {**os.environ, "PYTHONPATH": f"{ROOT}/clients/python:{LIBRARIES}/python", "PYTHONDONTWRITEBYTECODE": "1",
               "NODE_PATH": str(LIBRARIES / "node_modules"), "GOPROXY": "off", "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"}
SHOPS = {"fastapi": "python", "flask": "python", "django": "python", "django-asgi": "python", "express": "node", "fastify": "node",
         "go": "go", "tomcat": "java"}
KEYS = (f"visitor{i}" for i in itertools.count())


def command_of(name, folder):
    if name == "go":
        subprocess.run(["go", "build", "-o", folder / "shop", "."], cwd=HERE, env=ENVIRONMENT, check=True)
        return [folder / "shop"]
    if name == "tomcat":  # its jars come with Spring Boot
        java_programs.build()
        jars = [max(LIBRARIES.glob(f"maven/{path}/*/*.jar"))
                for path in ("org/apache/tomcat/embed/tomcat-embed-core", "jakarta/annotation/jakarta.annotation-api")]
        return ["java", *java_programs.QUICK, "-cp", ":".join(map(str, [java_programs.CLASS_PATH, *jars])), HERE / "Shop.java"]
    return [sys.executable, HERE / "shop.py", name] if SHOPS[name] == "python" else ["node", HERE / "shop.js", name]


@pytest.fixture(scope="module")
def node(shared_nodes):
    shared_nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
    for one, limit in itertools.product(shared_nodes, ("shop-used", "shop-fixed", "shop-busy")):
        until(lambda one=one, limit=limit: would_admit(one, limit, "first"), f"{limit} is served")
    return shared_nodes[0]


@pytest.fixture(scope="module", params=SHOPS)
def shop(request, node, shared_nodes, tmp_path_factory):
    """Its port, and the relays through which it asks."""
    if not INSTALLED[SHOPS[request.param]]:
        pytest.skip(REASON)
    (port,), folder = free_ports(1), tmp_path_factory.mktemp(request.param)
    command = [*command_of(request.param, folder), str(port)]
    with contextlib.closing(Relays([one.redis for one in shared_nodes])) as relays, \
            subprocess.Popen([*command, ",".join(relays.addresses), str(TIMEOUT_MS)], cwd=folder, env=ENVIRONMENT) as process:
        try:
            until(lambda: answers(port, "/health"), f"{request.param} is up")
            yield port, relays
        finally:
            process.kill()


def visit(port, key, path, leaves=False):
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request("GET", path, headers={"X-Api-Key": key})
        with contextlib.suppress(http.client.HTTPException, ConnectionError), connection.getresponse() as reply:  # a stream may fail
            reply.read(1 if leaves else None)
            return reply.status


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

    key = until(struck, "the visit meets its fault")
    until(lambda: [billed(node, limit, key) for limit in ("shop-fixed", "shop-used")] == [1, case["billed"]], "the bill is right")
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
