"""In every language, a client whose connections are all taken passes them on fairly, and says what has held up a call."""

import concurrent.futures
import contextlib
import re
import threading
from collections.abc import Iterator

import pytest
from lib.decisions import decided
from lib.faulty_relay import Relays
from lib.language_drivers import Driver
from lib.nodes import PATIENCE, Node, Redis, ask, until
from test_held_calls import exempt, outlook, screened
from test_many_waits import LONG_MS, SEATS, have_their_turn, slots_taken
from test_waiting_calls import KEYS, PATIENT_MS, client, nodes, relays

__all__ = ["client", "nodes", "relays"]  # fixtures

SPARE_SEATS = LANES = 16


def seated(relays: Relays) -> list[str]:
    """The keys of the calls that have got a seat, in order."""
    return [re.findall(rb"key\d+", command)[0].decode() for command in relays.commands.copy()
            if re.search(rb"\nWAIT\r\n.*\r\n\d{4}", command) and b"\nSTAY\r" not in command]


def visits(relays: Relays, key: str) -> int:
    return sum({b"STAY", key.encode()} <= set(command.split()) for command in relays.commands.copy())


def polls(relays: Relays, key: str, limit: str = "wait-one") -> int:
    words = {b"BRIGADE.PEEK", b"REASON", limit.encode(), key.encode()}
    return sum(words <= set(command.split()) for command in relays.commands.copy())


def begin(client: Driver, key: str) -> None:
    client.do("begin_all", parts=[{"limit": "wait-one", "key": key}], wait_ms=LONG_MS)


@contextlib.contextmanager
def seats_taken(client: Driver, relays: Relays, node: Node, count: int) -> Iterator[None]:
    keys = [next(KEYS) for _ in range(count)]
    with slots_taken(node, keys):
        client.do("begin_batch", limit="wait-one", keys=keys, wait_ms=LONG_MS)
        until(lambda: set(seated(relays)) >= set(keys), "the seats are taken")
        yield
    assert have_their_turn(*client.do("end_batch")["decisions"])


def test_seats_go_by_arrival_and_a_backlog_arrives_call_by_call(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    def passes_to(key: str, turn: int = 1) -> None:
        until(lambda: seated(relays).count(key) >= turn, f"{key} gets the seat")

    first, second, quiet, later, spare = keys = [next(KEYS) for _ in range(5)]
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with seats_taken(client, relays, nodes[0], SEATS - 1), slots_taken(nodes[0], [quiet, later, spare]):
        with slots_taken(nodes[0], [second]):
            with slots_taken(nodes[0], [first]):
                begin(client, first)
                passes_to(first)
                relays.promises_slots = True
                begin(client, spare)
                passes_to(spare)
                relays.promises_slots = False
                for key in (first, second, second):
                    with screened(relays):
                        begin(client, key)
            passes_to(second)
        passes_to(first, turn=2)
        for key in (quiet, later):
            begin(client, key)
            until(lambda key=key: polls(relays, key), "the call polls")
        exempt(nodes[0], "wait-one", first)
        passes_to(second, turn=2)
        exempt(nodes[0], "wait-one", second)
        passes_to(quiet)
        assert later not in seated(relays)
        for key in keys:
            exempt(nodes[0], "wait-one", key)


def test_spare_seats_go_to_the_first_and_the_latest_call_in_turn(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    keys, relays.promises_slots = [next(KEYS) for _ in range(5)], True
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with seats_taken(client, relays, nodes[0], SEATS + SPARE_SEATS - 1), slots_taken(nodes[0], keys):
        for key in keys:
            begin(client, key)
            until(lambda key=key: key in seated(relays) or polls(relays, key) > 4, "the call wants a spare seat")
        relays.promises_slots = False  # so no later poll can claim the seat
        for key in (keys[i] for i in (0, 4, 1, 3, 2)):
            until(lambda key=key: key in seated(relays), f"{key} gets the seat")
            exempt(nodes[0], "wait-one", key)


def test_a_quiet_call_keeps_its_arrival_while_it_has_no_seat(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    part, seat = {"limit": "wait-minute", "key": next(KEYS)}, next(KEYS)
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with seats_taken(client, relays, nodes[0], SEATS - 1), concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        stack.callback(exempt, nodes[0], **part)
        with slots_taken(nodes[0], [seat]):
            begin(client, seat)
            until(lambda: seat in seated(relays), "the last seat is taken")
            decided(nodes[0], part)
            quiet = pool.submit(client.do, "acquire", **part, wait_ms=LONG_MS)
            until(lambda: polls(relays, part["key"], "wait-minute") > 1, "the call polls")
            later = pool.submit(ask, nodes[0], {**part, "wait_ms": LONG_MS})
            until(lambda: outlook(nodes[0], **part)[1] > 60_000, "another process waits")
        until(lambda: outlook(nodes[0], **part)[1] > 120_000, "both wait at the node")
        nodes[0].cli("reset", "wait-minute", "--key", part["key"])
        assert concurrent.futures.wait([quiet, later], PATIENCE, concurrent.futures.FIRST_COMPLETED).done == {quiet}
    assert have_their_turn(quiet.result())


def test_the_latest_quiet_key_does_not_queue_for_a_lane(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    keys, faults = [next(KEYS) for _ in range(4)], []
    client.do("open", nodes=relays.addresses[:1], timeout_ms=PATIENT_MS)
    with seats_taken(client, relays, nodes[0], SEATS), contextlib.ExitStack() as stack:
        for _ in range(LANES):
            faults.append(relays.arm("late"))
            stack.callback(faults[-1].release)
            begin(client, next(KEYS))
            until(faults[-1].struck.is_set, "the call keeps its lane")
        for key in keys:
            with screened(relays):
                begin(client, key)
        faults[0].release()
        until(lambda: all(polls(relays, key) for key in keys), "all have polled")
    polled = [key for words in map(bytes.split, relays.commands) for key in keys if b"REASON" in words and key.encode() in words]
    assert keys[-1] in polled[:2] and keys[0] in polled[:2]


def test_another_process_cannot_starve_a_key_of_its_slot(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    def compete() -> None:
        while not ended.is_set():
            if reservation := ask(nodes[0], part)[2].get("reservation"):
                turns.append(ended.wait(0.05))
                ask(nodes[0], {"reservation": reservation}, "/v1/settle")

    part, ended, turns = {"limit": "wait-one", "key": next(KEYS), "wait_ms": PATIENT_MS}, threading.Event(), []
    stuck = [next(KEYS) for _ in range(2 * SEATS)]
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with slots_taken(nodes[0], stuck), concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        stack.callback(ended.set)
        client.do("begin_batch", limit="wait-one", keys=stuck, wait_ms=LONG_MS)
        until(lambda: len(seated(relays)) >= SEATS, "all seats are taken")
        for _ in range(4):
            pool.submit(compete)
        until(lambda: len(turns) > 4, "the others wait")
        assert have_their_turn(client.do("acquire", **part, reserve=True))
        client.do("settle")
    assert have_their_turn(*client.do("end_batch")["decisions"])


@pytest.mark.parametrize("is_old", [False, True], ids=["new node", "old node"])
def test_a_visit_is_no_refusal(client: Driver, relays: Relays, nodes: list[Node], is_old: bool) -> None:
    key, relays.rejects_waited = next(KEYS), is_old
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with seats_taken(client, relays, nodes[0], SEATS), concurrent.futures.ThreadPoolExecutor() as pool:
        with slots_taken(nodes[0], [key], "wait-ban"):
            asked = pool.submit(client.do, "acquire", limit="wait-ban", key=key, wait_ms=LONG_MS)
            until(lambda: key in seated(relays) if is_old else visits(relays, key) > 2, "the call waits at a node")
        assert have_their_turn(asked.result())


def test_a_node_withdraws_a_request_after_its_stay(nodes: list[Node]) -> None:
    for node, key in zip(nodes, KEYS, strict=False):
        redis, words = Redis(node.redis), ["wait-one", "KEY", key, "WAIT", str(LONG_MS), "STAY", "50"]
        with slots_taken(node, [key]):
            for command in ("BRIGADE.ACQUIRE", "BRIGADE.ACQUIREALL"):
                assert b"".join(redis.ask(command, *words, lines=6)) == b"*5\r\n:0\r\n:0\r\n:-1\r\n$4\r\nnone\r\n$-1\r\n"
        assert redis.ask("BRIGADE.ACQUIRE", *words[:-1], str(PATIENT_MS), lines=1)[1] == b":1\r\n"
    for option in ("AGE", "STAY"):
        assert Redis(nodes[0].redis).ask("BRIGADE.ACQUIRE", *words[:3], option, "-1", lines=0)[0].startswith(f"-ERR {option}: expected".encode())


@pytest.mark.parametrize(("limit", "cost", "reason"), [("wait-brief", 1, "no_slot"), ("wait-never", 10, "empty")])
def test_max_wait_holds_for_several_limits_without_a_seat(client: Driver, relays: Relays, nodes: list[Node], limit: str, cost: int, reason: str) -> None:
    key = next(KEYS)
    parts = [{"limit": "wait-rate", "key": key}, {"limit": limit, "key": key, "cost": cost}]
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    decided(nodes[0], parts[1])
    with seats_taken(client, relays, nodes[0], SEATS):
        client.do("begin_all", parts=parts, wait_ms=3600_000)
        until(lambda: any(reason.encode() in one.answer for one in relays.exchanges.copy() if b"ACQUIREALL" in one.command), "a node refuses the call")


@pytest.mark.parametrize("has_seat", [True, False], ids=["after a refusal", "after a poll"])
def test_a_call_that_expires_unsent_names_the_limit_in_its_way(client: Driver, relays: Relays, nodes: list[Node], has_seat: bool) -> None:
    key = next(KEYS)
    parts = [{"limit": "wait-rate", "key": key}, {"limit": "wait-one", "key": key}]
    client.do("open", nodes=relays.addresses[:1], timeout_ms=3000)
    decided(nodes[0], parts[1])
    if has_seat:
        client.do("begin_all", parts=parts, wait_ms=LONG_MS)
        until(lambda: seated(relays), "the call has a seat")
    with seats_taken(client, relays, nodes[0], SEATS - has_seat), contextlib.ExitStack() as stack:
        stack.callback(exempt, nodes[0], "wait-one", key)
        if has_seat:
            until(lambda: client.do("acquire_all", parts=parts, wait_ms=1)["reason"] == "no_slot", "a node refuses a call")
            client.do("acquire_all", parts=[{**parts[0], "cost": 5000}, parts[1]], wait_ms=1)
        else:
            client.do("begin_all", parts=parts, wait_ms=LONG_MS)
            until(lambda: polls(relays, key) > 1, "a poll is refused")
            stack.callback((fault := relays.arm("late")).release)
            until(fault.struck.is_set, "its visit lasts")
        for _ in range(LANES):
            stack.callback((fault := relays.arm("late")).release)
            begin(client, next(KEYS))
            until(fault.struck.is_set, "the call keeps its lane")
        refusal = client.do("acquire_all", parts=parts, wait_ms=1)
    assert refusal.items() >= {"decided": True, "admitted": False, "refused_by": "wait-one", "reason": "no_slot"}.items()
    assert [(one["source"], one.get("reason") or None) for one in refusal["results"]] == [("none", None), ("none", "no_slot")]
