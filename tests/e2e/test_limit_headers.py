"""RateLimit and Envoy's reset time give a quota's real end, and never show a limit in shadow mode as used up.
A check adds X-RateLimit-Limit, -Remaining and -Reset if it is asked to."""

import contextlib
import http.client
import json
import pathlib
import re
import socket
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest
from lib.nodes import HOST, PATIENCE, Node, ask, cluster, until, wall_time

LIMITS = """limits:
  - {name: pace, per: key, rate: 1/h, burst: 1}
  - {name: slow, per: key, rate: 1/d, burst: 10}
  - {name: calls, per: key, mode: shared, window: year, burst: 1000}
  - {name: exact, per: key, window: year, burst: 1000, mode: strict}
  - {name: business, per: key, window: year, burst: 1000, overage: 500, mode: strict}
  - {name: busy, per: key, window: year, burst: 1000, in_flight: 1}
  - {name: slot, per: key, in_flight: 1}
  - {name: trial, per: key, window: year, burst: 1, shadow: true}
"""
MONTHS = 60 * 86_400  # the nodes' year has longer to go


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, limits=LIMITS) as (started,):
        yield started


def times(node: Node, key: str, *limits: str, **more: Any) -> dict[str, int | None]:
    header = ask(node, {"all": [{"limit": limit, "key": key, **more} for limit in limits]})[1]["RateLimit"] or ""
    return {name: int(seconds) if seconds else None for name, seconds in re.findall(r'"(\w+)";r=\d+(?:;t=(\d+))?', header)}


@pytest.mark.parametrize("quota", ["calls", "exact", "business", "busy"])
def test_a_quota_tells_its_end_or_no_time(node: Node, quota: str) -> None:
    assert times(node, quota, "pace", quota)[quota] > MONTHS
    for told in (times(node, quota, "pace", quota), times(node, quota, quota, "pace"), times(node, quota, quota), times(node, quota, quota, cost=5000)):
        assert told.get(quota) is None or told[quota] > MONTHS


def test_a_rate_keeps_its_time_when_another_limit_refuses(node: Node) -> None:
    times(node, "rates", "slow", "pace")
    told = times(node, "rates", "slow", "pace")
    assert told["pace"] < 3700 < told["slow"]


def test_a_limit_in_shadow_mode_is_left_out_or_has_tokens_left(node: Node) -> None:
    for _ in range(2):  # it has a token, and then none
        assert list(times(node, "json", "trial", "calls")) == ["calls"]
        assert ask(node, {"limit": "trial", "key": "alone"})[1]["RateLimit"].startswith('"trial";r=1')
        with urllib.request.urlopen(f"http://{node.http}/v1/check/trial", timeout=PATIENCE) as reply:
            assert reply.headers["RateLimit"].startswith('"trial";r=1')
        with socket.create_connection(node.redis, PATIENCE) as redis:
            redis.sendall(b"BRIGADE.ACQUIREALL trial AND calls EACH KEY redis\r\n")
            said = b""
            while b";r=" not in said and not said.startswith(b"-"):
                said += redis.recv(4096) or b"-"
            assert b'"calls";r=' in said and b'"trial"' not in said


def checked(node: Node, url: str) -> tuple[list[int], http.client.HTTPMessage]:
    """The values of X-RateLimit-Limit, -Remaining and -Reset, and all headers."""
    with contextlib.closing(http.client.HTTPConnection(node.http, timeout=PATIENCE)) as connection:
        connection.request("GET", f"/v1/check/{url}")
        headers = connection.getresponse().headers
        return [int(value) for name in ("Limit", "Remaining", "Reset") for value in headers.get_all(f"X-RateLimit-{name}", ())], headers


def test_a_check_shows_the_limit_with_the_fewest_tokens(node: Node) -> None:
    assert checked(node, "calls,slow&key=fewest")[0] == []
    told, headers = checked(node, "slot,trial,calls,slow&key=fewest&id=1&headers=x-ratelimit")
    assert told[:2] == [10, 8] and f'"slow";r=8;t={told[2]}' in headers["RateLimit"]
    assert checked(node, "slot&key=only&id=2&headers=x-ratelimit")[0] == []


def test_a_refused_check_shows_the_longest_wait(node: Node) -> None:
    checked(node, "pace&key=longest")
    checked(node, "slow&key=longest&cost=10")
    told, headers = checked(node, "pace,slow&key=longest&headers=x-ratelimit")
    assert told == [10, 0, int(headers["Retry-After"])] and told[2] > 3700
    checked(node, "slow&key=several&cost=7")
    told, headers = checked(node, "slow&key=several&cost=7&headers=x-ratelimit")
    assert told == [10, 3, int(headers["Retry-After"])] and told[2] > 3 * 86_400


def test_reset_can_be_a_unix_time(node: Node) -> None:
    for refused in (False, True):
        before = wall_time()
        told, headers = checked(node, "pace&key=unix&headers=unix")
        wait = int(headers["Retry-After"] if refused else headers["RateLimit"].rpartition("t=")[2])
        assert told[:2] == [1, 0] and before - 0.001 <= told[2] - wait <= wall_time() + 1


def test_a_check_names_the_headers_that_it_knows(node: Node) -> None:
    with urllib.request.urlopen(f"http://{node.http}/v1/check/slow&headers=legacy", timeout=PATIENCE) as reply:
        assert reply.headers["Brigade-Decision"] == "none" and b"headers=x-ratelimit" in reply.read()


def test_envoy_is_told_the_end_of_a_quota_with_overage(tmp_path: pathlib.Path) -> None:
    (tmp_path / "d.yaml").write_text(
        "{domain: d, descriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: 10}, metadata: {brigade: {overage: 50}}}]}")
    with cluster(1, "--envoy", f"{HOST}:0", "--envoy-config", tmp_path) as (node,):
        door = until(lambda: re.findall(r"^ready .* envoy=(\S+)", pathlib.Path(node.log).read_text(), re.MULTILINE), "the port is open")[-1]
        until(lambda: node.run("acquire", "envoy/d/user", "--key", "probe")[0] == 0, "the rule holds")
        body = json.dumps({"domain": "d", "descriptors": [{"entries": [{"key": "user", "value": "ann"}]}]}).encode()
        with urllib.request.urlopen(f"http://{door}/json", body, PATIENCE) as reply:
            assert float(json.load(reply)["statuses"][0]["durationUntilReset"].rstrip("s")) > MONTHS
