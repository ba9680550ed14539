"""What real nodes charge when a proxy repeats a check with the same id, or gives one up."""

import contextlib
import json
import pathlib
import signal
from collections.abc import Iterator

import pytest
from lib.decisions import decided, peek
from lib.held_service import begin_visit, end_visit, visit, would_admit
from lib.nodes import Node, cluster, until
from lib.slow_disk import slow_disk_environment

BURST = 1000
KINDS = {"strict-quota": "window: year, mode: strict", "second-quota": "window: year, mode: strict", "quota": "window: year, mode: shared",
         "strict-rate": "rate: 1/d, mode: strict", "slow-rate": "rate: 1/d"}
LIMITS = "limits:\n" + "".join(f"- {{name: {name}, per: key, burst: {BURST}, {fields}}}\n" for name, fields in KINDS.items())
LIMITS += f"- {{name: one-slot, per: key, burst: {BURST}, window: year, in_flight: 1, hold: 10m}}\n"
LIMITS += "- {name: pace, per: key, rate: 1/d, burst: 1}\n"


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Node]]:
    with cluster(3, "--shards", "1", limits=LIMITS) as three:
        until(lambda: all(would_admit(node, limit, "first") for node in three for limit in (*KINDS, "one-slot", "pace")), "the limits are served")
        yield three


def check(node: Node, options: str) -> int:
    """The status of a decision. A proxy too repeats a check that gets none."""
    return int(until(lambda: (status := visit(node.ports["http"], f"/v1/check/{options}&undecided=503")) != 503 and status, options))


def spent(node: Node, limit: str, key: str) -> int:
    return BURST - int(peek(node, limit, key)[1])


@contextlib.contextmanager
def paused(*nodes: Node) -> Iterator[None]:
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for node in nodes:
            node.process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("limits", ["quota", "strict-quota", "strict-rate", "quota,strict-quota,second-quota,strict-rate"])
def test_quotas_and_strict_limits_charge_an_id_once(nodes: list[Node], limits: str) -> None:
    for name in ("first", "second"):
        assert [check(node, f"{limits}&key={limits}&id={name}") for node in nodes] == [200] * 3
    assert {spent(nodes[0], limit, limits) for limit in limits.split(",")} == {2}


def test_an_id_is_no_repeat_of_a_programs_id_nor_of_another_part(nodes: list[Node]) -> None:
    assert decided(nodes[0], {"limit": "strict-quota", "key": "twins", "id": "7"})[0] == 200
    assert [check(node, "strict-quota,strict-quota&key=twins&id=7") for node in nodes] == [200] * 3
    assert spent(nodes[0], "strict-quota", "twins") == 3


@pytest.mark.parametrize("limits", ["pace,strict-quota", "pace,strict-quota,second-quota", "pace,quota,strict-quota"])
def test_another_limit_does_not_refuse_the_repeat_of_a_billed_call(nodes: list[Node], limits: str) -> None:
    assert check(nodes[0], f"{limits}&key={limits}&id=billed") == 200
    for limit in limits.split(","):  # the call is billed once its node's settlement has arrived, and this peek follows that
        peek(nodes[0], limit, limits)
    assert [check(node, f"{limits}&key={limits}&id=billed") for node in nodes[1:]] == [200] * 2
    assert [check(node, f"{limits}&key={limits}&id=next") for node in nodes] == [429] * 3
    until(lambda: spent(nodes[0], "strict-quota", limits) == 1, "only the admitted call is billed")


def test_a_repeat_that_finds_no_slot_takes_the_first_try_off_the_bill(nodes: list[Node]) -> None:
    assert [check(node, "one-slot&key=busy&id=7") for node in nodes[:2]] == [200, 429]
    assert visit(nodes[2].ports["http"], "/v1/done/one-slot&key=busy&id=7") == 200
    until(lambda: spent(nodes[0], "one-slot", "busy") == 0, "the refused call is not billed")


def test_the_end_of_a_refused_check_does_not_bill_it(nodes: list[Node]) -> None:
    keys = [f"done{number}" for number in range(60)]
    for number, key in enumerate(keys):
        for name, status in (("served", 200), ("refused", 429)):
            assert check(nodes[number % 3], f"pace,one-slot&key={key}&id={name}") == status
            visit(nodes[(number + 1) % 3].ports["http"], f"/v1/done/one-slot&key={key}&id={name}")
    until(lambda: all(spent(nodes[0], "one-slot", key) == 1 for key in keys), "only the served calls are billed")


def test_a_repeat_needs_all_of_its_quotas(nodes: list[Node]) -> None:
    assert check(nodes[0], f"second-quota&key=spent&cost={BURST}&id=all") == 200
    assert check(nodes[0], "strict-quota&key=spent&id=half") == 200
    assert check(nodes[1], "strict-quota,second-quota&key=spent&id=half") == 429


@pytest.mark.parametrize("limit", KINDS)
def test_a_paused_node_drops_the_checks_that_their_proxy_gave_up(nodes: list[Node], limit: str) -> None:
    with paused(*nodes):
        for node in nodes:
            begin_visit(node.ports["http"], f"/v1/check/{limit}&key=given-up&id={node.name}").close()
    for node in nodes:
        until(lambda node=node: would_admit(node, limit, "given-up") and node.get("/readyz"), "the node has read its connections")
    assert spent(nodes[0], limit, "given-up") == 0


@pytest.mark.parametrize("limit", ["strict-quota", "quota"])
def test_a_check_that_is_given_up_at_its_owner_is_not_billed(nodes: list[Node], limit: str) -> None:
    def billed() -> int:
        return sum(one["used"] for one in json.loads(asked.cli("usage", limit, "--json"))["keys"] if one["key"] == "left")

    leader = until(lambda: nodes[0].get("/v1/shards")["shards"][0]["leader"], "the shard has a leader")
    asked, *others = sorted(nodes, key=lambda node: node.name == leader)
    with paused(*others), contextlib.closing(begin_visit(asked.ports["http"], f"/v1/check/{limit}&key=left&id=left")):
        asked.get("/healthz")  # by now it has forwarded the check
    assert check(asked, f"{limit}&key=left&id=served") == 200
    until(lambda: billed() == 1, "only the served call is billed")


def test_a_call_behind_its_keys_full_refund_keeps_the_keys_text(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in slow_disk_environment(tmp_path / "slow").items():
        monkeypatch.setenv(name, value)
    with cluster(1, "--shards", "1", limits=LIMITS) as (node,):
        first = decided(node, {"limit": "strict-quota", "key": "acme", "reserve": True, "id": "first"})[2]["reservation"]
        (tmp_path / "slow").touch()
        refund = begin_visit(node.ports["http"], "/v1/settle", body=json.dumps({"reservation": first, "cost": 0}))
        node.get("/healthz")  # by now the refund is on its way to the disk
        assert check(node, "strict-quota&key=acme&id=second") == 200
        end_visit(refund)
        (tmp_path / "slow").unlink()
        assert [one["key"] for one in json.loads(node.cli("usage", "strict-quota", "--json"))["keys"]] == ["acme"]
