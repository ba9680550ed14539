"""In every language, an outage costs a call no time, a local rate can limit it, and the bill is exact afterwards."""

import signal

import pytest
from lib.client_cases import CASES
from lib.faulty_relay import Relays
from lib.language_drivers import Driver
from lib.nodes import HOST, Node, free_ports, until
from test_charged_once import BURST, left
from test_waiting_calls import KEYS, PATIENT_MS, addresses, client, nodes, relays, serving

__all__ = ["client", "nodes", "relays"]  # fixtures

NOWHERE = [f"{HOST}:{free_ports(1)[0]}"]


@pytest.mark.parametrize("name", CASES["outages"])
def test_calls_that_no_node_decides(client: Driver, name: str) -> None:
    options, *calls = CASES["outages"][name]
    client.do("open", nodes=NOWHERE, **options)
    for words, expected in calls:
        answer = client.do("acquire_all" if "parts" in words else "acquire", **words)
        assert answer.items() >= {"decided": False, **expected}.items(), words
    assert client.do("counts")["undecided"] == len(calls)


def test_a_local_rate_refills(client: Driver) -> None:
    client.do("open", nodes=NOWHERE, local_rates={"slow": "2/10h", "quick": "1/200ms"})
    waits = [client.do("acquire", limit="slow")["retry_after_ms"] for _ in range(3)]
    assert waits[:2] == [-1, -1] and -1 <= 5 * 3600_000 - waits[2] < PATIENT_MS
    for admitted in (True, False, True):
        until(lambda admitted=admitted: client.do("acquire", limit="quick")["admitted"] == admitted, "the bucket empties and refills")


def test_a_local_rate_forgets_the_key_that_was_asked_longest_ago(client: Driver) -> None:
    client.do("open", nodes=NOWHERE, local_rates={"api": "1/d"})
    client.do("each", limit="api", keys=["quiet", "flood"], workers=1)
    for _ in range(2):
        client.do("each", limit="api", keys=[next(KEYS) for _ in range(5000)], workers=1)
        assert not client.do("acquire", limit="api", key="flood")["admitted"]
    assert client.do("acquire", limit="api", key="quiet")["admitted"]
    client.do("close")


def test_a_wrong_local_rate_is_an_error(client: Driver) -> None:
    for rate in CASES["wrong local rates"]:
        assert "invalid" in client.do("open", nodes=NOWHERE, local_rates={"api": rate}), rate


def test_a_local_rate_does_not_apply_while_nodes_decide(client: Driver, nodes: list[Node]) -> None:
    key = next(KEYS)
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS, local_rates={"wait-rate": "1/d"})
    assert all(client.do("acquire", limit="wait-rate", key=key)["admitted"] for _ in range(3))


def test_a_call_is_billed_by_its_own_undecided(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    part = {"limit": "wait-bill", "key": next(KEYS)}
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    for fault, undecided, cost in (("lost", "refuse", 100), ("dropped", "admit", 10)):
        relays.arm(fault)
        assert client.do("acquire", **part, cost=cost, undecided=undecided)["admitted"] == (undecided == "admit")
    until(lambda: left(nodes[0], **part) == BURST - 10, "only the admitted call is billed")


def test_silent_nodes_are_skipped_and_found_again_and_the_bill_is_exact(client: Driver) -> None:
    def asks_no_node() -> bool:
        before = client.do("counts")["failovers"]
        admitted.append(client.do("acquire", limit="wait-bill", key="first")["admitted"])
        return client.do("counts")["failovers"] == before

    admitted: list[bool] = []
    with serving() as nodes:
        client.do("open", nodes=addresses(nodes), timeout_ms=300, undecided="admit", local_rates={"wait-bill": "3/d"})
        until(lambda: client.do("peek", limit="wait-bill", key="first")["decided"], "the client has a connection")
        try:
            for node in nodes:
                node.process.send_signal(signal.SIGSTOP)
            until(lambda: not client.do("peek", limit="wait-bill", key="first")["decided"], "the nodes are silent")
            until(asks_no_node, "the client skips the nodes")
            assert [client.do("acquire", limit="wait-bill", key="flood")["admitted"] for _ in range(30)] == [True] * 3 + [False] * 27
            assert client.do("acquire", limit="wait-rate", key="any", wait_ms=500)["ms"] >= 490, "a call that waits is not skipped"
        finally:
            for node in nodes:
                node.process.send_signal(signal.SIGCONT)
        until(lambda: client.do("peek", limit="wait-bill", key="first")["decided"], "the client finds the nodes again")
        for step in ("counts", "close"):
            client.do(step)
            until(lambda: [left(nodes[0], "wait-bill", key) for key in ("first", "flood")] == [BURST - sum(admitted), BURST - 3],
                  "the admitted calls are billed")
