"""In every language, a client pauses a limit or a key for all workers, and a middleware passes the pause on."""

import itertools
import pathlib
from collections.abc import Iterator

import pytest
from lib.client_cases import CASES
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.language_drivers import Driver
from lib.nodes import HOST, Node, ask, cluster, free_ports, until
from test_billing_shops import SHOPS, exchange, open_shop
from test_waiting_calls import PATIENT_MS, addresses, client, relays

__all__ = ["client", "relays"]  # fixtures

LIMITS = """limits:
  - {name: pause-keys, per: key, rate: 100/s, burst: 100, max_pause: 1h, queue: {max_wait: 10m}}
  - {name: pause-whole, rate: 100/s, burst: 100, max_pause: 1h, queue: {max_wait: 10m}}
  - {name: pause-never, rate: 100/s, burst: 100}
  - {name: pause-shop, rate: 100/s, burst: 100, max_pause: 1h}
"""
MINUTE_MS = 60_000
KEYS = (f"key{i}" for i in itertools.count())


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    with cluster(2, "--shards", "1", limits=LIMITS) as started:
        for node in started:
            until(lambda node=node: peek(node, "pause-keys", "first")[0] and peek(node, "pause-whole")[0], f"{node.name} serves")
        yield started


def is_about(ms: int, minutes: int) -> bool:
    """A node may round a time up, for the drift of its clock."""
    return minutes * MINUTE_MS - PATIENT_MS < ms <= 1.01 * minutes * MINUTE_MS


def test_a_pause_of_a_key_only_grows_and_refuses_others(client: Driver, nodes: list[Node]) -> None:
    key = next(KEYS)
    client.do("open", nodes=addresses(nodes)[:1], timeout_ms=PATIENT_MS)
    for asked, paused in CASES["pauses"]:
        assert is_about(client.do("pause", limit="pause-keys", key=key, for_ms=asked * MINUTE_MS)["paused_ms"], paused)
    client.do("open", nodes=addresses(nodes)[1:], timeout_ms=PATIENT_MS)
    part = {"limit": "pause-keys", "key": key}
    for answer in (client.do("acquire", **part), client.do("acquire_all", parts=[{"limit": "pause-never"}, part])):
        assert (answer["decided"], answer["admitted"], answer["reason"]) == (True, False, "paused")
        assert is_about(answer["retry_after_ms"], 60)
    assert client.do("acquire", limit="pause-keys", key=next(KEYS))["admitted"]


def test_a_call_waits_out_the_pause_of_a_limit(client: Driver, nodes: list[Node]) -> None:
    client.do("open", nodes=[f"{HOST}:{free_ports(1)[0]}"], fallback=addresses(nodes)[0], timeout_ms=PATIENT_MS)
    assert client.do("pause", limit="pause-whole", for_ms=1000)["paused_ms"] > 0
    answer = client.do("acquire", limit="pause-whole", wait_ms=PATIENT_MS)
    assert answer["decided"] and answer["admitted"]


def test_a_time_that_has_passed_is_the_shortest_pause(client: Driver, nodes: list[Node]) -> None:
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
    for for_ms in (0, -300):
        assert client.do("pause", limit="pause-keys", key=next(KEYS), for_ms=for_ms)["paused_ms"] < 1000


def test_a_pause_that_fails(client: Driver, relays: Relays) -> None:
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    for words, message in CASES["wrong pauses"]:
        answer = client.do("pause", **words, for_ms=1000)
        assert answer["request_error"] == "ERR" and message in answer["message"]
    relays.is_down = True
    assert client.do("pause", limit="pause-whole", for_ms=1000)["paused_ms"] == 0


@pytest.mark.parametrize("shop", SHOPS)
def test_a_middleware_answers_429_with_the_time_of_the_pause(shop: str, nodes: list[Node], tmp_path: pathlib.Path) -> None:
    if not INSTALLED[SHOPS[shop]]:
        pytest.skip(REASON)
    (tmp_path / shop).mkdir()
    with open_shop(tmp_path / shop, nodes, PATIENT_MS, "pause-shop") as opened:
        assert ask(nodes[0], {"limit": "pause-shop", "for_ms": 60 * MINUTE_MS}, "/v1/pause")[0] == 200
        reply = until(lambda: (told := exchange(opened, "GET", "/answer?status=200", {"X-Api-Key": "ann"})[1]).status != 200 and told,
                      "the pause has reached the shop's node")
    assert (reply.status, reply.headers["Brigade-Reason"]) == (429, "paused")
    assert is_about(1000 * int(reply.headers["Retry-After"]), 60)
