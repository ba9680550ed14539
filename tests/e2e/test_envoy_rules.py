"""The limits of Envoy's rules agree with what the commands say of them."""

import json
import pathlib
import re
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest
from lib.decisions import envoy_address
from lib.nodes import HOST, PATIENCE, Node, cluster, free_ports, running, until

RULES = """domain: d
descriptors:
  - {key: user, rate_limit: {unit: day, requests_per_unit: 5}}
  - {key: guest, rate_limit: {unit: day, requests_per_unit: 5}, metadata: {brigade: {mode: shared}}}
  - key: team
    rate_limit: {unit: hour, requests_per_unit: 1000}
    metadata:
      brigade:
        charge: after
        match: [{prefix: bad-, rate: 0}, {prefix: own-, exempt: true}]
        ban: {after: 3, within: 10m, for: 15m}
"""
SENT = {"limit": {"requestsPerUnit": 2, "unit": "YEAR"}}


def call(node: Node, key: str, value: str, **more: Any) -> dict[str, Any]:
    """Empty if the node cannot decide."""
    door = re.findall(r"^ready .* envoy=(\S+)", pathlib.Path(node.log).read_text(), re.MULTILINE)[-1]
    body = {"domain": "d", "descriptors": [{"entries": [{"key": key, "value": value}], **more}]}
    try:
        with urllib.request.urlopen(f"http://{door}/json", json.dumps(body).encode(), PATIENCE) as reply:
            return json.load(reply)
    except urllib.error.HTTPError as refusal:
        with refusal:
            return json.load(refusal) if refusal.code == 429 else {}


def passes(node: Node, team: str, hits: int = 0, **more: Any) -> bool:
    return call(node, "team", team, hitsAddend=hits, **more)["overallCode"] == "OK"


def daily_quota(node: Node) -> int | None:
    answer = call(node, "user", "probe", hitsAddend=0)
    return answer["statuses"][0]["currentLimit"]["requestsPerUnit"] if answer else None


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    rules = tmp_path_factory.mktemp("rules")
    (rules / "d.yaml").write_text(RULES)
    with cluster(1, "--envoy", f"{HOST}:0", "--envoy-config", rules) as (started,):
        until(lambda: daily_quota(started) and call(started, "team", "probe", hitsAddend=0), "the rules hold")
        yield started


@pytest.mark.parametrize(("rule", "mode", "kind"), [("user", "strict", "strict"), ("guest", "shared", "slow")])
def test_a_daily_rule_is_strict_unless_it_says_shared(node: Node, rule: str, mode: str, kind: str) -> None:
    until(lambda: call(node, rule, "probe", hitsAddend=0), "the rule holds")
    assert node.get(f"/v1/limits/envoy%2Fd%2F{rule}")["mode"] == mode
    assert [call(node, rule, "daily")["overallCode"] for _ in range(6)] == ["OK"] * 5 + ["OVER_LIMIT"]
    explained = node.get(f"/v1/explain/envoy%2Fd%2F{rule}?key=daily")
    assert (explained["kind"], explained["use"]["used"]) == (kind, 5)


def test_refused_checks_are_listed_explained_and_banned(node: Node) -> None:
    passes(node, "spender", 2000)
    assert not any(passes(node, "spender", 1, isNegativeHits=True) for _ in range(4))
    assert "spender" not in node.cli("refused", "envoy/d/team")
    assert not any(passes(node, "spender") for _ in range(3))
    assert "spender" in node.cli("refused", "envoy/d/team")
    assert node.get("/v1/explain/envoy%2Fd%2Fteam?key=spender")["last_refusal"]
    until(lambda: "spender" in node.cli("bans"), "the ban is logged")
    assert not passes(node, "spender", **SENT)


def test_blocks_and_exemptions_hold_against_a_sent_limit(node: Node) -> None:
    assert "warning" not in node.run("override", "set", "envoy/d/team", "--key", "mallory", "--block", "--reason", "abuse")[2]
    for team in ("mallory", "bad-1"):
        for hits in (0, 1):
            answer = call(node, "team", team, hitsAddend=hits, **SENT)
            assert answer["overallCode"] == "OVER_LIMIT" and answer["responseHeadersToAdd"][0]["value"] == "blocked"
            assert answer["statuses"][0]["durationUntilReset"] == "3600s"
    assert "mallory" in node.cli("refused", "envoy/d/team")
    assert passes(node, "own-1", 4, **SENT) and passes(node, "own-1", **SENT)
    assert not passes(node, "acme", 4, **SENT) and not passes(node, "acme", **SENT)


def test_commands_warn_of_sent_limits(node: Node) -> None:
    assert passes(node, "globex", **SENT)
    for command in (("reset", "--key", "globex"), ("explain", "--key", "globex"), ("usage",)):
        assert "Envoy sends limits along" in node.run(command[0], "envoy/d/team", *command[1:])[2], command
    assert node.run("reset", "envoy/d/user", "--key", "ann")[2] == ""


def test_rules_hold_again_after_a_restore(node: Node, tmp_path: pathlib.Path) -> None:
    by_hand = "limits: [{name: envoy/d/user, per: key, window: day, burst: 100}]"
    assert "change the rule instead" in node.run("limit", "apply", "-", stdin=by_hand)[2]
    assert daily_quota(node) == 100
    node.cli("backup", str(tmp_path / "backup"))
    node.cli("restore", str(tmp_path / "backup"), "--replace", "--yes")
    until(lambda: daily_quota(node) == 5, "the rule is declared again")


def test_the_first_call_gives_a_warning_on_a_machine_that_has_been_up_for_days(tmp_path: pathlib.Path) -> None:
    uptime = ["unshare", "--map-root-user", "--time", "--boottime", str(3 * 86_400)]
    if subprocess.run([*uptime, "true"], check=False).returncode != 0:
        pytest.skip("this user may not make a time namespace")
    (rules := tmp_path / "rules").mkdir()
    (rules / "d.yaml").write_text(RULES)
    ports = free_ports(3)
    with running([Node(tmp_path, "n1", f"{HOST}:{ports[0]}", ports, "--envoy", f"{HOST}:0", "--envoy-config", rules, within=uptime)]) as (one,):
        envoy_address(one)
        assert passes(one, "globex", **SENT)
        assert "Envoy sends limits along" in one.run("usage", "envoy/d/team")[2]
