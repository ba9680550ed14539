"""Python's middlewares and `call` make the limits count the real cost, and show it in one set of headers. The sites are in python_client/costs.py."""

import asyncio
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import sys
import threading
import time
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest
from lib.decisions import decided, peek
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.nodes import PATIENCE, Node, ask, cluster, until
from test_python_client import await_left, serving
from test_waiting_calls import KEYS, relays

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "clients/python"))

from brigade import AsyncClient, Client, Limit, _backlog, _renewals, set_used
from brigade._calls import end_calls
from brigade._http import HttpLimit
from brigade._local_buckets import STEPS, SlidingWindow, Terms
from brigade._route_limits import Reserving, call_off, note_verdict

__all__ = ["relays"]  # a fixture
pytestmark = pytest.mark.skipif(not INSTALLED["python"], reason=REASON)

LIMITS = """limits:
  - {name: quick, per: key, rate: 1/30s, burst: 100}
  - {name: window, per: key, rate: 100/10m, window: sliding}
  - {name: quota, per: key, mode: shared, window: year, burst: 100}
  - {name: bill, per: key, window: year, burst: 50}
  - {name: words, per: key, window: year, burst: 100}
  - {name: money, per: key, window: year, burst: 100}
  - {name: once, per: key, rate: 1/d, burst: 1}
  - {name: tiered, per: key, rate: 100/m, keys: {slow: {rate: 10/d, burst: 10}}}
  - {name: closed, per: key, rate: 0, keys: {fast: {rate: 10/50m, burst: 10}}}
"""
SITES = ["uvicorn --factory costs:fastapi_site", "gunicorn costs:flask_site()", "gunicorn costs:django_site()", "uvicorn --factory costs:django_asgi_site"]
PATIENT_MS = 1000 * PATIENCE


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    with cluster(1, "--shards", "1", limits=LIMITS) as started:
        until(lambda: peek(started[0], "once", "first")[0], "the node serves")
        yield started


def sent(relays: Relays, name: str) -> list[list[str]]:
    """The words of each such command."""
    return [words for command in relays.commands if (words := command.decode().split("\r\n")[2::2])[0] == f"BRIGADE.{name}"]


def bill(node: Node, limit: str, key: str) -> int:
    return sum(one["used"] for one in json.loads(node.cli("usage", limit, "--json"))["keys"] if one["key"] == key)


def x_ratelimit(reply: Any, suffix: str = "") -> list[list[str] | None]:
    return [reply.headers.get_all(f"X-RateLimit-{name}{suffix}") for name in ("Limit", "Remaining", "Reset")]


@pytest.mark.parametrize("site", SITES)
def test_a_failed_request_costs_a_quota_only_what_was_reported(site: str, relays: Relays, nodes: list[Node]) -> None:
    """The first request finds the limits' traits unknown."""
    cases = [("throws", 0, 0), ("status=503", 0, 0), ("status=500&used=3", 0, 3), ("status=404", 1, 0), ("status=200", 1, 10),
             ("breaks", 1, 10), ("used=3&breaks", 1, 3), ("used=3&last=40", 1, 40), *[("early", 0, 0)] * site.startswith("gunicorn")]
    with serving(site, relays) as visit:
        for query, fixed, words in cases:
            user = next(KEYS)
            with contextlib.suppress(http.client.HTTPException, ConnectionError):
                visit(f"/?{query}", x_user=user)
            await_left(nodes[0], user, money=99, window=99, quota=100 - fixed, bill=50 - fixed, words=100 - words)
    assert [words.count("RESERVE") for words in sent(relays, "ACQUIREALL")] == [6] + [3] * (len(cases) - 1)
    assert len(sent(relays, "USED")) == sum(not fixed for _, fixed, _ in cases[1:]), "a strict quota needs one message for each failure"


@pytest.mark.parametrize("site", SITES)
def test_a_refusal_of_a_route_is_refunded_although_its_page_fails(site: str, relays: Relays, nodes: list[Node]) -> None:
    with serving(site, relays, ROUTE="1") as visit:
        for user in (next(KEYS), next(KEYS)):
            decided(nodes[0], {"limit": "once", "key": user})
            reply = visit("/once", x_user=user)
            assert (reply.status, reply.headers["Brigade-Limit"]) == (429, "once")
            await_left(nodes[0], user, window=100, quota=100, bill=50, words=100, money=100)
    assert sent(relays, "ACQUIREALL")[2].count("RESERVE") == 4, "neither the short rate nor the strict quota"


@pytest.mark.parametrize("site", SITES)
def test_a_response_has_one_set_of_x_ratelimit_headers(site: str, relays: Relays) -> None:
    with serving(site, relays, X_RATELIMIT="unix") as visit:
        for theirs in ("", "?theirs=4321", "?theirs=many"):
            begun, reply = time.time(), visit(f"/{theirs}", x_user=next(KEYS))
            assert x_ratelimit(reply)[:2] == [["50"], ["49"]] and x_ratelimit(reply, "-words")[:2] == [["100"], ["90"]]
            assert [int(reset) > begun for reset in reply.headers.get_all("X-RateLimit-Reset")] == [True]
            assert all('"words"' in reply.headers[name] and "money" not in reply.headers[name] for name in ("RateLimit", "RateLimit-Policy"))
        assert x_ratelimit(visit("/?theirs=7", x_user=next(KEYS))) == [["5000"], ["7"], None]


def test_a_hidden_limit_still_names_its_refusal(relays: Relays) -> None:
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client:
        key = next(KEYS)
        limiter = HttpLimit(client, limits=[Limit("once", lambda _: key, headers=False)], x_ratelimit=True)
        assert [sorted(limiter._judge(None, "/").headers) for _ in range(2)] == [[], ["Brigade-Limit", "Brigade-Reason", "Retry-After"]]


def test_a_free_request_passes_a_quota_that_is_used_up(relays: Relays, nodes: list[Node]) -> None:
    decided(nodes[0], {"limit": "quota", "key": (key := next(KEYS)), "cost": 100})
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client:
        assert HttpLimit(client, limits=[Limit("quota", lambda _: key, cost=0)])._judge(None, "/").status is None


@pytest.mark.parametrize("suffix", ["", "tokens", "-", "-a b", "-a\r\n", "-" + "a" * 33])
def test_a_wrong_suffix_is_an_error(suffix: str) -> None:
    with pytest.raises(ValueError, match="suffix"):
        HttpLimit(None, limits=[Limit("words", suffix=suffix)])


@pytest.mark.parametrize("site", SITES)
def test_a_stream_renews_its_reservations_with_the_cost_so_far(site: str, relays: Relays, nodes: list[Node], tmp_path: pathlib.Path) -> None:
    user, end = next(KEYS), tmp_path / "end"
    with serving(site, relays, INTERVAL="0.1") as visit, concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        stack.callback(end.touch)
        reply = pool.submit(visit, f"/?used=30&last=45&until={end}", x_user=user)
        until(lambda: [words[2:] for words in sent(relays, "RENEW")].count(["30"]) >= 3, "it is renewed")
        await_left(nodes[0], user, words=70)
        end.touch()
        assert reply.result().status == 200
        await_left(nodes[0], user, words=55, money=99)


@pytest.mark.parametrize("kind", [Client, AsyncClient])
def test_the_first_report_of_a_call_is_sent_early(kind: type, relays: Relays, nodes: list[Node], monkeypatch: pytest.MonkeyPatch) -> None:
    def await_report(call: Any) -> None:
        call.cost = 30
        await_left(nodes[0], key, words=70)
        call.cost = 35

    async def run() -> None:
        async with client, client.call("words", key, cost=10, reserve=True) as call:
            await asyncio.to_thread(await_report, call)

    monkeypatch.setattr(_renewals, "INTERVAL", 10 * PATIENCE)
    key, client = next(KEYS), kind(relays.addresses, timeout_ms=PATIENT_MS)
    if kind is AsyncClient:
        asyncio.run(run())
    else:
        with client, client.call("words", key, cost=10, reserve=True) as call:
            await_report(call)
    assert ([words[2:] for words in sent(relays, "RENEW")], bill(nodes[0], "words", key), client.counts.unsettled) == ([["30"]], 35, 0)


def test_short_calls_send_no_renewal_and_ask_for_traits_once(relays: Relays) -> None:
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client:
        client.acquire("words", next(KEYS))
        for _ in range(2):
            with client.call("words", next(KEYS), reserve=True):
                pass
    assert ["TERMS" in words for words in sent(relays, "ACQUIRE")] == [False, True, False] and not sent(relays, "RENEW")


def test_a_reservation_that_ends_under_its_call_is_counted_once(relays: Relays, nodes: list[Node], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_renewals, "INTERVAL", 0.1)
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client, client.call("words", next(KEYS), cost=10, reserve=True) as call:
        assert ask(nodes[0], {"reservation": call.decision.reservation, "cost": 1}, "/v1/settle")[0] == 200
        until(lambda: client.counts.unsettled, "a renewal finds it ended")
    assert client.counts.unsettled == 1


def test_a_program_may_settle_twice(relays: Relays) -> None:
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client:
        decision = client.acquire("words", next(KEYS), cost=10, reserve=True)
        assert [client.settle(decision, cost).settled for cost in (3, None)] == [True, False] and client.counts.unsettled == 0


def test_a_long_undecided_call_is_billed_its_real_cost(relays: Relays, nodes: list[Node], monkeypatch: pytest.MonkeyPatch) -> None:
    """The node has reserved its estimate, but the answer is lost."""
    monkeypatch.setattr(_renewals, "INTERVAL", 0.1)
    monkeypatch.setattr(_backlog, "RENAMED", 0.0)
    key = next(KEYS)
    relays.arm("lost")
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client, client.call("words", key, cost=10, reserve=True) as call:
        until(lambda: sent(relays, "USED") and bill(nodes[0], "words", key) == 0, "the first name is given up")
        call.cost = 42
    assert (bill(nodes[0], "words", key), client.counts.unsettled) == (42, 0) and len({words[4] for words in sent(relays, "USED")}) == 2


def served(limiter: HttpLimit) -> tuple[Any, Any]:
    request = SimpleNamespace(environ={"REQUEST_METHOD": "GET"}, method="GET")
    note_verdict(request.environ, verdict := limiter._judge(request, "/"), beside_route=False)
    return request, verdict


@pytest.mark.parametrize(("limit", "key"), [("tiered", "slow"), ("closed", "fast")])
def test_a_later_refusal_is_refunded_to_a_plan(relays: Relays, nodes: list[Node], monkeypatch: pytest.MonkeyPatch, limit: str, key: str) -> None:
    monkeypatch.setattr(Reserving, "is_on", True)
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client:
        limiter = HttpLimit(client, limits=[Limit(limit, lambda _: key)])
        for _ in range(3):
            call_off([verdict := served(limiter)[1]])
            end_calls(verdict.calls)
    assert peek(nodes[0], limit, key)[1] == 10


def test_a_request_does_not_overtake_the_refund_of_the_last(relays: Relays) -> None:
    key = next(KEYS)
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client, concurrent.futures.ThreadPoolExecutor() as pool:
        limiter = HttpLimit(client, limits=[Limit("words", lambda _: key, cost=60, used=lambda _: 1)])
        calls = served(limiter)[1].calls
        relays.settles.clear()
        threading.Thread(target=calls[0].end).start()
        until(lambda: sent(relays, "SETTLE"), "the settlement is under way")
        second = pool.submit(served, limiter)
        until(lambda: any(b"empty" in decision for decision in relays.decisions), "the node refuses the next request")
        relays.settles.set()
        assert second.result()[1].status is None
        end_calls(second.result()[1].calls)


def test_a_retry_does_not_overtake_a_strict_quotas_refund(relays: Relays) -> None:
    key = next(KEYS)
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client, concurrent.futures.ThreadPoolExecutor() as pool:
        limiter = HttpLimit(client, limits=[Limit("bill", lambda _: key, cost=50)])
        end_calls(served(limiter)[1].calls, RuntimeError())  # only the first request is reserved
        relays.reports.clear()
        end_calls(served(limiter)[1].calls, RuntimeError())
        retry = pool.submit(served, limiter)
        until(lambda: any(b"empty" in decision for decision in relays.decisions), "the node refuses the retry")
        relays.reports.set()
        assert [retry.result()[1].status, served(limiter)[1].status] == [None, 429]


@pytest.mark.parametrize(("limit", "passed"), [("words", 20), ("window", 10)])
def test_in_an_outage_a_failed_request_is_free_only_for_a_quota(relays: Relays, limit: str, passed: int) -> None:
    def fails() -> bool:
        verdict = served(limiter)[1]
        end_calls(verdict.calls, RuntimeError())
        return verdict.status is None

    with Client(relays.addresses, timeout_ms=PATIENT_MS, local_rates={"*": "100%"}) as client:
        limiter = HttpLimit(client, limits=[Limit(limit, lambda _: "failing", cost=10)])
        assert fails()
        relays.is_down = True
        assert sum(fails() for _ in range(20)) == passed
        relays.is_down = False


def test_an_undecided_request_that_fails_is_free_although_its_process_has_stalled(relays: Relays, nodes: list[Node], monkeypatch: pytest.MonkeyPatch) -> None:
    def stalling(decision: Any) -> None:
        until(lambda: sent(relays, "USED"), "the reports are due")
        begin(decision)

    key = next(KEYS)
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client:
        limiter, begin = HttpLimit(client, limits=[Limit("bill", lambda _: key), Limit("quick", lambda _: key)]), client._begin_call
        end_calls(served(limiter)[1].calls)
        monkeypatch.setattr(client, "_begin_call", stalling)
        relays.arm("dropped")
        end_calls(served(limiter)[1].calls, RuntimeError())
    assert bill(nodes[0], "bill", key) == 1


def test_django_settles_a_stream_that_its_server_reads_but_never_closes(relays: Relays, nodes: list[Node]) -> None:
    with serving("gunicorn costs:unclosed_django_site()", relays) as visit:
        visit("/?last=3", x_user=(user := next(KEYS)))
        await_left(nodes[0], user, words=97)


def test_used_overrules_the_last_report_and_a_wrong_report_is_ignored(relays: Relays, nodes: list[Node]) -> None:
    key = next(KEYS)
    with Client(relays.addresses, timeout_ms=PATIENT_MS) as client:
        request, verdict = served(HttpLimit(client, limits=[Limit("words", lambda _: key, used=lambda _: 5), Limit("money", lambda _: key, used=lambda _: None)]))
        for cost in (20, -1, "many", float("nan"), 1e13):
            set_used(request, "words", cost)
            set_used(request, "money", cost)
        end_calls(verdict.calls)
    await_left(nodes[0], key, words=95, money=80)


def test_a_local_sliding_window_is_bounded_and_refunds_only_an_entry_that_lasts() -> None:
    window = SlidingWindow(Terms(10_000, 1000), 0)
    marks = [window.take(1, now / 1000) for now in range(10_000)]
    assert len(set(marks)) <= STEPS + 1 and window.level(9.999) == 0 and 0 < window.wait(1, 9.999) <= 0.001 + 10 / STEPS
    assert window.level(10) == 1
    window.refund(1, marks[0], 10)
    window.refund(1, marks[-1], 10)
    assert window.level(10) == 2 and window.level(21) == 10_000
