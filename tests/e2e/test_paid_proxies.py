"""A web page on another origin calls a paid API through each proxy, with the files of the sections "A paid API"."""

import contextlib
import http.client
import http.server
import json
import re
import textwrap
import threading

import proxy_recipes
import pytest
from browser import CHROMIUM, browser
from envoy_recipe import DEPLOY, ENVOY, envoy
from held_service import HeldService, would_admit
from nodes import HOST, PATIENCE, cluster, until
from proxy_recipes import blocks, filled, listens, proxies

QUOTA = 3
LIMITS = f"limits: [{{name: calls, per: key, window: year, burst: {QUOTA}, mode: strict}}]"
RULES = f"domain: edge\ndescriptors: [{{key: client, rate_limit: {{unit: year, requests_per_unit: {QUOTA}}}}}]"

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")


class Service(http.server.BaseHTTPRequestHandler):
    """It serves every method. /auth is Traefik's auth.internal."""

    def do_GET(self):
        self.send_response(401 if self.path == "/auth" and self.headers["X-Api-Key"] != "sk_demo" else 200)
        self.send_header("X-Customer", "traefik")
        self.send_header("Content-Length", "4")
        self.end_headers()
        self.wfile.write(b"paid")

    do_OPTIONS = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    rules = tmp_path_factory.mktemp("rules")
    (rules / "edge.yaml").write_text(RULES)
    with cluster(1, "--shards", "1", "--envoy", f"{HOST}:0", "--envoy-config", rules, limits=LIMITS) as (one,):
        until(lambda: would_admit(one, "calls", "first") and would_admit(one, "envoy/edge/client", "first"), "the quotas are served")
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
    for key in ({}, {"X-Api-Key": "sk_demo"}):
        assert send(port, "OPTIONS", preflight | key) in ((200, b""), (204, b""))
    assert send(port, "OPTIONS", {"X-Customer": "victim"})[0] == 401
    assert page.fetch(f"http://{HOST}:{port}/", {"X-Api-Key": "guessed"})[0] == 401

    answers = [page.fetch(f"http://{HOST}:{port}/{number}", {"X-Api-Key": "sk_demo"}) for number in range(QUOTA + 1)]
    assert [status for status, _ in answers] == [200] * QUOTA + [429] and int(answers[-1][1][wait_header]) > 0
    for own in ({"X-Customer": "victim"}, {"Connection": "X-Customer"}):
        assert send(port, "GET", {"X-Api-Key": "sk_demo", **own})[0] == 429
    billed = {one["key"]: one["used"] for one in json.loads(node.cli("usage", limit, "--json"))["keys"]}
    assert billed[customer] == QUOTA and billed.keys() <= {"nginx", "haproxy", "caddy", "traefik", "envoy"}


@pytest.mark.parametrize("name", ["nginx", "haproxy", "caddy", "traefik"])
def test_proxy(page, node, tmp_path, name):
    service = http.server.ThreadingHTTPServer((HOST, 0), Service)
    threading.Thread(target=service.serve_forever, daemon=True).start()
    address = f"{HOST}:{service.server_port}"
    keys, server, nginx_check, haproxy, site, uri, middlewares = (
        block.replace("https://app.example", page.run("origin")).replace("acme", name).replace("/etc/haproxy", str(tmp_path))
        .replace("auth.internal/", f"{address}/auth") for block in blocks("A paid API"))
    (tmp_path / "customers.map").write_text(f"sk_demo {name}\n")
    changes = {
        "nginx": {"upstream brigade": f"{keys}upstream brigade", "  location = /_brigade": f"{server}  location = /_brigade",
                  "proxy_pass http://brigade/v1/check/web&refuse=403;": nginx_check},
        "haproxy": {"http-request lua.brigade web": haproxy},
        "caddy": {"\tforward_auth": f"{site}\tforward_auth @customer", "uri /v1/check/web/": uri,
                  "reverse_proxy 127.0.0.1:8000": "handle /* {\n\t\treverse_proxy 127.0.0.1:8000\n\t}"},  # it comes before `respond`
        "traefik": {"http:\n  middlewares:\n": "http:\n  middlewares:\n" + textwrap.indent(middlewares, "    "),
                    "/v1/check/web/": "/v1/check/calls&by=X-Customer/", "[limit]": "[cors, customer, limit]"}}[name]
    changes |= {**{f"10.0.0.{number}:7422": node.http for number in (1, 2, 3)}, "127.0.0.1:8000": address}
    with proxies(str(tmp_path), changes, (getattr(proxy_recipes, name),)) as ports:
        if not ports:
            pytest.skip(f"{name} is not installed")
        check(page, ports[name], node, "calls", name, "retry-after")
    service.shutdown()


@pytest.mark.skipif(ENVOY is None, reason="Envoy is not installed")
def test_envoy(page, node, tmp_path):
    section = (DEPLOY.parents[1] / "docs/envoy.md").read_text().split("### A paid API\n")[1]
    section = filled(section, {"https://app.example": page.run("origin"), "acme": "envoy"})
    filters, policy = re.findall(r"^```yaml\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)[:2]
    changes = {"http_filters:\n": "http_filters:\n" + textwrap.indent(filters, " " * 18), "header_name: x-api-key": "header_name: x-customer",
               'domains: ["*"]\n': 'domains: ["*"]\n' + textwrap.indent(policy, " " * 22)}
    with envoy([node] * 3, tmp_path, change=lambda text: filled(text, changes)) as port:
        until(lambda: listens(port), "Envoy listens")
        check(page, port, node, "envoy/edge/client", "envoy", "x-ratelimit-reset")
