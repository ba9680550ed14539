"""In every language, a client whose connections are all taken passes them on fairly, and says what has held up a call."""

import contextlib
import re
from collections.abc import Iterator

import pytest
from lib.decisions import decided
from lib.faulty_relay import Relays
from lib.language_drivers import Driver
from lib.nodes import Node, until
from test_held_calls import exempt, screened
from test_many_waits import LONG_MS, SEATS, have_their_turn, slots_taken
from test_waiting_calls import KEYS, PATIENT_MS, client, nodes, relays

__all__ = ["client", "nodes", "relays"]  # fixtures

SPARE_SEATS = LANES = 16


def seated(relays: Relays) -> list[str]:
    """The keys of the calls that have got a seat, in order."""
    return [re.findall(rb"key\d+", command)[0].decode() for command in relays.commands.copy() if re.search(rb"\nWAIT\r\n.*\r\n\d{4}", command)]


def polls(relays: Relays, key: str) -> int:
    words = {b"BRIGADE.PEEK", b"REASON", b"wait-one", key.encode()}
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


def test_quiet_keys_and_backlogs_take_turns_at_a_seat(client: Driver, relays: Relays, nodes: list[Node]) -> None:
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
        passes_to(quiet)
        exempt(nodes[0], "wait-one", quiet)
        passes_to(second, turn=2)
        for key in keys:
            exempt(nodes[0], "wait-one", key)


def test_spare_seats_are_given_in_order(client: Driver, relays: Relays, nodes: list[Node]) -> None:
    keys, relays.promises_slots = [next(KEYS) for _ in range(5)], True
    client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
    with seats_taken(client, relays, nodes[0], SEATS + SPARE_SEATS - 1), slots_taken(nodes[0], keys):
        for key in keys:
            begin(client, key)
            until(lambda key=key: key in seated(relays) or polls(relays, key) > 4, "the call wants a spare seat")
        relays.promises_slots = False  # so no later poll can claim the seat
        for key in keys:
            until(lambda key=key: key in seated(relays), f"{key} gets the seat")
            exempt(nodes[0], "wait-one", key)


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
        for _ in range(LANES):
            stack.callback((fault := relays.arm("late")).release)
            begin(client, next(KEYS))
            until(fault.struck.is_set, "the call keeps its lane")
        refusal = client.do("acquire_all", parts=parts, wait_ms=1)
    assert refusal.items() >= {"decided": True, "admitted": False, "refused_by": "wait-one", "reason": "no_slot"}.items()
    assert [(one["source"], one.get("reason") or None) for one in refusal["results"]] == [("none", None), ("none", "no_slot")]
