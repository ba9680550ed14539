"""examples/partner.py does what docs/waiting.md says, with real nodes and a mock partner."""

import concurrent.futures
import contextlib
import os
import pathlib
import re
import runpy
import subprocess
import sys
import textwrap
import time
from collections.abc import Callable, Iterator

import pytest
from lib.mock_partner import PAGE, REQUESTS, ROOT, TOKENS, Partner, page_files, serving
from lib.nodes import BRIGADE, HOST, PATIENCE, Node, ask, free_ports, until
from lib.shown_commands import missing_line, parts

LIMITS = page_files()["partner.yaml"]
Complete = Callable[..., str]


@pytest.fixture
def partner(shared_nodes: list[Node], tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Partner]:
    """Also puts the page's files into the current folder, and sets the variables that the page names."""
    for name, text in page_files().items():
        (tmp_path / name).write_text(text)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(ROOT / "clients/python")
    monkeypatch.setenv("LIMITER_NODES", ",".join(f"{HOST}:{node.ports['redis']}" for node in shared_nodes))
    with serving() as server:
        monkeypatch.setenv("PARTNER_URL", server.url)
        yield server


@contextlib.contextmanager
def program() -> Iterator[Complete]:
    names = runpy.run_path("partner.py")
    with names["client"]:
        yield names["complete"]


def declare(nodes: list[Node], limits: str = LIMITS) -> None:
    """At every node, so that all know them."""
    for node in nodes:
        node.cli("limit", "apply", "-", stdin=limits)


def test_the_limits_keep_to_the_rule() -> None:
    [(number, seconds)] = re.findall(r"rate: (\d+)/(\d+)s, window: sliding", LIMITS)
    [(rate, burst)] = re.findall(r"rate: (\d+)/m, burst: (\d+)", LIMITS)
    assert int(number) <= REQUESTS and int(seconds) > 60 and int(rate) + int(burst) <= TOKENS


def test_the_commands_print_what_the_page_shows(shared_nodes: list[Node], partner: Partner) -> None:
    declare(shared_nodes)
    environment = {**os.environ, "BRIGADE_NODE": shared_nodes[0].http, "PYTHONPATH": str(ROOT / "clients/python")}
    # These commands need the partner. They are fenced, so that client_documents runs only the page's others.
    [commands] = re.findall(r"```console\n(.*?)```", PAGE.read_text(), re.DOTALL)
    for _, shown, wanted in parts(textwrap.indent(commands, "    ")):
        first, *words = shown.split()
        done = subprocess.run([{"brigade": BRIGADE, "python3": sys.executable}[first], *words], env=environment,
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        assert done.returncode == 0 and missing_line(wanted, done.stdout) is None, done
    assert len(partner.served) == 1


def test_workers_wait_for_their_turns(shared_nodes: list[Node], partner: Partner) -> None:
    """Their estimates are twice the burst."""
    declare(shared_nodes)
    with program() as complete, concurrent.futures.ThreadPoolExecutor(6) as pool:
        assert list(pool.map(complete, "abcdef", [12_000, 20_000, 28_000] * 2)) == ["Hello."] * 6
    assert (len(partner.served), partner.refused) == (6, [])


def test_a_429_pauses_every_worker_and_each_try_pays_the_usual_cost(shared_nodes: list[Node], partner: Partner) -> None:
    # The tokens hardly refill, so that they can be counted.
    declare(shared_nodes, re.sub(r"partner-tokens, rate: \S+", "counted-tokens, rate: 1/h,", LIMITS))
    pathlib.Path("partner.py").write_text(page_files()["partner.py"].replace("partner-tokens", "counted-tokens"))

    def tokens_left() -> int:
        return int(ask(shared_nodes[0], {"limit": "counted-tokens", "cost": 0})[2]["remaining"])

    def is_paused() -> bool:
        return bool(ask(shared_nodes[1], {"limit": "partner-requests"})[2].get("reason") == "paused")

    before = tokens_left()
    partner.sudden_waits.append(50)
    with program() as first, program() as second, concurrent.futures.ThreadPoolExecutor(2) as pool:
        calls = [pool.submit(first, "first", 2000)]
        until(is_paused, "the first worker pauses the limit")
        calls.append(pool.submit(second, "second", 2000))
        with pytest.raises(RuntimeError, match="no turn: paused"):
            second("impatient", 2000, wait_ms=1000)
        assert not concurrent.futures.wait(calls, timeout=0.3).done and not partner.served
        shared_nodes[2].cli("unban", "partner-requests")
        assert [call.result(PATIENCE) for call in calls] == ["Hello."] * 2
        assert before - tokens_left() == 3 * (1 + 2000 // 4)
        before, learned = tokens_left(), next(call.tokens - 1 for call in partner.served if call.prompt == "first")
        first("again", 4000 + 2000)
        assert before - tokens_left() == 1 + 1000 + learned
    assert [call.prompt for call in partner.refused] == ["first"]


@pytest.mark.parametrize("kind", ["spread: true", "spread: false", "mode: strict"])
def test_refunds_that_do_not_fit_are_counted(shared_nodes: list[Node], kind: str) -> None:
    node, name = shared_nodes[0], "dropped-" + kind.split()[1]
    declare(shared_nodes, f"limits: [{{name: {name}, rate: 1000/s, {kind}}}]")
    reservation = until(lambda: ask(node, {"limit": name, "cost": 50, "reserve": True})[2].get("reservation"), "a reservation")
    time.sleep(0.5)  # the refill takes the room of the refund
    refunded = ask(node, {"reservation": reservation, "cost": 10}, "/v1/settle")[2]["refunded"]
    dropped = re.findall(rf'brigade_refunds_dropped_total{{limit="{name}"}} (\S+)', node.get("/metrics"))
    assert refunded + sum(map(float, dropped)) == pytest.approx(40)


def test_without_nodes_nobody_calls_the_partner(partner: Partner, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LIMITER_NODES", ",".join(f"{HOST}:{port}" for port in free_ports(3)))
    with program() as complete, pytest.raises(RuntimeError, match="no node decided"):
        complete("anybody?", 100, wait_ms=200)
    assert not partner.served and not partner.refused
