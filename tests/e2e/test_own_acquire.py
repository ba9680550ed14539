"""With `limit` and `key`, the middlewares call an application's own `acquire`. All frameworks of a language share that code,
so the tests need none of them."""

import asyncio
import pathlib
import subprocess
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING
from unittest import mock

import pytest
from lib.decisions import peek
from lib.nodes import PATIENCE, cluster

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "clients/python"))

from brigade import AsyncClient, Client, Decision, Decisions, Limit
from brigade._calls import _taking_status, end_calls
from brigade._http import HttpLimit, _takes_reserve

if TYPE_CHECKING:
    from typing import Any as Unimported


@pytest.fixture(scope="module")
def node():
    with cluster(1, "--shards", "1", limits="limits: [{name: web, per: key, rate: 1/d, burst: 15}]") as (node,):
        yield node


def connect(kind, node):
    return kind("{}:{}".format(*node.redis), timeout_ms=PATIENCE * 1000)


def visit(client, key="acme", limit="web"):
    return HttpLimit(client, limit, lambda _: key)._judge(None, "/")


class Pricing:
    def acquire(self, limit, key, cost=1, wait_ms=0, priority=None):
        return super().acquire(limit, key, cost=10 * cost, wait_ms=wait_ms, priority=priority)


class Priced(Pricing, Client):
    pass


def test_a_subclass_sets_the_cost(node):
    with connect(Priced, node) as client:
        admitted, refused = visit(client, "subclass"), visit(client, "subclass")
        assert (admitted.status, refused.status, refused.headers["Brigade-Limit"]) == (None, 429, "web")
        assert int(refused.headers["Retry-After"]) > 0
        assert visit(client, limit="deleted").status is None
        with client.call("web", "call"):
            assert peek(node, "web", "call")[1] == 5


def test_an_async_subclass_sets_the_cost(node):
    async def statuses():
        async with connect(type("Priced", (Pricing, AsyncClient), {}), node) as client:
            return [(await HttpLimit(client, "web", lambda _: "async")._judge_async(None, "/")).status for _ in range(2)]

    assert asyncio.run(statuses()) == [None, 429]


def test_a_later_patch_of_the_client_or_its_class_is_called(node):
    with connect(Client, node) as client:
        middleware = HttpLimit(client, "web", lambda _: "patched")
        for patched in (client, Client):
            with mock.patch.object(patched, "acquire", return_value=Decision(True, False)):
                assert middleware._judge(None, "/").status == 429
        assert "RateLimit" in middleware._judge(None, "/").headers


def test_limits_and_an_own_acquire_all_do_without_acquire(node):
    class Both(Priced):
        def acquire_all(self, requests):
            return super().acquire_all([one | {"cost": 3} for one in requests])

    with connect(Both, node) as both, connect(Priced, node) as priced:
        visit(both, "both")
        HttpLimit(priced, limits=[Limit("web", lambda _: "listed")])._judge(None, "/")
    assert [peek(node, "web", key)[1] for key in ("both", "listed")] == [12, 14]


def test_a_mock_can_end_its_calls_and_lack_slots():
    for stub in (mock.Mock(), mock.create_autospec(Client, instance=True)):
        stub.overload_statuses = ()
        stub.acquire.return_value = Decision(True, True, reservation="slot")
        (call,) = visit(stub).calls
        end_calls([call])
        stub.acquire.return_value = Decision(True, False, reason="no_slot")
        assert visit(stub).status == 429


@pytest.mark.parametrize(("decided", "admitted", "status"), [(True, True, None), (True, False, 429), (False, False, 503)])
@pytest.mark.parametrize(("method", "answer"), [("acquire", Decision), ("acquire_all", Decisions)])
def test_a_stub_needs_only_one_method(method, answer, decided, admitted, status):
    for stub in (SimpleNamespace(), mock.MagicMock(), mock.create_autospec(Client, instance=True)):
        setattr(stub, method, mock.Mock(return_value=answer(decided, admitted)))
        assert visit(stub).status == status
        setattr(stub, method, mock.AsyncMock(return_value=answer(decided, admitted)))
        assert asyncio.run(HttpLimit(stub, "web")._judge_async(None, "/")).status == status


def test_an_own_acquire_can_say_that_the_server_is_busy():
    stub = SimpleNamespace(acquire=lambda *_: Decision(True, False, retry_after_ms=20, reason="server_busy"))
    verdict = HttpLimit(stub, "web")._judge(SimpleNamespace(method="GET"), "/")
    assert (verdict.status, verdict.headers) == (503, {"Retry-After": "1", "Brigade-Limit": "web", "Brigade-Reason": "server_busy"})


def test_the_node_package(node):
    subprocess.run(["node", pathlib.Path(__file__).with_name("own_acquire.js"), "{}:{}".format(*node.redis)], check=True, timeout=PATIENCE)


def test_annotations_may_name_what_only_a_type_checker_imports():
    def acquire(limit, key, reserve: Unimported = False): ...

    def used(status: Unimported):
        return status

    assert _takes_reserve(acquire) and _taking_status(used)(200) == 200
