"""Each proxy sends the X-RateLimit headers, with its recipe in deploy/proxies, and hides those of the service."""

import contextlib
import http.client
import pathlib
from collections.abc import Iterator

import pytest
from lib import proxy_recipes
from lib.decisions import envoy_address
from lib.held_service import would_admit
from lib.nodes import HOST, PATIENCE, Node, cluster, until
from lib.paid_recipes import ENVOY_QUOTA, PaidService, Site, envoy_flags, is_installed, paid_proxy
from lib.proxy_recipes import proxies, steps

NAMES = ("nginx", "haproxy", "caddy", "traefik")
LIMITS = "limits: [{name: web, per: key, rate: 1/h, burst: 2, mode: strict}]"
SERVICES_OWN = {"X-RateLimit-Limit": "5000", "X-RateLimit-Remaining": "4321", "X-RateLimit-Reset": "30"}


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, "--shards", "1", limits=LIMITS) as (one,):
        until(lambda: would_admit(one, "web", "first"), "the limit is served")
        yield one


def visit(port: int) -> tuple[int, list[int], str | None]:
    """The status, the three headers' values without the policy that Envoy appends, and Retry-After."""
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request("GET", "/", headers={"X-Api-Key": "sk_acme"})
        reply = connection.getresponse()
        assert reply.status != 200 or reply.read() == b"paid"
        shown = [int(value.partition(", ")[0] if ";w=" in value else value)
                 for name in ("Limit", "Remaining", "Reset") for value in reply.headers.get_all(f"X-RateLimit-{name}", ())]
        return reply.status, shown, reply.headers["Retry-After"]


@contextlib.contextmanager
def proxy(name: str, limit: str, node: Node, folder: pathlib.Path) -> Iterator[int]:
    if not is_installed(name):
        pytest.skip(f"{name} is not installed")
    server, location, script, frontend, caddy = (
        step for file in ("nginx/headers.conf", "haproxy/headers.cfg", "caddy/headers.caddy") for step in steps(f"proxies/{file}"))
    check, service = f"{limit}&key={name}&headers=x-ratelimit", PaidService(["acme"])
    service.more_headers = SERVICES_OWN
    changes = {
        "nginx": {"check/web": f"check/{check}", "  location = /_brigade": f"{server}  location = /_brigade", "    error_page 403": f"{location}    error_page 403"},
        "haproxy": {"  local reason": f"{script}  local reason", "lua.brigade web\n": f"lua.brigade {check}\n{frontend}"},
        "caddy": {"check/web": f"check/{check}", "\treverse_proxy 127.0.0.1:8000": caddy},
        "traefik": {"/v1/check/web": f"/v1/check/{check}"},
    }[name] | {f"10.0.0.{i}:7422": node.http for i in (1, 2, 3)} | {"127.0.0.1:8000": service.address}
    with contextlib.ExitStack() as stack:
        stack.callback(service.shutdown)
        yield stack.enter_context(proxies(str(folder), changes, (getattr(proxy_recipes, name),)))[name]


@pytest.mark.parametrize("name", NAMES)
def test_the_visitor_gets_the_headers(node: Node, tmp_path: pathlib.Path, name: str) -> None:
    with proxy(name, "web", node, tmp_path) as port:
        node.cli("reset", "web", "--key", name)  # the wait for Traefik has taken a token
        first, second, (status, shown, wait) = (visit(port) for _ in range(3))
    assert (first[0], second[0], status) == (200, 200, 429) and shown == [2, 0, int(wait or 0)]
    if name == "traefik":
        assert first[1] == [5000, 4321, 30]
    else:
        assert (first[1][:-1], second[1][:-1]) == ([2, 1], [2, 0]) and 3500 < first[1][2] <= 3600


@pytest.mark.parametrize("name", NAMES)
def test_without_a_decision_a_request_passes_and_has_none(node: Node, tmp_path: pathlib.Path, name: str) -> None:
    with proxy(name, "misspelt", node, tmp_path) as port:
        assert visit(port) == (200, [5000, 4321, 30] if name == "traefik" else [], None)


def test_envoy_sends_one_set_of_headers(tmp_path: pathlib.Path) -> None:
    if not is_installed("envoy"):
        pytest.skip("envoy is not installed")
    service = PaidService(["acme"])
    service.more_headers = SERVICES_OWN
    with contextlib.ExitStack() as stack:
        stack.callback(service.shutdown)
        (one,) = stack.enter_context(cluster(1, "--shards", "1", *envoy_flags(tmp_path, 2)))
        until(lambda: would_admit(one, ENVOY_QUOTA, "first"), "the limit is served")
        port = stack.enter_context(paid_proxy("envoy", Site(tmp_path, service, [envoy_address(one)] * 3, own_timeouts=False)))
        seen = [visit(port) for _ in range(3)]
    assert [(status, shown[:-1]) for status, shown, _ in seen] == [(200, [2, 1]), (200, [2, 0]), (429, [2, 0])]
