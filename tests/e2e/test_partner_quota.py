"""examples/ai_api/provider.py keeps within a mock provider's limits, on real nodes."""

import concurrent.futures
import contextlib
import pathlib
import re
import runpy
import time
from collections.abc import Callable, Iterator

import pytest
from lib.decisions import peek
from lib.mock_partner import EXAMPLE, REQUESTS, ROOT, TOKENS, Partner, serving
from lib.nodes import HOST, PATIENCE, Node, ask, free_ports, until

LIMITS = (EXAMPLE / "limits.yaml").read_text()
USED = 100  # tokens of each reply
Complete = Callable[..., str]


@pytest.fixture
def name(request: pytest.FixtureRequest) -> str:
    """A test's limits are NAME-requests and NAME-tokens."""
    return str(request.node.name)[:40]


@pytest.fixture
def partner(shared_nodes: list[Node], name: str, tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Partner]:
    """Also declares the limits, puts the program into the current folder, and sets its variables."""
    own = [line.replace("provider-", f"{name}-") for line in LIMITS.splitlines() if "name: provider-" in line]
    declare(shared_nodes, "\n".join(["limits:", *own]))
    (tmp_path / "provider.py").write_text((EXAMPLE / "provider.py").read_text().replace("provider-", f"{name}-"))
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(ROOT / "clients/python")
    monkeypatch.setenv("LIMITER_NODES", ",".join(f"{HOST}:{node.ports['redis']}" for node in shared_nodes))
    with serving() as server:
        server.reply_tokens = lambda _: USED
        monkeypatch.setenv("PROVIDER_URL", server.url)
        yield server


@contextlib.contextmanager
def program() -> Iterator[Complete]:
    names = runpy.run_path("provider.py")
    with names["client"]:
        yield lambda *arguments, **options: "".join(text for text, _ in names["complete"](*arguments, **options))


def declare(nodes: list[Node], limits: str) -> None:
    """At every node, so that all know them."""
    for node in nodes:
        node.cli("limit", "apply", "-", stdin=limits)


def test_the_limits_are_the_providers() -> None:
    assert re.findall(r"name: provider-\w+, rate: (\d+)/61s, window: sliding", LIMITS) == [str(REQUESTS), str(TOKENS)]


def test_refunds_let_waiting_calls_in(shared_nodes: list[Node], partner: Partner, name: str) -> None:
    """Two estimates fit into the window. Without refunds, the third call would wait for a minute."""
    partner.may_end.clear()
    with program() as complete, concurrent.futures.ThreadPoolExecutor(4) as pool:
        calls = [pool.submit(complete, prompt, 250_000) for prompt in "abcd"]
        until(lambda: len(partner.served) == 2, "two calls run")
        assert not concurrent.futures.wait(calls, timeout=0.3).done and len(partner.served) == 2
        partner.may_end.set()
        assert [call.result(PATIENCE) for call in calls] == ["Hello."] * 4
    assert not partner.refused and partner.served[-1].at - partner.served[0].at < 60
    assert peek(shared_nodes[0], f"{name}-tokens") == (True, TOKENS - 4 * USED)


def test_a_call_that_breaks_off_keeps_its_estimate(shared_nodes: list[Node], partner: Partner, name: str) -> None:
    partner.may_end.clear()
    names = runpy.run_path("provider.py")
    with names["client"], contextlib.closing(names["complete"]("", 250_000)) as pieces:
        assert next(pieces) == ("Hel", USED // 2)
    assert peek(shared_nodes[0], f"{name}-tokens") == (True, TOKENS - 250_000)


def test_a_429_pauses_every_worker_and_costs_no_tokens(shared_nodes: list[Node], partner: Partner, name: str) -> None:
    def is_paused() -> bool:
        return bool(ask(shared_nodes[1], {"limit": f"{name}-requests"})[2].get("reason") == "paused")

    partner.sudden_waits.append(50)
    with program() as first, program() as second, concurrent.futures.ThreadPoolExecutor(2) as pool:
        calls = [pool.submit(first, "a", 2000)]
        until(is_paused, "the first worker pauses the limit")
        calls.append(pool.submit(second, "b", 2000))
        with pytest.raises(Exception, match=r"^paused$"):
            second("impatient", 2000, wait_ms=1000)
        assert not concurrent.futures.wait(calls, timeout=0.3).done and not partner.served
        shared_nodes[2].cli("unban", f"{name}-requests")
        assert [call.result(PATIENCE) for call in calls] == ["Hello."] * 2
    assert [call.prompt for call in partner.refused] == ["a"]
    until(lambda: peek(shared_nodes[0], f"{name}-tokens") == (True, TOKENS - 2 * USED), "only the two replies count")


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
    with program() as complete, pytest.raises(Exception, match="no node decided"):
        complete("anybody?", 100, wait_ms=200)
    assert not partner.served and not partner.refused
