"""A web page on another origin calls a paid API through each proxy, with the files of the sections "A paid API"."""

import contextlib
import http.client
import json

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
    assert billed[customer] == QUOTA and billed.keys() <= set(PROXIES)


@pytest.mark.parametrize("name", PROXIES)
def test_proxy(page, node, tmp_path, name):
    if not is_installed(name):
        pytest.skip(f"{name} is not installed")
    address, limit, wait_header = (envoy_address(node), ENVOY_QUOTA, "x-ratelimit-reset") if name == "envoy" else (node.http, "calls", "retry-after")
    service = PaidService([name])
    with paid_proxy(name, Site(tmp_path, service, [address] * 3, origin=page.run("origin"), own_timeouts=False)) as port:
        check(page, port, node, limit, name, wait_header)
    assert service.told == {name} or name == "envoy"
    service.shutdown()
