"""Corner cases of the Go and Java clients, such as their SDKs' timeouts, and a first call that finds no free file."""

import pytest
from lib import language_drivers
from lib.faulty_relay import Relays
from lib.language_drivers import Driver
from lib.nodes import Node, until
from test_many_waits import QUEUE_FULL, open_files
from test_waiting_calls import KEYS, PATIENT_MS, addresses, client, nodes, relays

__all__ = ["client", "nodes", "relays"]  # fixtures

pytestmark = pytest.mark.parametrize("client", ["go", "java"], indirect=True)


@pytest.mark.parametrize(("error", "outcome"), [("own type", b"overload"), ("wrapped", b"overload"), ("other", b"ignore")])
def test_the_timeout_of_an_sdk_is_overload(client: Driver, relays: Relays, error: str, outcome: bytes) -> None:
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    client.do("failing_call", limit="wait-one", key=next(KEYS), wait_ms=PATIENT_MS, error=error)
    until(lambda: any(b"BRIGADE.SETTLE" in command and outcome in command for command in relays.commands), "the outcome is told")


def test_a_wait_can_be_refused_without_a_result_for_each_limit(client: Driver, relays: Relays) -> None:
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    relays.arm("busy")
    parts = [{"limit": limit, "key": next(KEYS)} for limit in ("wait-rate", "wait-bill")]
    assert client.do("acquire_all", parts=parts, wait_ms=PATIENT_MS)["reason"] == "server_busy"


def test_a_first_call_without_files_leaves_the_program_working(client: Driver, nodes: list[Node]) -> None:
    """A runtime opens files of its own at the first use of the network or the log."""
    new, part = language_drivers.start(client.name), {"limit": "wait-rate", "key": next(KEYS)}
    try:
        new.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
        with open_files(new, 3):
            assert new.do("acquire", **part).items() >= {"decided": False, "admitted": True}.items()
            assert new.do("acquire", **part, wait_ms=200).items() >= QUEUE_FULL.items()
        assert new.do("acquire", **part, wait_ms=PATIENT_MS).items() >= {"decided": True, "admitted": True}.items()
    finally:
        new.end()
