"""Real proxies, with their recipes for a paid API and those recipes' timeouts, do not get the answers to their checks."""

import json
import pathlib
import textwrap
from collections.abc import Iterator

import pytest
from lib import proxy_recipes
from lib.decisions import envoy_address
from lib.held_answers import HeldAnswers
from lib.held_service import visit, would_admit
from lib.nodes import HOST, Node, cluster, until
from lib.paid_recipes import ENVOY_QUOTA, PROXIES, PaidService, Site, envoy_blocks, envoy_flags, is_installed, paid_proxy

LIMITS = "limits: [{{name: calls, per: key, window: year, burst: 1000, mode: {}}}]"


@pytest.fixture(scope="module", params=["strict", "shared"])
def node(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    flags = envoy_flags(tmp_path_factory.mktemp("node"), 1000, more=f", metadata: {{brigade: {{mode: {request.param}}}}}")
    with cluster(1, "--shards", "1", *flags, limits=LIMITS.format(request.param)) as (one,):
        until(lambda: all(would_admit(one, limit, "first") for limit in ("calls", ENVOY_QUOTA)), "the limits are served")
        yield one


def billed(node: Node, limit: str, customer: str) -> int:
    return sum(one["used"] for one in json.loads(node.cli("usage", limit, "--json"))["keys"] if one["key"] == customer)


def relayed(node: Node, proxy: str, answers: HeldAnswers) -> list[str]:
    port = int((envoy_address(node) if proxy == "envoy" else node.http).rpartition(":")[2])
    return [f"{HOST}:{answers.relay(port)}" for _ in range(3)]


@pytest.mark.parametrize("loss", ["late", "cut", "cut-slowly"])
@pytest.mark.parametrize("proxy", PROXIES)
def test_a_call_without_an_answer_is_served_and_billed_once_at_most(node: Node, tmp_path: pathlib.Path, proxy: str, loss: str) -> None:
    if not is_installed(proxy):
        pytest.skip(f"{proxy} is not installed")
    customer, answers = f"{proxy}-{loss}", HeldAnswers()
    service, quota = PaidService([customer, "other"]), ENVOY_QUOTA if proxy == "envoy" else "calls"
    with paid_proxy(proxy, Site(tmp_path, service, relayed(node, proxy, answers))) as port:
        visit(port, "/", {"X-Api-Key": "sk_other"})  # some proxies repeat only on a connection that they have used before
        answers.cut, answers.cut_after_s = loss != "late", 0.035 if loss == "cut-slowly" else 0  # the node counts each slow try as a repeat
        with answers.held():
            assert visit(port, "/", {"X-Api-Key": f"sk_{customer}"}) == 200
        assert billed(node, quota, customer) <= service.ledger()[customer] == 1
    service.shutdown()


@pytest.mark.skipif(not is_installed("caddy"), reason="caddy is not installed")
def test_the_first_recipe_of_caddy_bills_a_retried_check_once(node: Node, tmp_path: pathlib.Path) -> None:
    service, answers = PaidService(["acme"]), HeldAnswers()
    changes = {f"10.0.0.{i}:7422": address for i, address in enumerate(relayed(node, "caddy", answers), 1)}
    changes |= {"check/web": "check/calls&key=first-recipe", "127.0.0.1:8000": service.address}
    with proxy_recipes.proxies(str(tmp_path), changes, (proxy_recipes.caddy,), own_timeouts=True) as ports, answers.held():
        assert visit(ports["caddy"], "/", {"X-Api-Key": "sk_acme"}) == 200
    service.shutdown()
    assert billed(node, "calls", "first-recipe") <= 1


@pytest.mark.skipif(not is_installed("envoy"), reason="envoy is not installed")
def test_an_envoy_that_fails_closed_bills_after_the_response(tmp_path: pathlib.Path) -> None:
    service, answers = PaidService(["acme"]), HeldAnswers()
    route = "                        - match: {prefix: /}\n"
    changes = {"failure_mode_deny: false": "failure_mode_deny: true", route: route + textwrap.indent(envoy_blocks()[2], " " * 26)}
    with cluster(1, "--shards", "1", *envoy_flags(tmp_path, 1000, more=", metadata: {brigade: {charge: after}}")) as (node,):
        until(lambda: would_admit(node, ENVOY_QUOTA, "first"), "the quota is served")
        with paid_proxy("envoy", Site(tmp_path, service, relayed(node, "envoy", answers)), changes) as port:
            until(lambda: visit(port, "/", {"X-Api-Key": "sk_acme"}) == 200 and billed(node, ENVOY_QUOTA, "acme"), "a call is billed")
            with answers.held():
                assert [visit(port, "/", {"X-Api-Key": "sk_acme"}) for _ in range(5)] == [500] * 5
            assert billed(node, ENVOY_QUOTA, "acme") <= service.ledger()["acme"]
    service.shutdown()
