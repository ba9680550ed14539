"""Requests that wait, on three nodes. Most limits refill a token in two minutes, longer than the tests' patience, so only
what a test does can end a wait."""

import concurrent.futures
import contextlib
import itertools
import json
import socket
import time
from collections.abc import Iterator
from typing import Any

import pytest
from lib.nodes import PATIENCE, Node, Redis, ask, cluster, until

TOKEN_MS = 120_000
HOUR_MS = 3_600_000
RARE = {"rate": "1/2m", "burst": 10}
KINDS = {"slow": RARE, "strict": {**RARE, "mode": "strict"}, "keyed": {**RARE, "per": "key"}}
NUMBERS = itertools.count()
Answer = dict[str, Any]
Waiter = concurrent.futures.Future[Answer]


def answer(node: Node, body: dict[str, Any]) -> Answer:
    status, _, reply = ask(node, body)
    assert status in (200, 429), reply
    return dict(reply)


class Limit:
    """A new limit with a queue, and one of its buckets."""

    def __init__(self, nodes: list[Node], **terms: Any) -> None:
        self.nodes = nodes
        self.name = f"waiting-{next(NUMBERS)}"
        self.terms = {"name": self.name, "queue": {"max_wait": "1h"}, **terms}
        self.bucket = {"limit": self.name, **({"key": "acme"} if "per" in terms else {})}
        self.held: list[str] = []
        self.change()
        peek = ["BRIGADE.PEEK", self.name, "COST", "0", *(["KEY", "acme"] if "per" in terms else [])]
        until(lambda: all(Redis(node.redis).ask(*peek, lines=1)[0] == b"*5\r\n" for node in nodes), "all nodes decide")

    def change(self, **terms: Any) -> None:
        self.nodes[0].cli("limit", "apply", "-", stdin=json.dumps({"limits": [{**self.terms, **terms}]}))

    def acquire(self, node: int = 0, **fields: Any) -> Answer:
        return answer(self.nodes[node % len(self.nodes)], {**self.bucket, **fields})

    def use_up(self) -> None:
        """Reserves each token or slot by itself."""
        while (taken := self.acquire(reserve=True))["admitted"]:
            self.held.append(taken["reservation"])

    def give_back(self, count: int = 1) -> None:
        for _ in range(count):  # the newest, since the refill shrinks the oldest refund
            status, _, reply = ask(self.nodes[0], {"reservation": self.held.pop(), "cost": 0}, "/v1/settle")
            assert status == 200, reply

    def await_owed(self, tokens: int) -> None:
        """Until the waiters lack so many tokens. A newcomer is told the wait for those and its own."""
        until(lambda: self.acquire()["retry_after_ms"] > (tokens + 0.25) * TOKEN_MS, f"waiters lack {tokens} tokens")


@pytest.fixture
def pool() -> Iterator[concurrent.futures.ThreadPoolExecutor]:
    with concurrent.futures.ThreadPoolExecutor(16) as threads:
        yield threads


def admitted(waiter: Waiter) -> bool:
    return bool(waiter.result(PATIENCE)["admitted"])


@pytest.mark.parametrize("second", [RARE, {"in_flight": 10, "hold": "10m"}], ids=["tokens", "slots"])
def test_the_bound_holds_at_the_answers_of_requests_for_two_limits(
        shared_nodes: list[Node], pool: concurrent.futures.Executor, second: dict[str, Any]) -> None:
    rate, count = 10, 10
    pace, gate = Limit(shared_nodes, rate=f"{rate}/s", burst=1), Limit(shared_nodes, **second)
    gate.use_up()

    def answered_at(node: Node) -> float:
        assert answer(node, {"all": [{**limit.bucket, "wait_ms": HOUR_MS} for limit in (pace, gate)]})["admitted"]
        return time.monotonic()

    waiters = [pool.submit(answered_at, shared_nodes[number % 3]) for number in range(count)]
    time.sleep(count / rate)  # each could have got a token of `pace` by now
    opened = time.monotonic()
    gate.give_back(count)
    # A busy machine only makes answers later. One try may have been under way when the gate opened.
    for answers, at in enumerate(sorted(waiter.result(PATIENCE) for waiter in waiters), 1):
        assert answers <= 2 + rate * (at - opened)


@pytest.mark.parametrize("terms", [*KINDS.values(), {"in_flight": 2, "hold": "10m"}], ids=[*KINDS, "slots"])
def test_a_full_queue_refuses(shared_nodes: list[Node], pool: concurrent.futures.Executor, terms: dict[str, Any]) -> None:
    limit = Limit(shared_nodes, **terms, queue={"max_wait": "1h", "max_waiting": 2})
    limit.use_up()
    answers = concurrent.futures.as_completed([pool.submit(limit.acquire, node, wait_ms=HOUR_MS) for node in range(6)], PATIENCE)
    for refusal in (waiter.result() for waiter in itertools.islice(answers, 4)):
        assert (refusal["admitted"], refusal["reason"]) == (False, "queue_full") and refusal["retry_after_ms"] > 0
    # Released clients admit a call that gets an error.
    key = ["KEY", "acme"] if "per" in terms else []
    reply = Redis(shared_nodes[0].redis).ask("BRIGADE.ACQUIRE", limit.name, *key, "WAIT", str(HOUR_MS), lines=1)
    assert reply == [b"*5\r\n", b":0\r\n"]
    limit.give_back(2)
    assert [admitted(waiter) for waiter in answers] == [True, True]


@pytest.mark.parametrize("kind", KINDS)
def test_turns_are_in_order_of_arrival_at_any_node_and_cost(
        shared_nodes: list[Node], pool: concurrent.futures.Executor, kind: str) -> None:
    limit, costs = Limit(shared_nodes, **KINDS[kind]), [3, 1, 2, 1, 1]
    limit.use_up()
    waiters = []
    for number, cost in enumerate(costs):
        waiters.append(pool.submit(limit.acquire, -number, cost=cost, wait_ms=HOUR_MS))
        limit.await_owed(sum(costs[:number + 1]))
        time.sleep(0.05)  # more than the nodes' clocks differ
    for number, cost in enumerate(costs):
        for _ in range(cost):
            assert not any(waiter.done() for waiter in waiters[number:])
            limit.give_back()
            assert not any(limit.acquire(node)["admitted"] for node in range(3)), "a newcomer has passed"
        assert admitted(waiters[number])


def test_requests_for_two_limits_keep_their_order_when_a_pause_ends(pool: concurrent.futures.Executor) -> None:
    with cluster(3, "--shards", "1") as nodes:
        for first in range(3):  # one node owns both limits, and hears of its turns before the others
            pace, tokens = Limit(nodes, rate="100/s", burst=20, max_pause="1h"), Limit(nodes, **RARE)
            assert ask(nodes[0], {"limit": pace.name, "for_ms": HOUR_MS // 2}, "/v1/pause")[0] == 200
            waiters = []
            for node, cost in zip(nodes[first:] + nodes[:first], (8, 3, 3), strict=True):
                parts = [{**pace.bucket, "wait_ms": HOUR_MS}, {**tokens.bucket, "wait_ms": HOUR_MS, "cost": cost}]
                waiters.append(pool.submit(answer, node, {"all": parts}))
                gauge = f'brigade_waiting_requests{{limit="{pace.name}"}} 1'
                until(lambda node=node, gauge=gauge: gauge in node.get("/metrics"), "the request waits")
            nodes[0].cli("unban", pace.name)
            assert admitted(waiters[0])
            tokens.change(rate="1000/s")
            assert all(map(admitted, waiters))


def test_a_higher_class_passes_those_that_wait(shared_nodes: list[Node], pool: concurrent.futures.Executor) -> None:
    limit = Limit(shared_nodes, **RARE, priorities={"batch": 0.1})
    limit.use_up()
    batch = pool.submit(limit.acquire, 1, priority="batch", wait_ms=HOUR_MS)
    until(lambda: limit.acquire(priority="batch")["retry_after_ms"] > 2.25 * TOKEN_MS, "the batch request waits")
    urgent = pool.submit(limit.acquire, 2, cost=3, wait_ms=HOUR_MS)
    limit.await_owed(3)
    limit.give_back(3)
    assert admitted(urgent) and not batch.done()
    limit.give_back(2)
    assert admitted(batch)


def test_equal_workers_at_three_nodes_share_a_spread_limit(shared_nodes: list[Node], pool: concurrent.futures.Executor) -> None:
    limit, turns = Limit(shared_nodes, rate="30/s", burst=3, spread=True), 60
    served: list[int] = []

    def work(node: int) -> None:
        while len(served) < turns:
            assert limit.acquire(node, wait_ms=HOUR_MS)["admitted"]
            served.append(node)

    for worker in [pool.submit(work, node) for node in (0, 1, 2) * 4]:
        worker.result(PATIENCE)
    assert min(served[:turns].count(node) for node in range(3)) >= turns / 6, served


@pytest.mark.parametrize("kind", KINDS)
def test_a_hopeless_wait_is_refused_and_a_raised_rate_wakes_the_others(
        shared_nodes: list[Node], pool: concurrent.futures.Executor, kind: str) -> None:
    limit = Limit(shared_nodes, **KINDS[kind])
    limit.use_up()
    first = pool.submit(limit.acquire, 1, cost=5, wait_ms=HOUR_MS)
    limit.await_owed(5)
    # Enough for its own token, but not for those ahead. Another node's clock could date it before them (protocol 15.1).
    hopeless = limit.acquire(1, wait_ms=3 * TOKEN_MS)
    assert not hopeless["admitted"] and hopeless["retry_after_ms"] > 5 * TOKEN_MS and not first.done()
    limit.change(rate="100/s")
    assert admitted(first)


def test_lifting_a_timed_block_wakes_its_waiter(shared_nodes: list[Node], pool: concurrent.futures.Executor) -> None:
    limit = Limit(shared_nodes, per="key", rate="100/s", burst=10)
    shared_nodes[0].cli("override", "set", limit.name, "--key", "acme", "--block", "--for", "10m", "--reason", "test")
    waiter = pool.submit(limit.acquire, 1, wait_ms=HOUR_MS)
    assert not concurrent.futures.wait([waiter], timeout=0.3).done
    shared_nodes[0].cli("override", "clear", limit.name, "--key", "acme", "--layer", "block")
    assert admitted(waiter)


@contextlib.contextmanager
def crowd(limit: Limit, wait_ms: int) -> Iterator[None]:
    """Adds waiters of the bucket at every node, until they will take so long."""
    with contextlib.ExitStack() as connections:
        def has_grown() -> bool:
            for node in limit.nodes:
                connection = connections.enter_context(socket.create_connection(node.redis))
                connection.sendall(f"BRIGADE.ACQUIRE {limit.name} KEY acme WAIT {HOUR_MS}\r\n".encode() * 100)
            return bool(limit.acquire(wait_ms=1)["retry_after_ms"] > wait_ms)

        until(has_grown, "the crowd waits")
        yield


def test_a_newcomer_is_told_the_wait_for_all_before_it_at_every_node(shared_nodes: list[Node]) -> None:
    limit = Limit(shared_nodes, per="key", rate="10/s", burst=1)
    with crowd(limit, TOKEN_MS):
        waits_ms = [limit.acquire(node)["retry_after_ms"] for node in range(30)]
        assert min(waits_ms) > TOKEN_MS - 1000 * PATIENCE, waits_ms


def test_thousands_of_waiters_of_one_key_leave_the_other_keys_alone(shared_nodes: list[Node]) -> None:
    rate, waiters = 10, 4000  # at each node, more than a limit without keys lets wait
    limit = Limit(shared_nodes, per="key", rate=f"{rate}/s", burst=1)
    with crowd(limit, 1000 * waiters // rate):
        assert all(limit.acquire(number, key=f"other-{number}")["admitted"] for number in range(200))
        assert all(limit.acquire(key="patient", wait_ms=HOUR_MS)["admitted"] for _ in range(5)), "it needs a place too"
        assert limit.acquire(wait_ms=1)["retry_after_ms"] > TOKEN_MS, "the crowd has left"


def await_waiting(node: Node, limit: Limit, count: int) -> None:
    gauge = f'brigade_waiting_requests{{limit="{limit.name}"}} {count}\n'
    until(lambda: gauge in node.get("/metrics"), f"{count} requests wait for {limit.name}")


@pytest.mark.parametrize("protocol", ["http", "redis"])
def test_a_call_that_has_waited_keeps_its_place(shared_nodes: list[Node], pool: concurrent.futures.Executor, protocol: str) -> None:
    limit = Limit(shared_nodes, **RARE)

    def again(waited_ms: int) -> Answer:
        if protocol == "http":
            return limit.acquire(1, wait_ms=HOUR_MS, waited_ms=waited_ms)
        words = ["BRIGADE.ACQUIRE", limit.name, "WAIT", str(HOUR_MS), "WAITED", str(waited_ms)]
        return {"admitted": Redis(shared_nodes[1].redis).ask(*words, lines=1)[1] == b":1\r\n"}

    limit.use_up()
    later = pool.submit(limit.acquire, cost=2, wait_ms=HOUR_MS)
    limit.await_owed(2)
    limit.give_back()
    assert not again(HOUR_MS)["admitted"], "nobody can have waited for max_wait"
    assert again(HOUR_MS // 2)["admitted"]
    limit.give_back(2)
    assert admitted(later)


@pytest.mark.parametrize("own", [{"rate": "1/10s", "burst": 2}, {"in_flight": 2, "hold": "10m"}], ids=["rate", "slots"])
def test_a_backlog_stays_out_of_a_shared_queue(shared_nodes: list[Node], pool: concurrent.futures.Executor, own: dict[str, Any]) -> None:
    node, tenant, shared = shared_nodes[0], Limit(shared_nodes, per="key", **own), Limit(shared_nodes, **RARE)

    def job(key: str) -> Waiter:
        parts = [{"limit": tenant.name, "key": key}, shared.bucket]
        return pool.submit(answer, node, {"all": [{**part, "wait_ms": HOUR_MS} for part in parts]})

    shared.use_up()
    jobs = []
    for count in range(1, 7):
        jobs.append(job("acme"))
        await_waiting(node, *((shared, count) if count <= 2 else (tenant, count - 2)))
        shared.await_owed(min(count, 2))
    small = job("small")
    shared.await_owed(3)
    shared.give_back(3)
    assert admitted(small)
    tenant.change(**({"rate": "100/s"} if "rate" in own else {"in_flight": 6}))
    shared.give_back(4)
    assert all(map(admitted, jobs))


def test_a_request_for_several_limits_waits_for_an_adaptive_rate(shared_nodes: list[Node], pool: concurrent.futures.Executor) -> None:
    limits = [Limit(shared_nodes, rate="100/s", burst=2, adapt={"min": "5/s"}), Limit(shared_nodes, rate="50/s", burst=50)]
    body = {"all": [{**limit.bucket, "wait_ms": HOUR_MS} for limit in limits]}
    assert all(map(admitted, [pool.submit(answer, shared_nodes[number % 3], body) for number in range(12)]))


def test_waiters_with_long_keys_stay_within_the_memory() -> None:
    with cluster(1, "--memory-max", "16MiB") as nodes, concurrent.futures.ThreadPoolExecutor(25) as threads:
        limit, key = Limit(nodes, **KINDS["keyed"]), "k" * 60_000
        while limit.acquire(key=key)["admitted"]:
            pass
        waiters = [threads.submit(limit.acquire, key=key, wait_ms=HOUR_MS) for _ in range(25)]
        assert next(concurrent.futures.as_completed(waiters, PATIENCE)).result()["reason"] == "queue_full"
        limit.change(rate="1000/s")
        assert any(map(admitted, waiters))
