"""A web page on another origin calls a paid API through each proxy, with the files of the sections "A paid API"."""

import contextlib
import http.client
import json
import time

import pytest
from lib.browser import CHROMIUM, browser
from lib.decisions import envoy_address
from lib.held_service import HeldService, would_admit
from lib.nodes import HOST, PATIENCE, cluster, until
from lib.paid_recipes import ENVOY_QUOTA, PROXIES, PaidService, Site, envoy_flags, is_installed, paid_proxy

METHODS = ("GET", "PUT", "PATCH", "DELETE")
QUOTA = len(METHODS)
LIMITS = f"limits: [{{name: calls, per: key, window: year, burst: {QUOTA}, mode: strict}}]"

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with cluster(1, "--shards", "1", *envoy_flags(tmp_path_factory.mktemp("node"), QUOTA), limits=LIMITS) as (one,):
        until(lambda: would_admit(one, "calls", "first") and would_admit(one, ENVOY_QUOTA, "first"), "the quotas are served")
        yield one


@pytest.fixture(scope="module")
def page():
    origin = f"http://{HeldService().address}"
    with browser() as opened:
        opened.open(origin + "/status/200")
        until(lambda: opened.run("origin") == origin, "the page is open")
        yield opened


def send(port, method, headers):
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request(method, "/", headers=headers)
        reply = connection.getresponse()
        return reply.status, reply.read()


def check(page, port, node, limit, customer, wait_header):
    preflight = {"Origin": page.run("origin"), "Access-Control-Request-Method": "GET"}
    api_key = {"X-Api-Key": f"sk_{customer}"}
    for key in ({}, api_key):
        assert send(port, "OPTIONS", preflight | key) in ((200, b""), (204, b""))
    assert send(port, "OPTIONS", {"X-Customer": "victim"})[0] == 401
    assert page.fetch(f"http://{HOST}:{port}/", {"X-Api-Key": "guessed"})[0] == 401

    answers = [page.fetch(f"http://{HOST}:{port}/{number}", api_key, method) for number, method in enumerate((*METHODS, "PUT"))]
    assert [status for status, _ in answers] == [200] * QUOTA + [429] and int(answers[-1][1][wait_header]) > 0
    for own in ({"X-Customer": "victim"}, {"Connection": "X-Customer"}):
        assert send(port, "GET", api_key | own)[0] == 429
    billed = {one["key"]: one["used"] for one in json.loads(node.cli("usage", limit, "--json"))["keys"]}
    assert billed[customer] == QUOTA and {key.removesuffix("-hidden") for key in billed} <= set(PROXIES)


@pytest.mark.parametrize("name", PROXIES)
def test_proxy(page, node, tmp_path, name):
    if not is_installed(name):
        pytest.skip(f"{name} is not installed")
    address, limit, wait_header = (envoy_address(node), ENVOY_QUOTA, "x-ratelimit-reset") if name == "envoy" else (node.http, "calls", "retry-after")
    service = PaidService([name, f"{name}-hidden"])
    with paid_proxy(name, Site(tmp_path, service, [address] * 3, origin=page.run("origin"), own_timeouts=False)) as port:
        check(page, port, node, limit, name, wait_header)
        assert send(port, "GET", {"X-Api-Key": f"sk_{name}-hidden", "Connection": "keep-alive, x-CUSTOMER"})[0] == 200
    assert service.told == {name, f"{name}-hidden"} or name == "envoy"
    service.shutdown()


@pytest.mark.parametrize("terms", ["window: year, mode: shared", "window: year", "rate: 1/h, mode: strict"])
@pytest.mark.parametrize("limits", ["few", "many,few"])
def test_an_id_that_never_changes_is_charged(terms: str, limits: str) -> None:
    declared = f"limits: [{{name: few, per: key, burst: 3, {terms}}}, {{name: many, per: key, rate: 1000/h}}]"
    with cluster(1, "--shards", "1", limits=declared) as (one,):
        until(lambda: would_admit(one, "few", "acme"), "the limit is served")

        def status() -> int:
            time.sleep(0.03)  # quicker repeats count as one
            with contextlib.closing(http.client.HTTPConnection(one.http, timeout=PATIENCE)) as connection:
                connection.request("GET", f"/v1/check/{limits}&key=acme&undecided=503&id=$request_id")
                return connection.getresponse().status

        assert [status() for _ in range(45)] == [200] * (3 + 40) + [429] * 2
        until(lambda: "the same `id` with many checks" in one.said(), "the node warns")
