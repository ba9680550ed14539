"""Values are read as people write them, in files, flags and JSON. One with two readings draws a warning or an error."""

import json
import pathlib
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest
from lib.nodes import HOST, PATIENCE, Node, ask, cluster, until

LIMITS = "limits: [{name: calls, per: key, window: month, burst: 100, plans: {starter: {burst: 200}, business: {burst: 300}}}]"
BAN = "window: day, ban: {after: 1, within: 1m, for: 1m, max: 1h, grow: %s}"
SAME = {
    "window: month": ["window: Monthly", "window: 1 month", "window: per calendar month", "window: 1mo"],
    "window: day": ["window: daily", "window: 1d", "window: Every day", "window: ' day ', mode: ' strict '"],
    "window: day, mode: shared": ["window: ' day ', mode: ' shared '"],
    "window: year": ["window: annual", "window: 12 months"],
    "window: month, starts_on: 17": ["window: month, starts_on: 17th", "window: month, starts_on: the 17TH"],
    "window: month, starts_on: 31": ["window: month, starts_on: 31st", "window: month, starts_on: last"],
    "window: week, starts_on: tuesday": ["window: weekly, starts_on: Tues.", "window: week, starts_on: Tuesdays"],
    "window: day, notify_at: [80%, 100%]": [f"window: day, notify_at: {text}" for text in (
        "[80, 100]", "'80%, 100%'", "'80,100'", "[0.8, 1]", "80 % and 100 percent", "['100; 80']")],
    "window: day, notify_at: [29%, 150%, credit]": ["window: day, notify_at: [0.29, 1.5, Credit]"],
    "window: day, overage: 1000000": ["window: day, overage: 1.000.000"],
    BAN % 2: [BAN % text for text in ("2x", "X2", "2 times", "2\u00d7")],
}


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, limits=LIMITS) as (started,):
        yield started


def apply(node: Node, fields: str, *flags: str) -> tuple[int, str, str]:
    return node.run("limit", "apply", "-", *flags, stdin=f"limits: [{{name: a, per: key, burst: 5, {fields}}}]")


def put(node: Node, path: str, body: str) -> Any:
    with urllib.request.urlopen(urllib.request.Request(f"http://{node.http}{path}", body.encode(), method="PUT"), timeout=PATIENCE) as reply:
        return json.load(reply)


@pytest.mark.parametrize("plain", SAME)
def test_a_file_means_the_same(node: Node, plain: str) -> None:
    assert apply(node, plain)[0] == 0
    for spelled in SAME[plain]:
        assert apply(node, spelled, "--diff")[::2] == (0, ""), spelled
    node.cli("limit", "delete", "a", "--yes")


@pytest.mark.parametrize(("fields", "cause"), [
    ("window: fortnight, starts_on: 1, plans: {a: {burst: 1}}", "window: expected day or"),
    ("window: 30d", "write a `rate`"),
    ("window: 1m, rate: 1/s", "window: expected"),
    ("window: month, starts_on: 32nd", "from 1 to 31, got '32nd'"),
    ("window: day, notify_at: [1]", "write 1%, or 100%"),
    ("window: day, notify_at: [800]", "ambiguous"),
    ("window: day, notify_at: [0.5, 5]", "ambiguous"),
    ("window: day, notify_at: '80,5%'", "a whole percentage"),
    ("window: day, plans: {business: {burst: 1}}, keys: {acme: buisness}", "did you mean `business`?"),
])
def test_a_mistake_is_told_alone_with_its_cause(node: Node, fields: str, cause: str) -> None:
    code, _, said = apply(node, fields, "--check")
    assert code == 2 and cause in said and len(said.splitlines()) == 1


def test_flags_and_json(node: Node, tmp_path: pathlib.Path) -> None:
    node.cli("plan", "set", "acme", "business", "--starts-on", "17th")
    assert '"starts_on": 17' in json.dumps(node.get("/v1/overrides/calls?key=acme"))
    assert '"starts_on": 2' in json.dumps(put(node, "/v1/overrides/calls?key=ann", '{"plan": "starter", "starts_on": "2nd", "reason": "r"}'))
    put(node, "/v1/overrides/calls?key=ann", '{"plan": "starter", "layer": "Plan", "reason": "r"}')
    node.cli("override", "clear", "calls", "--key", "ann", "--layer", "PLAN")
    put(node, "/v1/limits/b", '{"burst": 5, "window": "Weekly", "notify_at": [80, 100]}')
    assert [node.get("/v1/limits/b")[field] for field in ("window", "notify_at")] == ["week", ["80%", "100%"]]
    node.cli("acquire", "calls", "--key", "acme")
    assert node.cli("usage", "calls", "--csv", "--period", "Previous") == node.cli("usage", "calls", "--csv", "--period", "previous")
    (tmp_path / "trace").write_text("t_s,key\n1798232400,a\n")
    tried = [node.cli("simulate", tmp_path / "trace", "--burst", "5", "--window", window) for window in ("day", "Daily")]
    assert tried[0] == tried[1]
    for words in (("plan", "set", "acme", "buisness"), ("plan", "set", "acme", "BUSINESS"), ("override", "set", "calls", "--key", "acme", "--plan", "busines", "--reason", "r")):
        assert "did you mean `business`?" in node.run(*words)[2]
    assert ask(node, {"all": [{"limit": "calls", "key": "a"}], "id": "1"})[2]["error"]["message"].startswith("id: expected inside each acquire of `all`")


def test_a_point_that_may_group_thousands_keeps_its_value_and_warns(node: Node) -> None:
    code, _, said = apply(node, "window: day, overage: 10.000,\n plans: {a: {burst: 2.500}}, keys: {'1.000': {burst: 1.5}}")
    assert code == 0 and node.get("/v1/limits/a")["overage"] == 10
    assert [line.split(" is read as ")[0] for line in said.splitlines()] == [
        "brigade: warning: standard input:1: overage: '10.000'", "brigade: warning: standard input:2: burst: '2.500'"]
    node.cli("limit", "delete", "a", "--yes")
    assert apply(node, "rate: 1.024/s")[2].count("write 1024/s") == 1
    assert apply(node, "rate: 1.0240/s")[2] == ""
    for words in (("credit", "calls", "--key", "k", "--id", "1", "--add", "5.000"), ("override", "set", "calls", "--key", "k", "--burst", "5.000", "--reason", "r"),
                  ("override", "set", "a", "--key", "k", "--rate", "5.000/h", "--burst", "1", "--reason", "r"), ("acquire", "calls", "--key", "k", "--cost", "5.000")):
        code, _, said = node.run(*words)
        assert code == 0 and said.count("write 5000") == 1, words
    answer = ask(node, {"limit": "calls", "key": "k", "id": "2", "add": "5.000"}, "/v1/credit")[2]
    assert answer["added"] == 5 and "write 5000" in answer["warnings"][0]
    assert "write 5000" in put(node, "/v1/limits/c", '{"window": "day", "burst": 5.000}')["warnings"][0]
    assert "warnings" not in put(node, "/v1/limits/c", '{"window": "day", "burst": 5.125}')
    node.cli("limit", "delete", "a", "--yes")


def test_a_node_warns_of_such_points_in_its_files(tmp_path: pathlib.Path) -> None:
    (tmp_path / "limits").write_text("limits: [{name: a, window: day, burst: 10.000}]", encoding="utf-16")
    (tmp_path / "rules").mkdir()
    (tmp_path / "rules/d.yaml").write_text("{domain: d, descriptors: [{key: user, rate_limit: {unit: day, requests_per_unit: 20.000}}]}")
    with cluster(1, "--limits", tmp_path / "limits", "--envoy", f"{HOST}:0", "--envoy-config", tmp_path / "rules") as (node,):
        until(lambda: all(f"write {number} if" in pathlib.Path(node.log).read_text() for number in (10_000, 20_000)), "both are logged")
