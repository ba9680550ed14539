"""In every language, one call of a client package is charged at most once, is billed as it was served, and leaves no slot behind."""

import itertools
import re
import shutil
import socket
import subprocess
import sys

import pytest
from lib import language_drivers
from lib.client_cases import CASES
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.language_drivers import DRIVERS, ROOT
from lib.nodes import HOST, PATIENCE, ask, until

BURST = 1000
COST = 100  # far more than a limit refills during a test
LIMITS = f"""limits:
  - {{name: once-slow, per: key, rate: 1/d, burst: {BURST}}}
  - {{name: once-quota, per: key, mode: shared, window: year, burst: {BURST}}}
  - {{name: once-strict, per: key, mode: strict, rate: 1/d, burst: {BURST}}}
  - {{name: once-bill, per: key, mode: strict, window: year, burst: {BURST}, overdraft: charge}}
  - {{name: once-charged, per: key, rate: 1/d, burst: {BURST}, overdraft: charge}}
  - {{name: once-slots, per: key, rate: 1/d, burst: {BURST}, in_flight: 1, hold: 10m}}
  - {{name: once-waits, per: key, in_flight: 1, hold: 10m, queue: {{max_wait: 10m}}}}
  - {{name: once-spread, rate: 1/d, burst: 3000000, spread: true}}
"""
IMPATIENT_MS = 150  # for calls that wait for their timeout
PATIENT_MS = 60_000
KEYS = (f"key{i}" for i in itertools.count())
CANCELLING = ["asyncio", "node", "go", "java"]  # the blocking client has no way to cancel a call


@pytest.fixture(scope="module")
def nodes(shared_nodes):
    shared_nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
    for node in shared_nodes:
        until(lambda node=node: peek(node, "once-spread", cost=COST)[0], "the node has a share")
        for limit, key in itertools.product(("once-slow", "once-quota", "once-strict", "once-slots", "once-waits"), range(40)):
            assert peek(node, limit, f"first{key}")[0], f"every shard serves {limit}"
    return shared_nodes


@pytest.fixture(scope="module")
def drivers():
    language_drivers.build()
    started = {driver.name: driver for driver in language_drivers.drivers()}
    yield started
    for driver in started.values():
        driver.end()


@pytest.fixture(params=DRIVERS)
def client(request, drivers):
    return drivers.get(request.param) or pytest.skip(f"{request.param} is not installed")


@pytest.fixture
def relays(nodes):
    made = Relays([node.redis for node in nodes])
    yield made
    made.close()


def left(node, limit, key=None):
    """Tokens, or None while the limit does not admit."""
    with socket.create_connection(node.redis, PATIENCE) as connection, connection.makefile() as reply:
        peek = f"BRIGADE.PEEK {limit} KEY {key}" if key else f"BRIGADE.PEEK {limit}"
        connection.sendall(f"{peek if limit else f'CL.THROTTLE {key} {BURST - 1} 1 86400 0'}\r\n".encode())
        if not reply.readline().startswith("*"):
            return None
        numbers = [int(reply.readline()[1:]) for _ in range(3)]
        return numbers[2] if not limit else numbers[1] if numbers[0] else None


def call(client, limit, key, **options):
    """Without a limit, a throttle."""
    if limit:
        return client.do("acquire", limit=limit, key=key, cost=COST, **options)
    return client.do("throttle", key=key, max_burst=BURST - 1, count=1, period=86400, quantity=COST)


@pytest.mark.parametrize(("client", "case"), [
    pytest.param(name, case, id="-".join([name, case["fault"], *case["left"], *case.get("with", ()),
                                          *(f"{field}={case[field]}" for field in ("fallback", "undecided", "settle") if field in case)]))
    for name in DRIVERS for case in CASES["faults"] if case["fault"] != "cancelled" or name in CANCELLING], indirect=["client"])
def test_a_call_that_meets_a_fault(client, relays, nodes, case):
    kind, limits, options = case["fault"], list(case["left"]), case.get("with", {})
    first, *others = relays.addresses
    where = {"nodes": [first], "fallback": ",".join(others)} if case.get("fallback") else {"nodes": relays.addresses}

    def struck():
        """Repeats if a busy machine kept the request from being decided."""
        client.do("open", **where, **{name: case[name] for name in case.keys() & {"undecided"}},
                  timeout_ms=IMPATIENT_MS if kind in ("late", "stalled") else PATIENT_MS)
        fault, key = relays.arm("late" if kind == "cancelled" else kind), next(KEYS)
        if kind == "cancelled":
            answer = client.do("cancel", after_ms=IMPATIENT_MS, limit=limits[0], key=key, cost=COST, **options)
        elif len(limits) > 1:
            answer = client.do("acquire_all", parts=[{"limit": limit, "key": key, "cost": COST, **options} for limit in limits])
        else:
            answer = call(client, limits[0], key, **options)
        return fault.release() and (key, answer)

    key, answer = until(struck, "the request is decided")
    assert answer.items() >= (case.get("answer") or {"decided": False}).items()
    if "settle" in case:
        client.do("settle", cost=case["settle"])
    for step in ("counts", "close"):  # closing sends whatever the client still has to tell
        client.do(step)
        until(lambda: {limit: left(nodes[0], limit, key) for limit in limits} == case["left"], "the tokens are right")
    assert client.do("counts")["unsettled"] == 0


def opened(client, relays, timeout_ms=PATIENT_MS, **options):
    """Returns a new key."""
    client.do("open", nodes=relays.addresses, timeout_ms=timeout_ms, **options)
    return next(KEYS)


@pytest.mark.parametrize("undecided", ["admit", "refuse", None])
def test_a_call_is_withdrawn_unless_it_is_admitted(client, relays, undecided):
    def struck():
        key = opened(client, relays, IMPATIENT_MS, **({"undecided": undecided} if undecided else {}))
        if call(client, "once-bill", key)["decided"]:  # the client now knows that the limit has no slots
            fault = relays.arm("late")
            call(client, "once-bill", key)
            return fault.struck.wait(1) and fault
        return None

    fault = until(struck, "the request is sent")
    if undecided == "refuse":
        until(fault.is_withdrawn, "the client ends its sending side")
    else:
        until(lambda: any(b"BRIGADE.USED" in command for command in relays.commands), "the client stops waiting")
        assert not fault.is_withdrawn()
    fault.release()


def test_the_scope_of_an_undecided_call_is_billed(client, relays, nodes):
    def is_kept():
        """Repeats if a busy machine kept the request from its fault, or the scope from beginning in time."""
        key = opened(client, relays, IMPATIENT_MS)
        if not call(client, "once-quota", next(KEYS))["decided"]:  # the client now knows that the limit has no slots
            return False
        fault = relays.arm("stalled")
        client.do("call", limit="once-quota", key=key, cost=COST, seconds=0.2)
        is_open = fault.struck.is_set() and not fault.is_withdrawn()
        return fault.release() and is_open and left(nodes[0], "once-quota", key) == BURST - COST

    until(is_kept, "the request is not withdrawn")
    key, relays.is_down = opened(client, relays), True
    client.do("call", limit="once-bill", key=key, cost=COST)
    relays.is_down = False
    until(lambda: left(nodes[0], "once-bill", key) == BURST - COST, "the call is billed")


def test_a_program_that_fails_closed_and_asks_again_is_billed_once(client, relays, nodes):
    key, relays.is_down = opened(client, relays, undecided="refuse"), True
    client.do("each", limit="once-bill", keys=[key] * 20)
    relays.is_down = False
    assert call(client, "once-bill", key)["decided"]
    client.do("close")
    assert (left(nodes[0], "once-bill", key), client.do("counts")["unsettled"]) == (BURST - COST, 0)


@pytest.mark.parametrize("used", ["lambda: 30", "lambda cost=30: cost", "[30].pop", "lambda status: status - 170"])
def test_a_python_call_takes_its_cost_from_a_function_with_or_without_the_status(nodes, used):
    key = next(KEYS)
    program = f"""import brigade
client = brigade.Client("{HOST}:{nodes[0].ports['redis']}", timeout_ms={PATIENT_MS})
call = brigade.Call(client, "once-bill", client.acquire("once-bill", "{key}", cost={COST}, reserve=True), outgoing=False, used={used})
call.status = 200
call.end()"""
    subprocess.run([sys.executable, "-B", "-c", program], cwd=ROOT / "clients/python", check=True, timeout=PATIENCE)
    until(lambda: left(nodes[0], "once-bill", key) == BURST - 30, "it is settled")


def test_each_request_has_a_new_name(client, relays):
    key = opened(client, relays)
    relays.arm("lost")
    assert call(client, "once-bill", key, id=key)["repeated"] and not call(client, "once-bill", key).get("repeated")
    names = [re.search(rb"CALL\r\n.*\r\n(.*)\r\n", command)[1] for command in relays.commands if b"ACQUIRE" in command]
    assert len(set(names)) == len(names) >= 3


def test_settlements_and_reports_outlast_an_outage(client, relays, nodes):
    key = opened(client, relays, undecided="admit")
    assert call(client, "once-bill", key, reserve=True)["reservation"]
    relays.is_down = True
    assert not client.do("settle", cost=30)["settled"]
    for limit in ("once-slow", "once-bill", "once-quota"):
        client.do("each", limit=limit, keys=[key] * 300)  # more than one batch
    relays.is_down = False
    until(lambda: [left(nodes[0], limit, key) for limit in ("once-bill", "once-quota")] == [BURST - 330, BURST - 300], "all is billed")
    client.do("close")
    assert client.do("counts")["unsettled"] == 0


def test_a_settlement_that_does_not_take_effect_is_counted(client, relays, nodes):
    key = opened(client, relays)
    reservation = call(client, "once-bill", key, reserve=True)["reservation"]
    assert ask(nodes[0], {"reservation": reservation, "cost": 10}, "/v1/settle")[0] == 200
    assert not client.do("settle", cost=30)["settled"]
    assert client.do("counts")["unsettled"] == 1


def test_what_a_closed_client_could_not_tell_is_counted(client, relays):
    key, relays.is_down = opened(client, relays, undecided="admit"), True
    call(client, "once-bill", key)
    client.do("close")
    assert client.do("counts")["unsettled"] == 1


@pytest.mark.parametrize("kind", ["lost", "dropped", "unavailable", "late"])
def test_a_settlement_with_0_takes_an_undecided_call_back(client, relays, nodes, kind):
    def is_free():
        """Repeats if a busy machine made the settlement late."""
        key, fault = opened(client, relays, IMPATIENT_MS if kind == "late" else PATIENT_MS), relays.arm(kind)
        assert call(client, "once-bill", key)["admitted"]
        is_struck = fault.release()
        client.do("settle", cost=0)
        client.do("close")
        return is_struck and left(nodes[0], "once-bill", key) == BURST

    until(is_free, "the call is not billed")


def test_a_late_answer_does_not_repeat_a_report(client, relays):
    def reports(key):
        return sum(b"BRIGADE.USED" in command and f"\n{key}\r".encode() in command for command in relays.commands)

    def struck():
        key, fault = opened(client, relays, IMPATIENT_MS, undecided="refuse"), relays.arm("late")
        call(client, "once-quota", key)
        return fault.struck.wait(1) and until(lambda: reports(key), "the client stops waiting") and fault.release() and key

    key = until(struck, "the request is decided")
    client.do("close")
    assert reports(key) == 1


def test_a_slot_is_freed_whose_answer_comes_long_after_its_call(client, relays, nodes):
    def struck():
        client.do("open", nodes=relays.addresses[:1], timeout_ms=IMPATIENT_MS)
        fault, key = relays.arm("late"), next(KEYS)
        client.do("call", limit="once-slots", key=key, cost=COST, seconds=2.5)  # longer than a report waits for the answer
        return fault.release() and key

    key = until(struck, "the request is decided")
    until(lambda: left(nodes[0], "once-slots", key) == BURST - COST, "the slot is free")


def test_a_report_that_the_nodes_reject_is_counted(client, relays):
    key, relays.is_down = opened(client, relays, undecided="admit"), True
    call(client, "nosuch", key)
    relays.is_down = False
    until(lambda: client.do("counts")["unsettled"] == 1, "the report is dropped")


def test_a_flood_of_one_limit_does_not_crowd_out_the_reports_of_another(client, relays, nodes):
    key, relays.is_down = opened(client, relays, undecided="admit"), True
    call(client, "once-bill", key)
    client.do("each", limit="once-slow", keys=["k" * 60_000] * 600)  # more than the backlog holds
    assert client.do("counts")["unsettled"] > 0
    relays.is_down = False
    until(lambda: left(nodes[0], "once-bill", key) == BURST - COST, "the call is billed")


def test_a_full_backlog_keeps_the_reports_of_a_strict_limit(client, relays, nodes):
    key = opened(client, relays, undecided="admit")
    assert call(client, "once-bill", key)["decided"]
    relays.is_down = True
    call(client, "once-bill", key)
    for limit, calls in (("once-bill", 300), ("once-slow", 270)):  # together more than the backlog holds
        client.do("each", limit=limit, keys=["k" * 60_000] * calls)
    assert client.do("counts")["unsettled"] > 0
    relays.is_down = False
    until(lambda: left(nodes[0], "once-bill", key) == BURST - 2 * COST, "the oldest call is billed")


@pytest.mark.parametrize("name", DRIVERS)
def test_a_program_that_ends_reports_its_calls(drivers, relays, nodes, name):
    if name not in drivers:
        pytest.skip(f"{name} is not installed")

    def billed():
        """Repeats if a busy machine made the report late."""
        program, key = language_drivers.start(name), next(KEYS)
        opened(program, relays, undecided="admit")
        relays.arm("dropped")
        call(program, "once-bill", key, reserve=True)
        if name == "java":  # its program may go on after the end has begun
            program.do("settle")
        elif name == "go":  # it runs nothing at a program's end
            program.do("close")
        program.end()
        return left(nodes[0], "once-bill", key) == BURST - COST

    until(billed, "the call is billed at its estimate")


@pytest.mark.parametrize("client", ["java"], indirect=True)
def test_a_call_may_run_on_during_a_graceful_shutdown(client, relays, nodes):
    program = language_drivers.start(client.name)
    key = opened(program, relays)
    relays.arm("dropped")
    call(program, "once-bill", key, reserve=True)
    program.do("settle_at_exit", after_ms=4000, cost=30)  # later than a drain ends
    program.end()
    until(lambda: left(nodes[0], "once-bill", key) == BURST - 30, "the call is billed as it was settled")


@pytest.mark.parametrize("kind", ["lost", "late"])
def test_the_first_slot_of_a_limit_that_had_none_is_given_back(client, relays, nodes, kind):
    def struck():
        limit, key = f"once-{next(KEYS)}", next(KEYS)

        def declare(slots):
            nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{name: {limit}, per: key, rate: 1/d, burst: {BURST}{slots}}}]")

        declare("")
        client.do("open", nodes=relays.addresses, undecided="refuse", timeout_ms=IMPATIENT_MS if kind == "late" else PATIENT_MS)
        until(lambda: call(client, limit, next(KEYS))["decided"], "the client knows the limit")
        declare(", in_flight: 1, hold: 10m")
        fault = relays.arm(kind)
        call(client, limit, key)
        return fault.release() and (limit, key)

    limit, key = until(struck, "the request is decided")
    until(lambda: left(nodes[0], limit, key) == BURST, "the slot and the tokens are back")


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
def test_a_lost_slot_is_given_back_if_a_node_program_closes_its_client_at_once(relays, nodes):
    program = f"""const [, path, address, key] = process.argv;
        const client = new (require(path).Client)([address], {{timeoutMs: {PATIENT_MS}}});
        client.acquire('once-slots', {{key}}).then(() => client.close());"""

    def freed():
        """Repeats if a busy machine made the settlement late."""
        fault, key = relays.arm("lost"), next(KEYS)
        subprocess.run(["node", "-e", program, ROOT / "clients/node", relays.addresses[0], key], check=True, timeout=PATIENCE)
        return fault.release() and any(left(nodes[0], "once-slots", key) == BURST for _ in range(20))

    until(freed, "the slot and the tokens are back")


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
def test_a_node_program_need_not_await_a_charge(relays, nodes):
    program = f"""const [, path, address, key] = process.argv;
        const client = new (require(path).Client)(address, {{timeoutMs: {PATIENT_MS}}});
        client.peek('once-charged', {{key}}).then(() => {{
          client.acquire('once-charged', {{key, cost: {COST}, charge: true}});
          client.close();
        }});"""
    key = next(KEYS)
    subprocess.run(["node", "-e", program, ROOT / "clients/node", relays.addresses[0], key], check=True, timeout=PATIENCE)
    assert left(nodes[0], "once-charged", key) == BURST - COST


@pytest.mark.parametrize("client", CANCELLING, indirect=True)
def test_a_cancelled_call_leaves_the_queue(client, nodes):
    key = next(KEYS)
    client.do("open", nodes=[f"{HOST}:{nodes[0].ports['redis']}"], timeout_ms=PATIENT_MS)
    client.do("acquire", limit="once-waits", key=key, reserve=True)
    assert client.do("cancel", after_ms=IMPATIENT_MS, limit="once-waits", key=key, wait_ms=600_000)["cancelled"]
    client.do("settle", cost=1)
    until(lambda: left(nodes[0], "once-waits", key) == 1, "the slot is free")


@pytest.mark.parametrize("client", CANCELLING, indirect=True)
def test_a_charge_that_is_cancelled_before_it_is_sent_is_reported(client, relays, nodes):
    key = opened(client, relays)
    relays.greets.clear()
    assert client.do("cancel", after_ms=IMPATIENT_MS, limit="once-bill", key=key, cost=COST, charge=True)["cancelled"]
    relays.greets.set()
    until(lambda: left(nodes[0], "once-bill", key) == BURST - COST, "the charge is billed")


def knows_the_spread_limit(client, relays, limit, timeout_ms):
    """Opens a client whose last decision came from a node's share."""
    def has_share():
        opened(client, relays, timeout_ms)
        return call(client, limit, "")["source"] == "local"

    until(has_share, "a node decides from its share")


@pytest.mark.parametrize("kind", ["late", "late loss", "stalled", "lost"])
def test_a_spread_limit_is_not_asked_again_while_its_node_lives(client, relays, kind):
    def struck():
        """Repeats only if a busy machine kept the request from its node. Every try must pass the assertions."""
        knows_the_spread_limit(client, relays, "once-spread", PATIENT_MS if kind == "lost" else 2 * IMPATIENT_MS)
        fault = relays.arm(kind)
        answer = call(client, "once-spread", "")
        decided = fault.release()
        assert not answer["decided"]
        assert len(relays.decisions) <= 1
        return decided

    until(struck, "the request is decided")


def test_another_node_decides_a_spread_limit_when_its_node_crashes(client, relays):
    knows_the_spread_limit(client, relays, "once-spread", PATIENT_MS)
    fault = relays.arm("crash")
    answer = call(client, "once-spread", "")
    assert fault.struck.is_set()
    assert (answer["decided"], answer["admitted"], answer["reservation"], len(relays.decisions)) == (True, True, None, 1)


def test_a_crash_allows_no_second_charge_of_a_limit_that_has_got_an_owner(client, relays, nodes):
    limit = f"once-{next(KEYS)}"

    def declare(spread, source):
        nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{name: {limit}, rate: 1/d, burst: 3000000, spread: {spread}}}]")
        for node in nodes:
            until(lambda node=node: ask(node, {"limit": limit})[2].get("source") == source and left(node, limit), "it is served")

    declare("true", "local")
    knows_the_spread_limit(client, relays, limit, PATIENT_MS)
    declare("false", "home")
    relays.arm("late crash")
    assert not call(client, limit, "")["decided"]
    assert len(relays.decisions) <= 1


def route_id(node):
    with socket.create_connection(node.redis, PATIENCE) as connection, connection.makefile("rb") as reply:
        connection.sendall(b"CLIENT ROUTE once-slow\r\n")
        return [reply.readline() for _ in range(3)][2].strip()


def test_the_crash_of_a_supposed_owner_allows_no_second_charge(client, relays, nodes):
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    relays.leader = route_id(nodes[0])
    until(lambda: all(call(client, "once-slow", next(KEYS))["node"] == relays.addresses[0] for _ in range(5)), "it has the route")
    fault, key = relays.arm("late crash"), next(KEYS)
    assert not call(client, "once-slow", key)["decided"]
    assert not fault.release() or until(lambda: left(nodes[0], "once-slow", key), "the owner answers") == BURST - COST


def test_a_reservation_is_settled_without_a_cost(client, relays, nodes):
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    key = next(KEYS)
    assert call(client, "once-slow", key, reserve=True)["reservation"]
    assert "request_error" not in client.do("settle", outcome="ok")
    assert not client.do("settle", cost=0)["settled"]
    assert left(nodes[0], "once-slow", key) == BURST - COST


@pytest.mark.parametrize("client", ["python", "asyncio", "node", "java"], indirect=True)  # Go's Call has no cost
def test_a_call_with_a_reservation_refunds_what_it_did_not_use(client, relays, nodes):
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    key = next(KEYS)
    client.do("call", limit="once-slow", key=key, cost=COST, reserve=True, used=30)
    assert left(nodes[0], "once-slow", key) == BURST - 30


def test_an_address_becomes_the_key_of_its_visitor(client):
    for key, addresses in [*CASES["addresses"].items(), *((text, [text]) for text in CASES["no addresses"])]:
        assert client.do("addresses", keys=addresses)["keys"] == [key] * len(addresses)


def several(client, key, **options):
    return client.do("acquire_all", parts=[{"limit": "once-strict", "key": key, "cost": COST},
                                           {"limit": "once-quota", "key": key, "cost": COST, "reserve": True},
                                           {"limit": "once-slots", "key": key, "cost": COST}], **options)


def test_several_limits_are_charged_together_or_not_at_all(client, nodes):
    key = next(KEYS)
    client.do("open", nodes=[f"{HOST}:{node.ports['redis']}" for node in nodes], timeout_ms=PATIENT_MS)
    first, second = several(client, key), several(client, key, wait_ms=1)
    assert first["admitted"] and [bool(one["reservation"]) for one in first["results"]] == [False, True, True]
    assert [second[name] for name in ("decided", "admitted", "refused_by", "reason")] == [True, False, "once-slots", "no_slot"]
    until(lambda: [left(nodes[0], limit, key) for limit in ("once-strict", "once-quota")] == [BURST - COST] * 2, "it is charged once")
    wrong = client.do("acquire_all", parts=[{"limit": "once-quota", "key": key}, {"limit": "nosuch"}])
    assert wrong["request_error"] == "ERR" and "(limit nosuch)" in wrong["message"]


def test_several_limits_tell_their_headers(client, relays):
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    for case in CASES["headers"]:
        key = next(KEYS)
        headers = client.do("acquire_all", parts=[{"limit": limit, "key": key, "cost": COST} for limit in case["limits"]])["headers"]
        assert {name: re.sub(r"(?<=;[tw]=)\d+", "#", value) for name, value in headers.items()} | {"limits": case["limits"]} == case
