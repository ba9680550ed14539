"""In every language, one node with an old users file fails no call, and a real mistake still raises an error."""

import contextlib
import functools
import hashlib
import itertools
import json
import pathlib
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

import pytest
from lib.client_cases import CASES
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.language_drivers import Driver
from lib.nodes import BRIGADE, HOST, Node, free_ports, running, until
from test_charged_once import BURST, COST, IMPATIENT_MS, left
from test_waiting_calls import PATIENT_MS, addresses, client

__all__ = ["client"]  # a fixture

LIMITS = f"limits: [{{name: bill, per: key, mode: strict, window: year, burst: {BURST}}}]"
AT_THE_FIRST = {"with other limits at the first": {"limits": ["other"]}, "with other keys at the first": {"keys": ["old:*"]},
                "that only reads at the first": {"may": ["read"]}}
KEYS = (f"eu:{i}" for i in itertools.count())


@functools.cache
def token_of(user: str) -> str:
    with tempfile.TemporaryDirectory() as folder:
        return subprocess.check_output([BRIGADE, "user", "new", user.replace(" ", "-"), f"{folder}/users", "--may", "decide"], text=True).strip()


def write_users(path: pathlib.Path, anonymous: list[str], users: dict[str, Any]) -> None:
    listed = [{"name": user.replace(" ", "-"), "secrets": [f"sha256:{hashlib.sha256(token_of(user).encode()).hexdigest()}"],
               "may": ["decide"], "keys": ["eu:*"], **own} for user, own in users.items()]
    path.write_text(json.dumps({"anonymous": anonymous, "users": listed}))


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    folder, ports = tmp_path_factory.mktemp("nodes"), free_ports(9)
    write_users(folder / "old", [], AT_THE_FIRST)
    write_users(folder / "new", ["operate"], {user: {} for user in [*AT_THE_FIRST, "unknown to the first"]})
    seeds = ",".join(f"{HOST}:{port}" for port in ports[:3])
    with running([Node(folder, f"n{i}", seeds, ports[i::3], "--shards", "1", "--users", folder / users)
                  for i, users in enumerate(["old", "new", "new"])]) as started:
        started[1].cli("limit", "apply", "-", stdin=LIMITS)
        for node in started[1:]:
            until(lambda node=node: peek(node, "bill", "first")[0], f"{node.name} serves")
        yield started


@pytest.fixture(scope="module")
def stand_ins(nodes: list[Node]) -> Iterator[dict[str, str]]:
    with socket.create_server((HOST, 0)) as silent:
        yield {"live": addresses(nodes)[1], "dead": f"{HOST}:{free_ports(1)[0]}", "silent": f"{HOST}:{silent.getsockname()[1]}"}


@pytest.mark.parametrize("case", CASES["outdated users"], ids=lambda case: "-".join(map(str, case.values())))
def test_a_call_that_the_first_node_rejects(client: Driver, nodes: list[Node], stand_ins: dict[str, str], case: dict[str, Any]) -> None:
    first, *others = addresses(nodes)
    others = [stand_ins[name] for name in case["others"]] if "others" in case else others
    client.do("open", nodes=[first], fallback=",".join(others), token=case["user"] and token_of(case["user"]),
              timeout_ms=IMPATIENT_MS if case["answer"] == "undecided" else PATIENT_MS)
    key = next(KEYS)
    for _ in range(3):
        answer = client.do("acquire", **{"limit": "bill", "key": key, "cost": COST, **case.get("with", {})})
        assert (answer.get("request_error") or ("decided" if answer["decided"] else "undecided")) == case["answer"], answer
    assert left(nodes[1], "bill", key) == BURST - 3 * COST * (case["answer"] == "decided")


@pytest.mark.parametrize("user", ["unknown to the first", *AT_THE_FIRST])
def test_every_kind_of_call_is_decided_in_any_order_of_the_nodes(client: Driver, nodes: list[Node], user: str) -> None:
    def met_the_first() -> bool:
        key = next(KEYS)
        client.do("open", nodes=addresses(nodes), token=token_of(user), timeout_ms=PATIENT_MS)
        assert client.do("acquire_all", parts=[{"limit": "bill", "key": key, "cost": COST, "reserve": True}])["decided"]
        assert client.do("settle", cost=30)["settled"]
        assert client.do("peek", limit="bill", key=key)["remaining"] == BURST - 30
        return bool(client.do("counts")["failovers"])

    until(met_the_first, "the client asks the first node first")


def test_the_backlog_goes_on_to_a_node_that_takes_it(client: Driver, nodes: list[Node]) -> None:
    """The first node takes the token and a PING, and rejects the report."""
    with contextlib.closing(Relays([node.redis for node in nodes])) as relays:
        first, *others = relays.addresses
        client.do("open", nodes=[first], fallback=",".join(others), token=token_of("with other limits at the first"),
                  timeout_ms=PATIENT_MS, undecided="admit")
        key, relays.unreachable = next(KEYS), set(others)
        relays.arm("unavailable").release()
        assert not client.do("acquire", limit="bill", key=key, cost=COST)["decided"]
        until(lambda: sum(b"USED" in one.command for one in relays.exchanges) > 1, "the only node in reach rejects the report twice")
        relays.unreachable = set()
        until(lambda: left(nodes[1], "bill", key) == BURST - COST, "the call is billed")
    assert client.do("counts")["unsettled"] == 0


@pytest.mark.parametrize("user", [*AT_THE_FIRST, "unknown to the first"])
def test_the_command_line_asks_the_next_node_too(nodes: list[Node], stand_ins: dict[str, str], tmp_path: pathlib.Path, user: str) -> None:
    (tmp_path / "token").write_text(token_of(user))
    key = next(KEYS)
    words = ("acquire", "bill", "--key", key, "--cost", str(COST), "--token-file", str(tmp_path / "token"), "--node")
    alone, beside_a_dead_one = (nodes[0].run(*words, listed) for listed in (nodes[0].http, f"{nodes[0].http},{stand_ins['dead']}"))
    assert alone[0] == 2 and beside_a_dead_one == alone
    assert nodes[0].run(*words, f"{nodes[0].http},{stand_ins['dead']},{nodes[1].http},{nodes[2].http}")[0] == 0
    assert left(nodes[1], "bill", key) == BURST - COST
