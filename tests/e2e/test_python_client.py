"""What only the Python package has: its types, its limits beside routes and slowapi. The programs are in python_client/."""

import contextlib
import http.client
import itertools
import os
import re
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from lib.decisions import peek
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.nodes import HOST, LIBRARIES, PATIENCE, Node, cluster, until
from test_recipes import EXAMPLES
from test_waiting_calls import KEYS, addresses, relays

__all__ = ["relays"]  # a fixture
pytestmark = pytest.mark.skipif(not INSTALLED["python"], reason=REASON)

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = ROOT / "tests/e2e/python_client"
LIMITS = """limits:
  - {name: quick, per: key, rate: 100/m, burst: 100}
  - {name: quota, per: key, mode: shared, window: year, burst: 100}
  - {name: bill, per: key, window: year, burst: 100, mode: strict}
  - {name: words, per: key, window: year, burst: 100, mode: strict}
  - {name: work, per: key, window: year, burst: 100, mode: strict}
  - {name: slot, per: key, in_flight: 1, hold: 10m}
  - {name: ceiling, adapt: {per: node, min: 1000/s}}
  - {name: once, per: key, rate: 1/d, burst: 1}
  - {name: paced, per: key, rate: 10/s, burst: 1, queue: {max_wait: 10m}}
"""
SITES = ["uvicorn --factory routes:fastapi_site", "gunicorn routes:flask_site()", "gunicorn routes:django_site()",
         "uvicorn --factory routes:django_asgi_site"]


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    with cluster(1, "--shards", "1", limits=LIMITS) as started:
        until(lambda: peek(started[0], "quick", "first", cost=10)[0], "the node serves")
        yield started


@contextlib.contextmanager
def serving(command: str, relays: Relays, folder: Path = PROGRAMS, **settings: str) -> Iterator[Callable[..., Any]]:
    """Gives a function that visits a path with these headers."""
    def visit(path: str, **headers: str) -> Any:
        with contextlib.closing(http.client.HTTPConnection(*address, PATIENCE)) as site:
            site.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
            reply = site.getresponse()
            reply.text = reply.read().decode()
            return reply

    environment = {**os.environ, "PYTHONPATH": f"{LIBRARIES}/python:{ROOT}/clients/python", "PYTHONDONTWRITEBYTECODE": "1",
                   "NODES": relays.addresses[0], **settings}
    with socket.create_server((HOST, 0)) as listening:
        address, file = listening.getsockname(), listening.fileno()
        flags = [f"--fd={file}"] if command.startswith("uvicorn") else [f"--bind=fd://{file}", "--no-control-socket", "--timeout=0"]
        server = subprocess.Popen([sys.executable, "-m", *command.split(), *flags], cwd=folder, env=environment, pass_fds=[file])
    visit.address = address  # type: ignore[attr-defined]
    with server:
        try:
            yield visit
        finally:
            server.terminate()


def await_left(node: Node, key: str, **tokens: int) -> None:
    until(lambda: {limit: peek(node, limit, key)[1] for limit in tokens} == tokens, f"{key} has {tokens}")


def limits_shown(reply: Any) -> list[str]:
    return re.findall(r'"(\w+)"', reply.headers["RateLimit"])


@pytest.mark.parametrize("site", SITES)
def test_what_a_route_refuses_is_not_billed(site: str, relays: Relays, nodes: list[Node]) -> None:
    def reserved() -> int:
        return [command for command in relays.commands if b"ACQUIRE" in command and b"quick" in command][-1].count(b"RESERVE")

    spent, fresh, unheard = itertools.islice(KEYS, 3)
    nodes[0].cli("acquire", "once", "--key", spent)
    with serving(site, relays, OUTER="1") as visit:
        replies = [visit("/once", x_user=user) for user in (spent, fresh, fresh)]
        assert [reply.status for reply in replies] == [429, 200, 429]
        assert all(limits_shown(reply) == ["quick", "quota", "bill", "words", "once"] for reply in replies)
        await_left(nodes[0], spent, quota=100, bill=100, words=100)
        await_left(nodes[0], fresh, quota=99, bill=99, words=99)
        until(lambda: visit("/once", x_user=spent) and reserved() == 2, "a short rate and a strict quota need no settlement")
        await_left(nodes[0], spent, quota=100, bill=100, words=100)
        relays.is_down = True
        assert [visit("/once", x_user=unheard).status for _ in range(3)] == [200, 429, 429]
        relays.is_down = False
        await_left(nodes[0], unheard, bill=99, words=99)
    await_left(nodes[0], unheard, bill=99, words=99)


def test_an_own_acquire_reserves_its_quota_and_a_ceiling_does_not(relays: Relays, nodes: list[Node]) -> None:
    user = next(KEYS)
    with serving("gunicorn routes:own_acquire_site()", relays, OUTER="") as visit:
        assert [visit("/once", x_user=user).status for _ in range(3)] == [200, 429, 429]
        await_left(nodes[0], user, quota=99)
    assert b"RESERVE" not in [command for command in relays.commands if b"ACQUIRE" in command and b"ceiling" in command][-1]


@pytest.mark.parametrize("outer", ["", "1"], ids=["alone", "behind a middleware"])
@pytest.mark.parametrize("site", SITES)
def test_a_route_answers_and_settles_as_a_middleware(site: str, outer: str, relays: Relays, nodes: list[Node]) -> None:
    with serving(site, relays, OUTER=outer) as visit:
        replies = [visit("/once", x_user=user) for user in ["nobody"] * 2 + [next(KEYS)] * 2]
        assert [reply.status for reply in replies] == [401, 401, 200, 429]
        assert [limits_shown(reply)[-1] for reply in replies[2:]] == ["once"] * 2
        refusal = replies[-1]
        assert (refusal.text, refusal.headers["Brigade-Reason"]) == ('{"limit": "once"}', "empty") and int(refusal.headers["Retry-After"]) > 1
        for how, used, status, cost in (("plain", "3", 200, 3), ("stream", "4", 200, 4), ("missing", "", 404, 0), ("failing", "", 500, 0)):
            user = next(KEYS)
            assert visit(f"/work/{how}", x_user=user, x_used=used).status == status
            await_left(nodes[0], user, work=100 - cost, slot=1)


def test_an_invalid_request_is_free_only_for_a_limit_with_used(relays: Relays, nodes: list[Node]) -> None:
    with serving(SITES[0], relays, OUTER="1") as visit:
        user = next(KEYS)
        assert visit("/numbered?number=x", x_user=user).status == 422
        await_left(nodes[0], user, work=100, slot=1)
    await_left(nodes[0], user, bill=99, once=0)


def test_the_api_of_the_recipes_is_limited_also_in_an_outage(relays: Relays, nodes: list[Node], tmp_path: Path) -> None:
    nodes[0].cli("limit", "apply", "-", "--yes", stdin=(EXAMPLES / "limits.yaml").read_text())
    until(lambda: peek(nodes[0], "user", "first", cost=10)[0], "the node serves the recipes")
    program, changes = re.subn(r'"[\d.:,]+7421"', f'"{relays.addresses[0]}", timeout_ms=60_000', (EXAMPLES / "api.py").read_text())
    assert changes == 1
    (tmp_path / "api.py").write_text(program)
    visits = [("/export", "wrong"), *[("/export", "s3cret")] * 3, ("/me", "s3cret"), ("/", "wrong")]
    with serving("uvicorn api:app", relays, tmp_path) as visit:
        for relays.is_down in (False, True):
            assert [visit(path, authorization=f"Bearer {token}").status for path, token in visits] == [401, 200, 200, 429, 200, 200]
        relays.is_down = False


@pytest.mark.parametrize(("fallback", "passed"), [("", 3), ("2/day", 2)])
def test_the_fallback_of_slowapi_begins(relays: Relays, fallback: str, passed: int) -> None:
    with serving("uvicorn slow:app", relays, FALLBACK=fallback) as visit:
        assert [visit(f"/{passed}").status for _ in range(5)] == [200] * 3 + [429] * 2
        relays.is_down = True
        assert [visit(f"/{passed}").status for _ in range(5)] == [200] * passed + [429] * (5 - passed)


def test_a_child_under_gevent_leaves_its_parents_answers_alone(nodes: list[Node]) -> None:
    environment = {**os.environ, "PYTHONPATH": f"{LIBRARIES}/python:{ROOT}/clients/python", "PYTHONDONTWRITEBYTECODE": "1"}
    said = subprocess.check_output([sys.executable, PROGRAMS / "forking.py", *addresses(nodes)], env=environment, text=True, timeout=PATIENCE)
    assert said == "10 admitted, 0 failovers\n"


def test_a_program_passes_mypy_strict_with_the_built_package(tmp_path: Path) -> None:
    def run(*words: str, folder: Path = tmp_path) -> None:
        subprocess.run([sys.executable, *words], cwd=folder, env={**os.environ, "PYTHONPATH": f"{LIBRARIES}/python:{tmp_path}/lib"}, check=True)

    shutil.copytree(ROOT / "clients/python", tmp_path / "source")
    run("-c", "import setuptools; setuptools.setup()", "-q", "build_py", "--build-lib", "../lib", folder=tmp_path / "source")
    shutil.copy(PROGRAMS / "typed.py", tmp_path)
    run("-m", "mypy", "--strict", "typed.py")
