"""Spring Boot tells a ceiling the pattern of each request's controller, and leaves the time in earlier filters out of its wait.
It has the nodes redact a secret header."""

import contextlib
import json
import pathlib
import time
import types

import pytest
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.nodes import Node, until
from test_busy_servers import healthy
from test_public_apis import VARIANTS, decided_visit, nodes, running_example, site, visit
from test_waits_before_middleware import HELD_MS, ROUNDING_MS, arrivals

__all__ = ["healthy", "nodes", "site"]  # fixtures

CHANGES = [("name: pace", "name: shop-fixed"), ("name: calls", "name: shop-used"), ("name: busy", "name: shop-busy"),
           ("  filter:", "  timeout-ms: 60000\n  filter:"), ('"/", "/health"', '"/health", "/users/{name}", "/users/me", "/files/**"'),
           ("String customer =", (f"new java.util.concurrent.CompletableFuture<>().completeOnTimeout(null, {HELD_MS}, "
                                  "java.util.concurrent.TimeUnit.MILLISECONDS).join(); String customer ="))]
ROUTES = {"GET /users/ann": "GET /users/{name}", "GET /users/me": "GET /users/me", "HEAD /files/a/b.css": "HEAD /files/**",
          "POST /users/ann": "*", "GET /no/such/page": "*", "GET /users/ann;a=%zz": "*"}


def test_routes_and_waits(site: pathlib.Path, healthy: list[Node], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(VARIANTS, "routes", ("java", "pom.xml", CHANGES))
    with contextlib.closing(Relays([healthy[0].redis])) as relays, \
            running_example("routes", site, [types.SimpleNamespace(redis=relays.addresses[0].split(":"))]) as port:
        assert visit(port, "ann", "/users/ann")[0] == 200 and arrivals(relays) == [{}]
        for request, route in ROUTES.items():
            (method, path), begun, relays.commands = request.split(), time.time(), []
            status = visit(port, "ann", path, method, **{"X-Request-Start": f"t={begun:.3f}"})[0]
            (told,) = arrivals(relays)
            assert told["ROUTE"] == route and (status == 200) == (route != "*")
            assert -ROUNDING_MS <= int(told["STAMPED"]) <= 1000 * (time.time() - begun) - HELD_MS + ROUNDING_MS


def test_a_secret_header_keeps_its_plan_and_is_redacted(site: pathlib.Path, nodes: list[Node], monkeypatch: pytest.MonkeyPatch) -> None:
    names = ["X-Api-Key", "ApiKey", "X-Auth-Token", "X-Client-Secret", "X-Password", "Authorization", "Proxy-Authorization", "Cookie"]
    secrets = {name: f"sk_hidden_from_lists_{i:04}" for i, name in enumerate(names)}
    limits = "".join(f'{{name: paid, key: "header:{name}"}}\n      - ' for name in [*names, "X-Tenant-Key", "X-Missing-Token"])
    monkeypatch.setitem(VARIANTS, "secrets", ("java", "pom.xml", [("{name: calls, key: user", limits + '{name: calls, key: "header:X-Api-Key"'),
                                                                  ("{name: busy, key: user", '{name: busy, key: "header:X-Api-Key"'),
                                                                  ("  filter:", "  timeout-ms: 60000\n  filter:")]))
    nodes[0].cli("limit", "apply", "-", stdin="limits: [{name: paid, per: key, window: year, burst: 1, mode: strict, plans: {pro: {burst: 2}}}]")
    for key in (*secrets.values(), "acme", "-"):
        nodes[0].cli("plan", "set", key, "pro")
    until(lambda: all(peek(node, "paid", "-", 2)[0] for node in nodes), "the plans apply")
    with running_example("secrets", site, nodes) as port:
        assert [decided_visit(port, "", **secrets, **{"X-Tenant-Key": "acme"})[0] for _ in range(3)] == [200, 200, 429]
    bill = {one["key"].partition(":")[0]: one["used"] for one in json.loads(nodes[0].cli("usage", "paid", "--json"))["keys"]}
    assert bill == dict.fromkeys(["acme", "-", *(f"...{secret[-4:]}" for secret in secrets.values())], 2)
