"""In every language, a client resets a key of a limit that allows it."""

from collections.abc import Iterator

import pytest
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.language_drivers import Driver
from lib.nodes import Node, cluster, until
from test_waiting_calls import KEYS, PATIENT_MS, client, relays

__all__ = ["client", "relays"]  # fixtures

LIMITS = """limits:
  - {name: tries, per: key, rate: 1/d, mode: strict, client_reset: true}
  - {name: kept, per: key, rate: 1/d}
"""


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    with cluster(1, "--shards", "1", limits=LIMITS) as started:
        until(lambda: peek(started[0], "tries", "first")[0], "the node serves")
        yield started


@pytest.mark.parametrize("is_down", [False, True], ids=["at the nodes", "of a local rate"])
def test_a_reset_fills_one_bucket(client: Driver, relays: Relays, is_down: bool) -> None:
    keys, relays.is_down = [next(KEYS), next(KEYS)], is_down
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, local_rates={"tries": "1/d"})
    assert all(client.do("acquire", limit="tries", key=key)["admitted"] for key in keys)
    assert client.do("reset", limit="tries", key=keys[0])["reset"] != is_down
    assert [client.do("acquire", limit="tries", key=key)["admitted"] for key in keys] == [True, False]


def test_a_reset_that_is_a_mistake(client: Driver, relays: Relays) -> None:
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    for limit, key, message in (("kept", "any", "client_reset"), ("nosuch", "any", "no such limit"), ("tries", "", "KEY")):
        assert message in client.do("reset", limit=limit, key=key)["message"]
