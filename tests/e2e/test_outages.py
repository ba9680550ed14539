"""In every language, an outage costs a call no time, a local rate can limit it, and the bill is exact afterwards."""

import contextlib
import itertools
import signal
import socket
import time
from typing import Any

import pytest
from lib.client_cases import CASES
from lib.faulty_relay import Relays
from lib.language_drivers import Driver
from lib.nodes import HOST, Node, Redis, cluster, free_ports, until
from test_charged_once import BURST, left
from test_waiting_calls import KEYS, PATIENT_MS, WIDTH, addresses, client, nodes, relays, serving

__all__ = ["client", "nodes", "relays"]  # fixtures

NOWHERE = [f"{HOST}:{free_ports(1)[0]}"]


@pytest.fixture(scope="module")
def real_costs(nodes: list[Node]) -> None:
    nodes[0].cli("limit", "apply", "-", stdin="""limits:
      - {name: tokens, per: key, rate: 20000/d}
      - {name: lenient, per: key, rate: 20000/d, overdraft: free}
      - {name: window, per: key, rate: 20000/d, window: sliding}
      - {name: credit, per: key, window: year, burst: 10, overage: 5}
      - {name: members, per: key, rate: 0, plans: {paid: {rate: 10/d}}, keys: {paying: paid}}""")
    for node, limit in itertools.product(nodes, ("tokens", "lenient", "window", "credit", "members")):
        until(lambda node=node, limit=limit: left(node, limit, "paying"), f"{limit} is served")
    nodes[0].cli("credit", "credit", "--key", "paying", "--add", "7", "--id", "order-1")


@pytest.mark.parametrize("name", CASES["outages"])
def test_calls_that_no_node_decides(client: Driver, name: str) -> None:
    options, *calls = CASES["outages"][name]
    client.do("open", nodes=NOWHERE, **options)
    for words, expected in calls:
        answer = client.do("acquire_all" if "parts" in words else "acquire", **words)
        assert answer.items() >= {"decided": False, **expected}.items(), words
    assert client.do("counts")["undecided"] == len(calls)


def test_a_local_rate_refills(client: Driver) -> None:
    """A refusal waits for 5 s at most, since the nodes may be back by then."""
    client.do("open", nodes=NOWHERE, local_rates={"slow": "2/10h", "quick": "1/200ms"})
    waits = [client.do("acquire", limit="slow")["retry_after_ms"] for _ in range(3)]
    assert waits == [-1, -1, 5000]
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


def test_a_local_rate_has_the_units_of_the_limits_file(client: Driver) -> None:
    """The last call costs what refills in 4 s."""
    for rate, burst, seconds in CASES["local rates"]:
        client.do("open", nodes=NOWHERE, local_rates={"api": rate})
        waits = [client.do("acquire", limit="api", cost=cost)["retry_after_ms"] for cost in (burst + 1, burst, 4 * burst / seconds)]
        assert waits[:2] == [-2, -1] and 1000 < waits[2] <= 4100, (rate, waits)


def test_a_wrong_local_rate_is_an_error(client: Driver) -> None:
    for rate in CASES["wrong local rates"]:
        assert "invalid" in client.do("open", nodes=NOWHERE, local_rates={"api": rate}), rate


def test_a_local_rate_does_not_apply_while_nodes_decide(client: Driver, nodes: list[Node]) -> None:
    key = next(KEYS)
    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS, local_rates={"wait-rate": "1/d"})
    assert all(client.do("acquire", limit="wait-rate", key=key)["admitted"] for _ in range(3))


@pytest.mark.parametrize(("rates", "sizes"), [({"plans": "2/d"}, [2, 10, 1, 2]), ({"*": "50%"}, [4, 20, 2, 4])], ids=["a rate", "a percentage"])
def test_a_key_keeps_its_terms_in_an_outage(client: Driver, relays: Relays, nodes: list[Node], rates: dict[str, str], sizes: list[int]) -> None:
    def passes(key: str) -> int:
        return sum(client.do("acquire_all", parts=[{"limit": "plans", "key": key}])["admitted"] for _ in range(25))

    nodes[0].cli("limit", "apply", "-", stdin="""limits:
      - {name: plans, per: key, rate: 8/d, plans: {gold: {rate: 40/d}, trial: {rate: 4/d}}, keys: {acme: gold, new: trial}}""")
    nodes[0].cli("override", "set", "plans", "--key", "staff", "--exempt", "--reason", "test")
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, undecided="refuse", local_rates=rates)
    for key in ("ann", "acme", "new", "staff"):
        until(lambda key=key: client.do("acquire", limit="plans", key=key).get("decided"), "a node tells the terms")
    client.do("each", limit="plans", keys=[next(KEYS) for _ in range(50)], workers=1)
    relays.is_down = True
    assert [passes(key) for key in ("ann", "acme", "new", "unseen", "staff")] == [*sizes, 25]
    assert not client.do("acquire", limit="never asked")["admitted"], "a percentage needs the terms first"


@pytest.mark.parametrize("case", CASES["real costs in an outage"], ids=lambda case: "-".join(map(str, case.values())))
def test_a_local_rate_counts_as_the_nodes_do(client: Driver, relays: Relays, real_costs: None, case: dict[str, Any]) -> None:
    def passes() -> bool:
        words = {"limit": case["limit"], "key": "paying"}
        if admitted := client.do("acquire", **words, cost=case["cost"], reserve="settle" in case)["admitted"]:
            if "settle" in case:
                client.do("settle", cost=case["settle"])
            if "charge" in case:
                client.do("acquire", **words, cost=case["charge"], charge=True)
        return admitted

    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, local_rates={"*": "100%"})
    until(lambda: client.do("acquire", limit=case["limit"], key="paying", cost=0)["decided"], "a node tells the terms")
    relays.is_down = True
    assert sum(passes() for _ in range(30)) == case["passed"]
    client.do("close")


@pytest.mark.parametrize("is_silent", [False, True], ids=["closed ports", "silent nodes"])
def test_waiting_calls_take_turns_at_the_local_rate(client: Driver, is_silent: bool) -> None:
    with socket.create_server((HOST, 0)) as silent:
        client.do("open", nodes=[f"{HOST}:{silent.getsockname()[1]}"] if is_silent else NOWHERE, undecided="refuse", local_rates={"api": "10/s"})
        begun = time.monotonic()
        client.do("begin_batch", limit="api", keys=["any"] * 40, wait_ms=5 * PATIENT_MS)
        batch = client.do("end_batch")
    assert {(one["decided"], one["admitted"], one["source"]) for one in batch["decisions"]} == {(False, True, "client")}
    assert 3 <= time.monotonic() - begun < PATIENT_MS / 1000
    assert client.name not in ("asyncio", "node") or batch["order"] == sorted(batch["order"])


def test_a_batch_that_began_before_the_terms_were_known_goes_on_at_a_percentage(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    nodes[0].cli("limit", "apply", "-", stdin="limits: [{name: paced, per: key, rate: 10/s, burst: 1, queue: {max_wait: 10m}}]")
    until(lambda: all(left(node, "paced", "first") for node in nodes), "the nodes know the limit")
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, undecided="refuse", local_rates={"*": "100%"})
    client.do("begin_batch", limit="paced", keys=[next(KEYS)] * 60, wait_ms=5 * PATIENT_MS)
    until(lambda: len(relays.decisions) > 2, "the first calls are admitted")
    relays.is_down = True
    decisions = client.do("end_batch")["decisions"]
    assert all(one["admitted"] for one in decisions) and "client" in {one["source"] for one in decisions}


def test_a_batch_keeps_to_the_local_rate_while_all_nodes_are_frozen(client: Driver) -> None:
    """A call stalls for a second at each frozen node that it asks, and that counts as a failover."""
    with serving() as nodes, contextlib.ExitStack() as stack:
        many = addresses(nodes) * 4
        client.do("open", nodes=many, undecided="refuse", local_rates={"wait-turn": "10/s"})
        client.do("begin_batch", limit="wait-turn", keys=["batch"] * 150, wait_ms=5 * PATIENT_MS)
        until(lambda: not left(nodes[0], "wait-turn", "batch"), "the calls wait")
        for node in nodes:
            stack.callback(node.process.send_signal, signal.SIGCONT)
            node.process.send_signal(signal.SIGSTOP)
        before = client.do("counts")["failovers"]
        decisions = client.do("end_batch")["decisions"]
        assert all(one["admitted"] for one in decisions) and "client" in {one["source"] for one in decisions}
        assert client.do("counts")["failovers"] - before < WIDTH * len(many), "the calls stop before they have asked every node"
    client.do("close")


def test_a_call_is_billed_by_its_own_undecided(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    part = {"limit": "wait-bill", "key": next(KEYS)}
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    for fault, undecided, cost in (("lost", "refuse", 100), ("dropped", "admit", 10)):
        relays.arm(fault)
        assert client.do("acquire", **part, cost=cost, undecided=undecided)["admitted"] == (undecided == "admit")
    until(lambda: left(nodes[0], **part) == BURST - 10, "only the admitted call is billed")


def test_a_node_decides_while_the_others_are_skipped(client: Driver, nodes: list[Node]) -> None:
    def goes_on_without_them() -> bool:
        """For longer than a failed node is asked last."""
        before, ends = client.do("counts")["failovers"], time.monotonic() + 2.5
        while time.monotonic() < ends and client.do("peek", limit="wait-rate", key="first")["decided"]:
            time.sleep(0.02)
        return time.monotonic() >= ends and client.do("counts")["failovers"] == before

    with socket.create_server((HOST, 0)) as one, socket.create_server((HOST, 0)) as other:
        client.do("open", nodes=[f"{HOST}:{silent.getsockname()[1]}" for silent in (one, other)], fallback=addresses(nodes)[0], timeout_ms=900)
        until(goes_on_without_them, "the remaining node decides every call at once")


def test_an_outage_is_cheap_while_one_node_still_answers(client: Driver) -> None:
    """A silent node would take a quarter of the timeout at least, and the other one would hold a request for a loan's 50 ms."""
    def is_answered_at_once(command: str) -> bool:
        redis.ask("PING", lines=0)
        begun = time.monotonic()
        return redis.ask(*command.split(), lines=0)[0].startswith(b"-UNAVAILABLE") and time.monotonic() - begun < 0.04

    parts = [{"limit": "site"}, {"limit": "user", "key": "ann"}]
    limits = "limits: [{name: site, rate: 1000/s}, {name: user, per: key, rate: 1000/s}]"
    with cluster(3, "--shards", "1", limits=limits) as nodes, contextlib.ExitStack() as stack:
        client.do("open", nodes=addresses(nodes), timeout_ms=900)
        until(lambda: client.do("acquire_all", parts=parts)["decided"], "the nodes decide")
        for node in nodes[1:]:
            stack.callback(node.process.send_signal, signal.SIGCONT)
            node.process.send_signal(signal.SIGSTOP)
        for part in parts:
            until(lambda part=part: not (answer := client.do("acquire", **part))["decided"] and answer["ms"] < 200, "the silent nodes are skipped")
        redis = Redis(nodes[0].redis)
        for command in ("BRIGADE.ACQUIRE site", "BRIGADE.ACQUIREALL site AND user KEY ann"):
            until(lambda command=command: is_answered_at_once(command), "the node hopes for no tokens")
        nodes[1].process.send_signal(signal.SIGCONT)
        until(lambda: client.do("acquire_all", parts=parts)["decided"], "two nodes decide")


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
            asked = client.do("counts")["failovers"]
            assert not client.do("reset", limit="wait-bill", key="other")["reset"] and client.do("counts")["failovers"] == asked
            assert client.do("acquire", limit="wait-rate", key="any", wait_ms=500)["ms"] >= 490, "a call that waits is not skipped"
        finally:
            for node in nodes:
                node.process.send_signal(signal.SIGCONT)
        until(lambda: client.do("peek", limit="wait-bill", key="first")["decided"], "the client finds the nodes again")
        for step in ("counts", "close"):
            client.do(step)
            until(lambda: [left(nodes[0], "wait-bill", key) for key in ("first", "flood")] == [BURST - sum(admitted), BURST - 3],
                  "the admitted calls are billed")
