"""A limit that is unknown, forbidden or asked wrongly costs only itself: the request's other limits are decided and billed."""

import contextlib
import hashlib
import http.client
import json
import pathlib
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
import redis
from lib import proxy_recipes
from lib.decisions import envoy_address, peek
from lib.held_service import visit, would_admit
from lib.nodes import BRIGADE, HOST, PATIENCE, Node, cluster, until
from lib.paid_recipes import PaidService, is_installed

BURST = 3
LIMITS = f"""limits:
- {{name: calls, per: key, window: year, burst: {BURST}, mode: strict}}
- {{name: pace, per: key, rate: 1/d, burst: {BURST}}}
- {{name: whole, rate: 1000/s}}
- {{name: hidden, per: key, rate: 1/d}}
- {{name: slots, per: key, in_flight: 1, hold: 10m}}
"""
RULES = f"""domain: edge
descriptors:
- {{key: client, rate_limit: {{unit: year, requests_per_unit: {BURST}}}}}
- {{key: hidden, rate_limit: {{unit: year, requests_per_unit: 100}}}}
- {{key: orders, metadata: {{brigade: {{in_flight: 5, hold: 30s}}}}}}
"""


@pytest.fixture(scope="module")
def token(tmp_path_factory: pytest.TempPathFactory) -> str:
    file = tmp_path_factory.mktemp("token") / "users"
    return subprocess.check_output([BRIGADE, "user", "new", "shop", file, "--may", "decide"], text=True).strip()


@contextlib.contextmanager
def served(count: int, *flags: str | pathlib.Path) -> Iterator[list[Node]]:
    with cluster(count, "--shards", "1", *flags, limits=LIMITS) as started:
        until(lambda: all(would_admit(node, limit, "first") for node in started for limit in ("calls", "pace", "slots")), "the limits are served")
        yield started


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    with served(2) as started:
        yield started


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory, token: str) -> Iterator[Node]:
    """Its user may not use `hidden`. Anonymous clients may only read."""
    folder = tmp_path_factory.mktemp("guarded")
    (folder / "rules").mkdir()
    (folder / "rules/edge.yaml").write_text(RULES)
    (folder / "limits").write_text(LIMITS)
    user = {"name": "shop", "may": ["decide"], "secrets": [f"sha256:{hashlib.sha256(token.encode()).hexdigest()}"],
            "limits": ["calls", "slots", "envoy/edge/client", "envoy/edge/orders"]}
    (folder / "users").write_text(json.dumps({"anonymous": ["read"], "users": [user]}))
    with cluster(1, "--shards", "1", "--users", folder / "users", "--limits", folder / "limits",
                 "--envoy", f"{HOST}:0", "--envoy-config", folder / "rules") as (node,):
        until(lambda: get(node.http, "/v1/check/calls&key=first&cost=0&undecided=503", {"Brigade-Token": token})[0] == 200, "the limits are served")
        yield node


def get(address: str, path: str, headers: dict[str, str] | None = None, body: str | None = None) -> tuple[int, str | None, str]:
    """The status, Brigade-Decision and the body."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE)) as connection:
        connection.request("POST" if body else "GET", path, body, headers or {})
        reply = connection.getresponse()
        return reply.status, reply.headers["Brigade-Decision"], reply.read().decode()


def billed(node: Node, key: str, limit: str = "calls") -> int:
    return sum(one["used"] for one in json.loads(node.cli("usage", limit, "--json"))["keys"] if one["key"] == key)


def command(node: Node, words: str, token: str | None = None) -> Any:
    with redis.Redis(*node.redis, password=token, decode_responses=True, socket_timeout=PATIENCE) as client:
        return client.execute_command(*words.split())


@pytest.mark.parametrize(("part", "error"), [("nosuch KEY k", "no such limit"), ("pace", "expected KEY"), ("whole KEY k", "expected no KEY"),
                                             ("pace KEY k PRIORITY high", "the PRIORITY"), ("pace KEY k ID 1", "expected no ID")])
def test_an_optional_limit_is_left_out(nodes: list[Node], part: str, error: str) -> None:
    key, limit = part.replace(" ", "-"), part.split()[0]
    replies = [command(nodes[0], f"BRIGADE.ACQUIREALL {part} AND calls KEY {key} EACH OPTIONAL") for _ in range(BURST + 1)]
    assert [reply[:1] + reply[2:3] for reply in replies] == [[1, None]] * BURST + [[0, "calls"]]
    for reply in replies:
        (why,) = reply[7]
        assert why.startswith(f"ERR {error}") and why.endswith(f"(limit {limit})")
        assert reply[4][0] is None and reply[4][1][0] == reply[0] and reply[5].startswith('"calls"')
    assert billed(nodes[0], key) == BURST


def test_the_reply_keeps_the_order_of_the_request(nodes: list[Node]) -> None:
    reply = command(nodes[1], "BRIGADE.ACQUIREALL a AND pace COST 2 AND b AND calls CALL c AND c EACH KEY OPTIONAL OPTIONAL")
    assert [one and (one[1], len(one)) for one in reply[4]] == [None, (BURST - 2, 8), None, (BURST - 1, 9), None]
    assert [why.rpartition(" ")[2] for why in reply[7]] == ["a)", "b)", "c)"]
    assert command(nodes[1], "BRIGADE.ACQUIREALL whole OPTIONAL")[7] == []
    assert len(command(nodes[1], "BRIGADE.ACQUIREALL whole AND pace KEY OPTIONAL")) == 7
    assert command(nodes[1], "BRIGADE.TAG 4 BRIGADE.ACQUIREALL a AND whole EACH OPTIONAL")[2][4][0] is None


@pytest.mark.parametrize(("words", "error"), [
    ("ALL a AND b EACH OPTIONAL", r"no such limit.*\(limit a\)"), ("ALL a OPTIONAL AND b AND calls KEY kept", r"no such limit.*\(limit b\)"),
    ("ALL pace COST x AND calls KEY kept EACH OPTIONAL", "COST"), (" calls KEY kept OPTIONAL", "only in BRIGADE.ACQUIREALL")])
def test_other_mistakes_stay_errors(nodes: list[Node], words: str, error: str) -> None:
    with pytest.raises(redis.ResponseError, match=error):
        command(nodes[0], f"BRIGADE.ACQUIRE{words}")
    assert billed(nodes[0], "kept") == 0


def test_the_metrics_count_what_is_left_out() -> None:
    with served(1) as (node,):
        def unknown() -> int:
            lines = node.get("/metrics").splitlines()
            return sum(int(line.split()[-1]) for line in lines if line.startswith("brigade_decisions_total") and 'limit=""' in line)

        before = unknown()
        command(node, "BRIGADE.ACQUIREALL by-redis AND whole EACH OPTIONAL")
        get(node.http, "/v1/check/by-proxy,whole")
        assert unknown() == before + 2
        assert "by-proxy" in node.said()


@pytest.mark.parametrize("limits", ["nosuch,calls", "calls,nosuch", "a,pace,b,calls", "slots,calls"])
def test_a_check_decides_its_other_limits(nodes: list[Node], limits: str) -> None:
    replies = [get(nodes[1].http, f"/v1/check/{limits}&key={limits}") for _ in range(BURST + 1)]
    assert [reply[:2] for reply in replies] == [(200, "partial")] * BURST + [(429, "partial")]
    assert next(limit for limit in limits.split(",") if limit not in ("calls", "pace")) in replies[0][2]
    assert billed(nodes[0], limits) == BURST


def test_a_check_that_fails_closed_bills_nothing(nodes: list[Node]) -> None:
    assert get(nodes[0].http, "/v1/check/nosuch,calls&key=closed&undecided=503")[:2] == (503, "none")
    assert get(nodes[0].http, "/v1/check/a,b&key=closed")[:2] == (200, "none")
    assert billed(nodes[0], "closed") == 0


def test_a_retry_is_billed_once_although_a_limit_has_appeared(nodes: list[Node]) -> None:
    path = "/v1/check/late,calls&key=retried&id=1"
    assert get(nodes[0].http, path)[:2] == (200, "partial")
    nodes[0].cli("limit", "apply", "-", stdin="limits: [{name: late, rate: 1000/s}]")
    until(lambda: get(nodes[0].http, path)[:2] == (200, None), "both limits decide")
    assert billed(nodes[0], "retried") == 1


def test_the_end_of_a_request_frees_the_slots_of_its_other_limits(nodes: list[Node]) -> None:
    node, asked = nodes[0], "nosuch,slots&key=ann"
    assert [get(node.http, f"/v1/check/{asked}&id={i}")[0] for i in (1, 2)] == [200, 429]
    assert get(node.http, f"/v1/done/{asked}&id=1")[0] == 404
    assert get(node.http, f"/v1/check/{asked}&id=3")[0] == 200


@pytest.mark.parametrize("proxy", ["nginx", "caddy"])
def test_a_proxy_keeps_the_other_limits_and_charges_them_once(nodes: list[Node], tmp_path: pathlib.Path, proxy: str) -> None:
    if not is_installed(proxy):
        pytest.skip(f"{proxy} is not installed")
    service = PaidService(["acme"])
    changes = {f"10.0.0.{i}:7422": nodes[i % 2].http for i in (1, 2, 3)}
    changes |= {"check/web": f"check/nosuch,pace&key={proxy}", "127.0.0.1:8000": service.address}
    with proxy_recipes.proxies(str(tmp_path), changes, (getattr(proxy_recipes, proxy),)) as ports:
        assert [visit(ports[proxy], "/", {"X-Api-Key": "sk_acme"}) for _ in range(BURST + 1)] == [200] * BURST + [429]
    service.shutdown()
    assert peek(nodes[0], "pace", proxy) == (False, 0)


def test_a_drained_node_has_a_peer_decide_the_other_limits(nodes: list[Node]) -> None:
    nodes[1].cli("drain")
    try:
        assert [get(nodes[1].http, "/v1/check/calls,nosuch&key=drained")[0] for _ in range(BURST + 1)] == [200] * BURST + [429]
    finally:
        nodes[1].cli("drain", "--undo")
        nodes[1].await_ready()
    assert billed(nodes[0], "drained") == BURST


def test_a_forbidden_limit_is_left_out(guarded: Node, token: str) -> None:
    reply = command(guarded, "BRIGADE.ACQUIREALL hidden AND nosuch AND calls EACH KEY ann OPTIONAL", token)
    assert reply[0] == 1 and [why.split()[0] for why in reply[7]] == ["NOPERM", "NOPERM"] and reply[7][0].endswith("(limit hidden)")
    with pytest.raises(redis.exceptions.NoPermissionError):
        command(guarded, "BRIGADE.ACQUIREALL hidden AND nosuch EACH KEY ann OPTIONAL", token)
    headers = {"Brigade-Token": token}
    assert [get(guarded.http, "/v1/check/hidden,calls&key=ann", headers)[0] for _ in range(BURST)] == [200] * (BURST - 1) + [429]
    assert billed(guarded, "ann") == BURST
    paths = ("check/hidden,slots&id=1", "check/hidden,slots&id=2", "done/hidden,slots&id=1", "check/hidden,slots&id=3")
    assert [get(guarded.http, f"/v1/{path}&key=ann", headers)[0] for path in paths] == [200, 429, 403, 200]


@pytest.mark.parametrize(("faulty", "status"), [("hidden", 403), ("orders", 400)])
def test_envoy_keeps_the_other_limits(guarded: Node, token: str, faulty: str, status: int) -> None:
    """The rule `orders` needs an entry that the descriptor lacks."""
    call = json.dumps({"domain": "edge", "descriptors": [{"entries": [{"key": key, "value": faulty}]} for key in (faulty, "client")]})
    address, headers = envoy_address(guarded), {"Authorization": f"Bearer {token}"}
    assert [get(address, "/json", headers, call)[0] for _ in range(BURST + 1)] == [status] * BURST + [429]
    assert billed(guarded, faulty, "envoy/edge/client") == BURST
