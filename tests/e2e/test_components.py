"""One admission and one refusal through each real component: Envoy, nginx, the client of each language, and the dashboard."""

import itertools
import re

import pytest
from lib import language_drivers
from lib.browser import CHROMIUM, browser
from lib.decisions import decided
from lib.envoy_recipe import ENVOY, envoy
from lib.held_service import HeldService, visit
from lib.nodes import HOST, PATIENCE, cluster, until
from lib.proxy_recipes import NGINX_CHECK, listens, nginx, proxies, recipe

LIMITS = """limits:
  - {name: web, per: key, rate: 1/d, burst: 2}
  - {name: shown, per: key, mode: strict, rate: 1/d, burst: 1}
"""
RULES = """domain: edge
descriptors:
  - {key: client, rate_limit: {unit: hour, requests_per_unit: 2}}
"""
KEYS = (f"key{number}" for number in itertools.count())


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    rules = tmp_path_factory.mktemp("rules")
    (rules / "edge.yaml").write_text(RULES)
    with cluster(3, "--shards", "2", "--envoy", f"{HOST}:0", "--envoy-config", rules, limits=LIMITS) as started:
        yield started


@pytest.fixture(scope="module")
def built_drivers():
    language_drivers.build()


def admits_and_then_refuses(admits):
    """`admits(key)` returns None without a decision. That request may have been charged, so the next one has a new key."""
    def all_are_decided():
        key = next(KEYS)
        # A key has two tokens. An election on a busy machine may cost it the second.
        for allowed in ({True}, {True, False}, {False}):
            if (admitted := admits(key)) is None:
                return False
            assert admitted in allowed, key
        return True

    until(all_are_decided, "three requests in a row are decided")


def proxy_admits(port, key):
    return {200: True, 429: False, 500: None}[visit(port, "/status/200", {"X-Api-Key": key, "X-Customer": key})]


@pytest.mark.skipif(ENVOY is None, reason="Envoy is not installed")
def test_envoy(nodes, tmp_path):
    with envoy(nodes, tmp_path) as port:
        until(lambda: listens(port), "Envoy listens")
        admits_and_then_refuses(lambda key: proxy_admits(port, key))


def test_nginx(nodes, tmp_path):
    changes = {**{f"10.0.0.{number}:7422": node.http for number, node in enumerate(nodes, 1)},
               "127.0.0.1:8000": HeldService().address,
               NGINX_CHECK: recipe("proxies/nginx/by-header.conf"),
               # The recipe fails open, which would look like an admission.
               "@undecided { return 204; }": "@undecided { return 503; }"}
    with proxies(str(tmp_path), changes, (nginx,)) as ports:
        if not ports:
            pytest.skip("nginx is not installed")
        admits_and_then_refuses(lambda key: proxy_admits(ports["nginx"], key))


@pytest.mark.parametrize("name", language_drivers.DRIVERS)
def test_client(nodes, built_drivers, name):
    if not language_drivers.is_installed(name):
        pytest.skip(f"{name} is not installed")
    client = language_drivers.start(name)

    def admits(key):
        answer = client.do("acquire", limit="web", key=key)
        return answer["admitted"] if answer["decided"] else None

    try:
        client.do("open", nodes=[f"{HOST}:{node.ports['redis']}" for node in nodes], timeout_ms=int(1000 * PATIENCE))
        admits_and_then_refuses(admits)
    finally:
        client.end()


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
def test_dashboard(nodes):
    def use_up():
        key = next(KEYS)
        assert [decided(nodes[1], {"limit": "shown", "key": key, "id": name})[0] for name in ("first", "second")] == [200, 429]

    with browser() as page:
        def charts_both():
            use_up()  # a node that has just started charts only what follows its first sample
            chosen = page.run("{const choice = document.getElementById('charted'); choice.value = 'shown';"
                              "choice.dispatchEvent(new Event('change')); choice.value}")
            return chosen == "shown" and re.search(r"admitted \([1-9]\d* in all\) refused \([1-9]\d* in all\)", page.text())

        page.open(f"http://{nodes[0].http}/")
        page.shows("brigade, seen from n1", "3 nodes are up")
        until(charts_both, "the chart counts the admission and the refusal")
        assert not page.errors, page.errors
