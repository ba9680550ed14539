"""A slot that is renewed outlasts its `hold`: by each protocol, and by itself in the `call` of each client package."""

import concurrent.futures
import signal
import time
from collections.abc import Iterator
from typing import Any

import pytest
from lib import language_drivers
from lib.held_service import would_admit
from lib.language_drivers import Driver
from lib.nodes import HOST, Redis, ask, cluster, until

HOLD_S = 3
LIMITS = f"""limits:
  - {{name: jobs, per: key, in_flight: 1, hold: {HOLD_S}s, keys: {{staff: {{exempt: true}}}}}}
  - {{name: tokens, per: key, rate: 1/h, burst: 9}}
"""


@pytest.fixture
def clients() -> Iterator[list[Driver]]:
    language_drivers.build()
    drivers = language_drivers.drivers()
    yield drivers
    for driver in drivers:
        driver.end()


def open_slots(node: Any) -> int | None:
    """Not counting those that a crash has left unknown."""
    slots = node.get("/v1/buckets/jobs").get("slots")
    return slots and slots["in_use"]


def test_every_protocol_renews_at_any_node() -> None:
    with cluster(3, limits=LIMITS) as (first, second, third):
        slot = ask(first, {"limit": "jobs", "key": "a"})[2]["reservation"]
        ends = time.monotonic() + 1.5 * HOLD_S
        while time.monotonic() < ends:
            assert ask(second, {"reservation": slot}, "/v1/renew")[2] == {"hold_ms": 1000 * HOLD_S}
            assert Redis(third.redis).ask("BRIGADE.RENEW", slot, lines=0) == [b":%d\r\n" % (1000 * HOLD_S)]
            assert "renewed for 3" in first.cli("renew", slot)
            assert ask(third, {"limit": "jobs", "key": "a"})[2]["reason"] == "no_slot"
            time.sleep(0.1)
        until(lambda: would_admit(first, "jobs", "a"), "a slot ends without renewals")
        assert ask(second, {"reservation": slot}, "/v1/renew")[0] == 404 and first.run("renew", slot)[0] == 1
        assert Redis(third.redis).ask("BRIGADE.RENEW", slot, lines=0)[0].startswith(b"-GONE ")
        for body, status in (({"limit": "jobs", "key": "staff"}, 200), ({"limit": "tokens", "key": "a", "reserve": True}, 200)):
            assert ask(second, {"reservation": ask(first, body)[2]["reservation"]}, "/v1/renew")[0] == status


def test_a_call_keeps_its_slot_and_takes_another_after_a_crash(clients: list[Driver]) -> None:
    with cluster(1, limits=LIMITS) as (node,), concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        for client in clients:
            client.do("open", nodes=f"{HOST}:{node.ports['redis']}", timeout_ms=10_000)
            client.do("acquire", limit="jobs", key=client.name, reserve=True)
            assert client.do("renew")["hold_ms"] == 1000 * HOLD_S
            client.do("settle", outcome="ok")
            assert client.do("renew")["request_error"] == "GONE"
        calls = [pool.submit(client.do, "call", limit="jobs", key=client.name, seconds=6 * HOLD_S) for client in clients]
        until(lambda: open_slots(node) == len(clients), "the calls have begun")
        time.sleep(1.5 * HOLD_S)
        assert not any(would_admit(node, "jobs", client.name) for client in clients)
        node.end(signal.SIGKILL)
        node.start()
        node.await_ready()
        until(lambda: open_slots(node) == len(clients), "each call has a new slot")
        for call in calls:
            call.result()
        assert all(would_admit(node, "jobs", client.name) for client in clients)
