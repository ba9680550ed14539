"""The route limits of the Go and Java READMEs count each user, and no quota bills what they refuse, also in an outage."""

import contextlib
import pathlib
import re
import types
from collections.abc import Iterator

import pytest
from lib.faulty_relay import Relays
from lib.held_service import would_admit
from lib.nodes import Node, cluster, until
from test_billing_shops import billed
from test_public_apis import ROOT, VARIANTS, running_example, site, visit

__all__ = ["site"]  # a fixture

LIMITS = """limits:
  - {name: pace, per: key, rate: 1000/m, burst: 1000}
  - {name: calls, per: key, window: year, burst: 1000, mode: strict}
  - {name: plain, per: key, mode: shared, window: year, burst: 1000}
  - {name: export, per: key, rate: 1/d, burst: 2}
  - {name: server, adapt: {per: node, min: 1000/s, watch: app}}
"""
LOCAL_RATES = '{"pace": "1000/m", "calls": "1000/m", "server": "1000/m", "plain": "1000/m", "export": "2/d"}'
Shop = tuple[str, int, Relays]  # its language, its port, and the relays through which it asks


def snippet(language: str) -> str:
    return re.search(r"(?s)# A limit for one route.*?```\w+\n(.*?)```", (ROOT / f"clients/{language}/README.md").read_text())[1]


EXAMPLES = {
    "go": ("go", "api.go", [
        ("brigade.Options{}", "brigade.Options{TimeoutMs: 60000}"), ('"busy"', '"server"}, {Name: "plain"'),
        ("limited :=", f"""for limit, rate := range map[string]string{LOCAL_RATES} {{ client.SetLocalRate(limit, rate) }}
            export := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {{}})
            {snippet("go")} limited :=""")]),
    "java": ("java", "pom.xml", [
        ("  filter:", f"  timeout-ms: 60000\n  local-rates: {LOCAL_RATES}\n  filter:"), ("name: busy", "name: server}\n      - {name: plain"),
        ("@SpringBootApplication", """import brigade.Client; import brigade.servlet.*; import jakarta.servlet.http.*; import java.util.List;
            import org.springframework.boot.web.servlet.*; import org.springframework.context.annotation.*; @SpringBootApplication"""),
        ("@GetMapping({", snippet("java") + '@GetMapping({"/export", ')]),
}


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, limits=LIMITS) as (one,):
        until(lambda: all(would_admit(one, limit, "first") for limit in ("pace", "calls", "plain", "export")), "the limits are served")
        until(lambda: would_admit(one, "server"), "the ceiling is served")
        yield one


@pytest.fixture(scope="module", params=EXAMPLES)
def shop(request: pytest.FixtureRequest, site: pathlib.Path, node: Node) -> Iterator[Shop]:
    with pytest.MonkeyPatch.context() as patch, contextlib.closing(Relays([node.redis])) as relays:
        patch.setitem(VARIANTS, "export", EXAMPLES[request.param])
        with running_example("export", site, [types.SimpleNamespace(redis=relays.addresses[0].split(":"))]) as port:
            yield request.param, port, relays


@pytest.mark.parametrize("is_down", [False, True])
def test_a_refused_request_is_not_billed(shop: Shop, node: Node, is_down: bool) -> None:
    language, port, relays = shop
    ann, bob = (f"{name}-{language}-{is_down}" for name in ("ann", "bob"))
    if is_down:
        relays.arm("unavailable")
    try:
        answers = [visit(port, ann, "/export") for _ in range(6)]
        assert [status for status, *_ in answers] == [200] * 2 + [429] * 4
        _, headers, body = answers[-1]
        assert (headers["Brigade-Limit"], headers["Brigade-Reason"], body) == ("export", "empty", b"too many requests\n")
        assert headers["Retry-After"] == "5" if is_down else int(headers["Retry-After"]) > 3600
        assert visit(port, ann)[0] == visit(port, bob, "/export")[0] == 200
    finally:
        relays.faults.clear()
    until(lambda: [billed(node, limit, key) for key in (bob, ann) for limit in ("calls", "plain")] == [1, 1, 3, 3], "the bills are right")


def test_all_limits_are_shown_and_only_plain_quotas_need_a_settlement(shop: Shop) -> None:
    def reserved() -> list[bool]:
        relays.commands = []
        visit(port, language)
        return [b"RESERVE" in part for part in next(command for command in relays.commands if b"ACQUIREALL" in command).split(b"\r\nAND\r\n")]

    language, port, relays = shop
    for header in ("RateLimit", "RateLimit-Policy"):
        items = ", ".join(visit(port, language, "/export")[1].get_all(header))
        assert re.findall(r'"(\w+)"', items) == ["pace", "calls", "plain", "export"]
    until(lambda: reserved() == [False, False, False, True], "the client knows its limits")
