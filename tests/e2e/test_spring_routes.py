"""Spring Boot tells a ceiling the pattern of each request's controller, and leaves the time in earlier filters out of its wait."""

import contextlib
import pathlib
import time
import types

import pytest
from lib.faulty_relay import Relays
from lib.nodes import Node
from test_busy_servers import healthy
from test_public_apis import VARIANTS, running_example, site, visit
from test_waits_before_middleware import HELD_MS, ROUNDING_MS, arrivals

__all__ = ["healthy", "site"]  # fixtures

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
