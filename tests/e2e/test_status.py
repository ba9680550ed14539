"""`status` and `top` on real nodes: what they say of their own gaps, and what clients and strangers can make them say."""

import json
import pathlib
import re
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator

import pytest
from lib.nodes import BRIGADE, HOST, PATIENCE, Node, ask, cluster, free_ports, running, until

LIMITS = "limits: [{name: api, per: key, rate: 1/h, burst: 1}, {name: by_address, per: key, rate: 1/h, burst: 1}]"
LACKS = "n1 does not know all limits yet"


def headline(node: Node, *more: str) -> str:
    return node.cli("top", "--once", *more).splitlines()[0]


def test_after_a_restart_of_all_a_node_tells_what_it_lacks_and_names_the_absent(tmp_path: pathlib.Path) -> None:
    with (cluster(2, "--shards", "3", limits=LIMITS) as (first, second),
          running([Node(tmp_path, "late", f"{HOST}:{first.ports['peer']}", free_ports(3))]) as (late,)):
        until(lambda: first.run("health", "--cluster")[0] == 0, "all three vote")
        assert "know all limits" not in first.cli("status") + first.cli("top", "--once")
        for node in (late, second, first):
            node.end(signal.SIGKILL)
        first.start()
        until(lambda: "\nfailing: " in first.run("status")[1], "it has given the others time to answer")
        for words in (["status"], ["status", "--all"], ["top", "--once"]):
            said = first.cli(*words)
            assert LACKS in said and "no limit" not in said and "late is gone" in said and "n2 is gone" in said
        assert "1 of 3 nodes is up" in first.cli("status")
        assert first.get("/v1/status")["limits_incomplete"]

        second.start()
        until(lambda: "limits_incomplete" not in first.get("/v1/status"), "it knows the limits")
        assert "late is gone" in headline(first)
        first.cli("remove", "late")
        until(lambda: "late" not in first.cli("shards"), "its votes are gone")


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[list[Node], list[str]]]:
    """The nodes, and the flags of a user who may see only `api`."""
    users, token = (tmp_path_factory.mktemp("secured") / name for name in ("users.yaml", "token"))
    users.write_text("anonymous: [operate]\nusers:\n")
    token.write_bytes(subprocess.check_output([BRIGADE, "user", "new", "team", users, "--may", "read", "--limits", "api"]))
    with cluster(3, "--shards", "3", "--users", str(users), limits=LIMITS) as nodes:
        yield nodes, ["--token-file", str(token)]


@pytest.mark.parametrize(("name", "shown"), [("apii", "apii"), ("a \x1b[2J<b>\n", "a???2J?b??"), ("x" * 128, "x" * 61 + "...")])
def test_an_unknown_limit_is_named_harmlessly_and_only_to_those_who_see_all(
        secured: tuple[list[Node], list[str]], name: str, shown: str) -> None:
    (first, second, _), as_team = secured
    finding = f"n1 is asked for limits that do not exist, such as {shown}"

    def is_told() -> bool:
        assert all(ask(first, {"limit": name})[0] == 404 for _ in range(3))
        assert "unknown_limit" not in second.cli("status", "--json", *as_team)
        return f"  {finding}\n" in second.cli("status") and finding in headline(second)

    until(is_told, "status and top name it")


def test_wrong_tokens_are_named_and_judge_nothing(secured: tuple[list[Node], list[str]]) -> None:
    (first, second, _), _ = secured

    def intrude(times: int) -> None:
        request = urllib.request.Request(f"http://{first.http}/v1/acquire", b"{}", {"Authorization": "Bearer wrong"})
        for _ in range(times):
            with pytest.raises(urllib.error.HTTPError, match="401"):
                urllib.request.urlopen(request, timeout=PATIENCE)

    def is_healthy_with_a_note() -> bool:
        intrude(3)
        said = second.cli("status")
        return "\nhealthy: " in said and "note: n1 rejects access tokens" in said and second.run("health", "--cluster")[0] == 0

    def tells_of_rare_failures() -> bool:
        intrude(200)
        ask(first, {"limit": "rare"})
        return "such as rare" in second.cli("status")

    until(is_healthy_with_a_note, "the tokens are only a note")
    assert first.run("health")[0] == 0
    until(tells_of_rare_failures, "the strangers' requests hide no others")


def test_explain_tells_of_a_refusal_by_another_limit_of_the_request(secured: tuple[list[Node], list[str]]) -> None:
    (first, second, _), as_team = secured
    until(lambda: ask(first, {"limit": "by_address", "key": "203.0.113.9"})[0] == 429, "the address is used up")
    both = {"all": [{"limit": "api", "key": "globex"}, {"limit": "by_address", "key": "203.0.113.9"}]}
    until(lambda: ask(first, both)[0] == 429, "the customer is refused")
    until(lambda: "last refusal  by by_address, key 203.0.113.9, in the same request: " in second.cli("explain", "--key", "globex"),
          "n1 answers")
    said = until(lambda: "in the same request" in (text := second.cli("explain", "--key", "globex", *as_team)) and text, "n1 answers")
    assert "by another limit" in said and "by_address" not in said and "203.0.113.9" not in said
    assert "by" not in json.loads(first.cli("explain", "by_address", "--key", "203.0.113.9", "--json"))["last_refusal"]


def test_tables_name_each_kind_as_the_manual_does() -> None:
    kinds = {"spread": "rate: 100/s, burst: 100", "in-memory": "per: key, rate: 10/s, burst: 20", "slow": "mode: shared, window: day, burst: 9",
             "strict": "mode: strict, rate: 1/s, burst: 9", "slots only": "in_flight: 9"}
    with cluster(1, limits="limits:\n" + "".join(f"  - {{name: a-{kind.split()[0]}, {fields}}}\n" for kind, fields in kinds.items())) as (node,):
        for words in (["limit", "list"], ["status"]):
            said = node.cli(*words)
            assert all(re.search(rf"^a-{kind.split()[0]} .*  {kind}$", said, re.MULTILINE) for kind in kinds), said
        until(lambda: ask(node, {"limit": "a-spread"}) and "  shared  spread\n" in node.cli("top", "--once"), "top has the kind")
