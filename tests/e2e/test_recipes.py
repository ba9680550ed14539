"""The login and the C++ program of examples/applications withstand parallel calls and faults. client_documents runs the others."""

import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import runpy
import signal
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import pytest
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.nodes import BRIGADE, HOST, PATIENCE, Node, cluster, until

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "clients/python"))
from brigade import Client  # noqa: E402

EXAMPLES = ROOT / "examples/applications"
PATIENT_MS = 1000 * PATIENCE
KEYS = (f"key{i}" for i in itertools.count())


@pytest.fixture(scope="module")
def users(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    path = tmp_path_factory.mktemp("users") / "users.yaml"
    path.write_text("anonymous: [operate]\nusers:\n")
    return path


@pytest.fixture(scope="module")
def token(users: pathlib.Path) -> str:
    return subprocess.check_output([BRIGADE, "user", "new", "shop", users, "--may", "decide"], text=True).strip()


@pytest.fixture(scope="module")
def nodes(users: pathlib.Path, token: str) -> Iterator[list[Node]]:
    with cluster(3, "--shards", "1", "--users", str(users), limits=(EXAMPLES / "limits.yaml").read_text()) as started:
        yield started


@pytest.fixture
def relays(nodes: list[Node]) -> Iterator[Relays]:
    for node in nodes:
        until(lambda node=node: peek(node, "login", "first")[0] and peek(node, "export", "first")[0], f"{node.name} serves")
    with contextlib.closing(Relays([node.redis for node in nodes])) as made:
        yield made


@pytest.fixture
def login() -> tuple[Any, str]:
    """The function, and the name of a new account."""
    program, name = runpy.run_path(str(EXAMPLES / "login.py")), next(KEYS)
    program["USERS"][name] = program["USERS"]["ann"]
    return program["log_in"], name


@pytest.mark.usefixtures("relays")  # which waits until all nodes serve
def test_parallel_guesses_get_five_tries_although_the_leader_crashes(nodes: list[Node], token: str, login: tuple[Any, str]) -> None:
    log_in, name = login
    leader = next(node for node in nodes if node.name == nodes[0].get("/v1/shards")["shards"][0]["leader"])
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(60) as pool:
        clients = [stack.enter_context(Client(f"{HOST}:{node.redis[1]}", token=token, timeout_ms=PATIENT_MS)) for node in nodes]

        def guesses() -> collections.Counter[int]:
            return collections.Counter(pool.map(lambda i: log_in(clients[i % 3], name.upper() if i % 2 else name, "wrong"), range(60)))

        statuses = guesses()
        assert 1 <= statuses[401] <= 5 and statuses[429]
        leader.end(signal.SIGKILL)
        statuses += guesses()
        leader.start()
        leader.await_ready()
        statuses += guesses()
        assert statuses[401] <= 5 and set(statuses) <= {401, 429, 503}
        assert until(lambda: {log_in(clients[0], name, "right")} - {503}, "a node decides") == {429}


def test_successes_never_lock_and_clear_the_failures(relays: Relays, token: str, login: tuple[Any, str]) -> None:
    log_in, name = login
    passwords = ["right"] * 10 + (["wrong"] * 4 + ["right"]) * 3
    with Client(relays.addresses, token=token, timeout_ms=PATIENT_MS) as client:
        assert [log_in(client, name, password) for password in passwords] == [200 if one == "right" else 401 for one in passwords]


def test_support_sees_and_lifts_a_lock_out_by_name(relays: Relays, nodes: list[Node], token: str, login: tuple[Any, str]) -> None:
    log_in, name = login
    with Client(relays.addresses, token=token, timeout_ms=PATIENT_MS) as client:
        assert [log_in(client, name, "wrong") for _ in range(6)][-1] == 429
        assert "refused" in nodes[0].run("explain", "login", "--key", name)[1].splitlines()[0]
        nodes[0].cli("reset", "login", "--key", name)
        assert log_in(client, name, "right") == 200


@pytest.mark.parametrize("options", [{}, {"undecided": "admit"}], ids=["default", "admit"])
def test_the_login_fails_closed_on_a_client_that_fails_open(relays: Relays, nodes: list[Node], token: str, login: tuple[Any, str],
                                                            options: dict[str, str]) -> None:
    log_in, name = login
    with Client(relays.addresses, token=token, timeout_ms=1000, **options) as client:
        fault = relays.arm("late")
        assert log_in(client, name, "right") == 503
        fault.release()
        relays.is_down = True
        assert log_in(client, name, "right") == 503 and client.acquire("address", name).admitted
        relays.is_down = False
        until(lambda: peek(nodes[0], "login", name, cost=5)[0], "neither try has counted")


@pytest.fixture(scope="module")
def limiter(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    if not pathlib.Path("/usr/include/hiredis").exists():
        pytest.skip("hiredis is not installed: run scripts/setup frameworks")
    folder = tmp_path_factory.mktemp("limiter")
    subprocess.run(["g++", "-std=c++23", "-Wall", "-Wextra", "-Werror", "-o", "limiter", EXAMPLES / "limiter.cc", "-lhiredis"],
                   cwd=folder, check=True)
    return folder / "limiter"


@pytest.mark.parametrize(("kind", "answer", "charges"), [
    ("behind", "admitted", 1), ("unavailable", "undecided", 0), ("lost", "undecided", 1), ("uncertain", "undecided", 1),
    ("late", "undecided", 1), ("crash", "undecided", 0), ("frozen", "undecided", 0)])
def test_the_cpp_program_fails_over_and_charges_once(limiter: pathlib.Path, relays: Relays, token: str, kind: str, answer: str,
                                                     charges: int) -> None:
    """After the fault, another node decides."""
    with subprocess.Popen([limiter, ",".join(relays.addresses)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "LIMITER_TOKEN": token}) as process:
        def asks(key: str) -> str:
            assert process.stdin and process.stdout
            print(key, file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        def meets_fault() -> bool:
            """Repeats while a busy machine misses the program's timeout."""
            key, fault = next(KEYS), relays.arm(kind)
            told = asks(key)
            relays.faults.clear()
            taken = sum(f"\n{key}\r".encode() in one.command for one in relays.exchanges)
            assert taken <= 1
            return fault.struck.is_set() and (told, taken) == (answer, charges)

        until(meets_fault, "the call meets its fault")
        until(lambda: asks(next(KEYS)) == "admitted", "a node decides")
