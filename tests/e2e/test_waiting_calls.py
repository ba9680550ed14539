"""In every language, a call with `wait_ms` outlives its node, and leaves the client's other calls alone."""

import concurrent.futures
import contextlib
import itertools
import re
import signal
import socketserver
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from lib import language_drivers
from lib.client_cases import CASES
from lib.decisions import peek
from lib.faulty_relay import Relays, values
from lib.language_drivers import DRIVERS, Driver
from lib.nodes import HOST, PATIENCE, Node, cluster, free_ports, until
from test_charged_once import BURST, CANCELLING, COST, left

QUEUE = "queue: {max_wait: 10m}"
LIMITS = f"""limits:
  - {{name: wait-rate, per: key, rate: 1/d, burst: {BURST}, {QUEUE}}}
  - {{name: wait-quota, per: key, mode: shared, window: year, burst: {BURST}, {QUEUE}}}
  - {{name: wait-bill, per: key, mode: strict, window: year, burst: {BURST}, {QUEUE}}}
  - {{name: wait-slots, per: key, rate: 1/d, burst: {BURST}, in_flight: 1, hold: 10m, {QUEUE}}}
  - {{name: wait-slot-quota, per: key, window: year, burst: {BURST}, in_flight: 1, hold: 10m, {QUEUE}}}
  - {{name: wait-turn, per: key, rate: 1/s, burst: 1, {QUEUE}}}
  - {{name: wait-one, per: key, in_flight: 1, hold: 10m, {QUEUE}}}
  - {{name: wait-few, per: key, in_flight: 1, hold: 10m, queue: {{max_wait: 10m, max_waiting: 1}}}}
  - {{name: wait-ten, per: key, in_flight: 1, hold: 10m, queue: {{max_wait: 10m, max_waiting: 10}}}}
  - {{name: wait-brief, per: key, in_flight: 1, hold: 10m, queue: {{max_wait: 1s}}}}
  - {{name: wait-ban, per: key, in_flight: 1, hold: 10m, ban: {{after: 1, within: 1h, for: 1h}}, {QUEUE}}}
  - {{name: wait-minute, per: key, rate: 1/m, burst: 1, {QUEUE}}}
  - {{name: wait-never, per: key, mode: strict, rate: 1/m, burst: 10}}
  - {{name: wait-quick, per: key, rate: 1000/s, burst: 200, {QUEUE}}}
"""
PATIENT_MS = int(1000 * PATIENCE)
WIDTH = 4  # calls for one bucket that a client lets wait at the nodes
KEYS = (f"key{i}" for i in itertools.count())


@contextlib.contextmanager
def serving() -> Iterator[list[Node]]:
    with cluster(3, "--shards", "1", limits=LIMITS) as nodes:
        for node, limit in itertools.product(nodes, re.findall(r"name: ([\w-]+)", LIMITS)):
            until(lambda node=node, limit=limit: peek(node, limit, "first")[0], f"{node.name} serves {limit}")
        yield nodes


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    with serving() as started:
        yield started


@pytest.fixture(scope="module", params=DRIVERS)
def client(request: pytest.FixtureRequest) -> Iterator[Driver]:
    if not language_drivers.is_installed(request.param):
        pytest.skip(f"{request.param} is not installed")
    language_drivers.build()
    driver = language_drivers.start(request.param)
    yield driver
    driver.end()


@pytest.fixture
def relays(nodes: list[Node]) -> Iterator[Relays]:
    with contextlib.closing(Relays([node.redis for node in nodes])) as made:
        yield made


def addresses(nodes: list[Node]) -> list[str]:
    return [f"{HOST}:{node.ports['redis']}" for node in nodes]


def waits_asked(relays: Relays) -> list[int]:
    return [int(found[1]) for command in relays.commands.copy() if (found := re.search(rb"\nWAIT\r\n.*\r\n(\d+)", command))]


def ask(client: Driver, case: dict[str, Any], key: str) -> dict[str, Any]:
    parts = [{"limit": limit, "key": key, "cost": COST, **case.get("with", {})} for limit in case["left"]]
    if len(parts) > 1:
        return client.do("acquire_all", parts=parts, wait_ms=PATIENT_MS)
    return client.do("call" if case.get("scope") else "acquire", **parts[0], wait_ms=PATIENT_MS)


@pytest.mark.parametrize("case", CASES["waits"], ids=lambda case: "-".join([case["fault"], *case["left"], *case.get("with", ())]))
def test_a_waiting_call_that_meets_a_fault(client: Driver, relays: Relays, nodes: list[Node], case: dict[str, Any]) -> None:
    kind, key, (first, *others) = case["fault"], next(KEYS), relays.addresses
    where = {"nodes": [first], "fallback": ",".join(others)} if case.get("fallback") else {"nodes": relays.addresses}
    client.do("open", **where, **{name: case[name] for name in case.keys() & {"undecided", "local_rates"}}, timeout_ms=PATIENT_MS)
    relays.is_down = kind == "outage"
    fault = None if relays.is_down else relays.arm(kind)
    if case.get("slow_reports"):
        relays.reports.clear()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        asked = pool.submit(ask, client, case, key)
        if fault is None:
            until(lambda: relays.hung_up > 3 * len(nodes), "the client asks round after round")
            relays.is_down = False
        elif kind == "unavailable":
            until(lambda: len(waits_asked(relays)) > 3 * len(nodes), "the client asks round after round")
            fault.release()
        elif case.get("slow_reports"):
            until(lambda: len(relays.decisions) > 1, "the second request is answered")
            relays.reports.set()
        answer = asked.result()
    assert case.get("scope") or (answer["decided"] and answer["admitted"])
    if fault:
        assert fault.struck.is_set()
        if kind.startswith("frozen"):
            assert fault.release()
    if "settle" in case:
        client.do("settle", cost=case["settle"])
    waits = waits_asked(relays)
    assert waits == sorted(waits, reverse=True) and waits[0] <= PATIENT_MS
    assert kind not in ("outage", "unavailable", "frozen") or waits[-1] < PATIENT_MS - 50, "it asks only for the time that is left"
    for step in ("counts", "close"):  # closing sends whatever the client still has to tell
        client.do(step)
        until(lambda: {limit: left(nodes[0], limit, key) for limit in case["left"]} == case["left"], "the tokens are right")
    counts = client.do("counts")
    assert (counts["undecided"], counts["unsettled"]) == (0, 0)


def test_a_call_is_undecided_only_when_its_wait_is_over_and_is_billed_once(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    key, fault = next(KEYS), relays.arm("unavailable")
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, undecided="admit")
    answer = client.do("acquire", limit="wait-bill", key=key, cost=COST, wait_ms=1000)
    assert (answer["decided"], answer["admitted"]) == (False, True) and answer["ms"] >= 990
    assert len(waits_asked(relays)) < 15 * len(nodes), "it backs off"
    fault.release()
    until(lambda: left(nodes[0], "wait-bill", key) == BURST - COST, "the call is billed")


def test_a_call_that_asks_again_says_how_long_it_has_waited(client: Driver, relays: Relays) -> None:
    fault = relays.arm("unavailable")
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    client.do("begin_waiting", requests=1, limit="wait-bill", key=next(KEYS), wait_ms=PATIENT_MS)
    until(lambda: len(waits_asked(relays)) > 9, "the client asks round after round")
    fault.release()
    assert [(one["decided"], one["remaining"]) for one in client.do("end_waiting")["decisions"]] == [(True, BURST - 1)]
    told = [re.search(rb"\nWAITED\r\n.*\r\n(\d+)", command) for command in relays.commands if b"ACQUIRE" in command]
    waited = [int(found[1]) for found in told if found]
    assert not told[0] and waited == sorted(waited) and 50 <= waited[-1] < PATIENT_MS


def test_waiting_calls_leave_other_calls_and_a_healthy_node_alone(client: Driver, relays: Relays) -> None:
    """They wait for longer than a node may miss its PINGs."""
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, route_keys=False)
    node = client.do("acquire", limit="wait-rate", key=next(KEYS))["node"]
    key = next(KEYS)
    client.do("acquire", limit="wait-slots", key=key, reserve=True)
    client.do("begin_waiting", requests=20, limit="wait-slots", key=key, wait_ms=4500)
    assert client.do("each", limit="wait-rate", keys=[next(KEYS)] * 40, workers=4)["nodes"] == {node: 40}
    assert [(one["decided"], one["admitted"], one["node"]) for one in client.do("end_waiting")["decisions"]] == [(True, False, node)] * 20
    assert WIDTH <= len(waits_asked(relays)) <= 20 and client.do("counts")["failovers"] == 0


@pytest.mark.parametrize(("client", "ending"), [*((name, "close") for name in DRIVERS if name != "python"),
                                                *((name, "cancel") for name in CANCELLING)], indirect=["client"])
def test_a_call_between_two_rounds_can_be_ended(client: Driver, ending: str) -> None:
    client.do("open", nodes=[f"{HOST}:{port}" for port in free_ports(2)], undecided="admit")
    if ending == "cancel":
        assert client.do("cancel", after_ms=300, limit="wait-rate", key="any", wait_ms=10 * PATIENT_MS)["cancelled"]
        return
    client.do("begin_waiting", requests=1, limit="wait-rate", key="any", wait_ms=10 * PATIENT_MS)
    until(lambda: client.do("counts")["failovers"] > 4, "the client asks round after round")
    client.do("close")
    assert [(one["decided"], one["admitted"]) for one in client.do("end_waiting")["decisions"]] == [(False, False)]


@pytest.mark.parametrize("client", [name for name in DRIVERS if name != "python"], indirect=True)
def test_closing_admits_no_call_that_waits(client: Driver, relays: Relays) -> None:
    key = next(KEYS)
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS, undecided="admit")
    assert client.do("acquire", limit="wait-slots", key=key)["admitted"]
    client.do("begin_waiting", requests=WIDTH, limit="wait-slots", key=key, wait_ms=10 * PATIENT_MS)
    until(lambda: len(waits_asked(relays)) >= WIDTH, "all calls wait")
    client.do("close")
    assert [(one["decided"], one["admitted"]) for one in client.do("end_waiting")["decisions"]] == [(False, False)] * WIDTH


def test_a_full_queue_refuses(client: Driver, nodes: list[Node]) -> None:
    def overflows() -> bool:
        """Repeats if a busy machine kept the calls from waiting together."""
        key = next(KEYS)
        assert client.do("acquire", limit="wait-few", key=key)["admitted"]
        client.do("begin_waiting", requests=3, limit="wait-few", key=key, wait_ms=500)
        decisions = client.do("end_waiting")["decisions"]
        assert all(one["decided"] and not one["admitted"] for one in decisions)
        return any(one["reason"] == "queue_full" and one["retry_after_ms"] > 0 for one in decisions)

    client.do("open", nodes=addresses(nodes), timeout_ms=PATIENT_MS)
    until(overflows, "a call finds the queue full")
    assert client.do("counts")["failovers"] == 0


class Stranger(socketserver.StreamRequestHandler):
    """Knows only PING, as Redis would."""

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            for command in values(self.rfile):
                self.wfile.write(b"+PONG\r\n" if command.endswith(b"\nPING\r\n") else b"-ERR unknown command\r\n")


def test_a_server_that_is_no_node_gives_an_error(client: Driver) -> None:
    part = {"limit": "wait-rate", "key": "any"}
    with socketserver.ThreadingTCPServer((HOST, 0), Stranger) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        client.do("open", nodes=[f"{HOST}:{server.server_address[1]}"], timeout_ms=PATIENT_MS)
        answers = [client.do("acquire", **part), client.do("acquire", **part, wait_ms=PATIENT_MS), client.do("acquire_all", parts=[part]),
                   client.do("pause", **part, for_ms=1000), client.do("reset", **part)]
        server.shutdown()
    assert [(one.get("request_error"), "unknown command" in one.get("message", "")) for one in answers] == [("ERR", True)] * 5


def test_calls_of_all_languages_outlive_a_crash_a_freeze_and_a_restart() -> None:
    language_drivers.build()
    clients = language_drivers.drivers()
    with serving() as nodes, contextlib.ExitStack() as stack:
        for client in clients:
            stack.callback(client.end)
        for how in (signal.SIGKILL, signal.SIGSTOP, signal.SIGTERM):
            with contextlib.closing(Relays([nodes[0].redis])) as relays:
                for client in clients:
                    client.do("open", nodes=relays.addresses, fallback=",".join(addresses(nodes[1:])), timeout_ms=PATIENT_MS)
                    client.do("begin_waiting", requests=4, limit="wait-turn", key=next(KEYS), wait_ms=PATIENT_MS)
                until(lambda relays=relays: len(waits_asked(relays)) >= 4 * len(clients), "all calls have reached the node")
                nodes[0].process.send_signal(how)
                for client in clients:
                    assert all(one["decided"] and one["admitted"] for one in client.do("end_waiting")["decisions"]), (client.name, how)
            if how == signal.SIGSTOP:
                nodes[0].process.send_signal(signal.SIGCONT)
            else:
                nodes[0].process.wait(PATIENCE)
                nodes[0].start()
            nodes[0].await_ready()
