"""Limits with `adapt: {per: node}` and no rate. They watch a service that no node has, so the machine's load plays no part."""

import pathlib
import signal
import urllib.request

from lib.decisions import decided
from lib.nodes import PATIENCE, Node, ask, cluster, until

API = "name: api, adapt: {per: node, min: 5/s, watch: app}, priorities: {batch: 0.5}"
LIMITS = f"limits: [{{{API}}}, {{name: user, per: key, rate: 1/d, burst: 3}}]"


def admits_any_cost(node: Node) -> bool:
    status, headers, answer = ask(node, {"limit": "api", "cost": 10**9, "priority": "batch"})
    return bool(status == 200 and answer["report"] and "RateLimit" not in headers and "RateLimit-Policy" not in headers)


def test_a_node_decides_it_without_the_others() -> None:
    with cluster(3, "--shards", "2", limits=LIMITS) as (node, *others):
        for other in others:
            other.end(signal.SIGKILL)
        until(lambda: not node.ready(), "the node has lost its sessions")
        assert admits_any_cost(node)
        assert ask(node, {"all": [{"limit": "api"}]})[0] == 200


def test_visitors_and_operators_see_no_rate() -> None:
    with cluster(1, limits=LIMITS) as (node,):
        both = {"all": [{"limit": "api"}, {"limit": "user", "key": "ann", "cost": 2}]}
        for expected in (200, 429):
            status, headers, answer = decided(node, both)
            assert (status, answer["remaining"]) == (expected, 1)
            assert headers["RateLimit"].startswith('"user";r=1') and "api" not in headers["RateLimit-Policy"]
        view = node.get("/v1/buckets/api")
        assert (view["kind"], view["rate"], view["buckets"][0]["admitted_total"]) == ("ceilings", "none", 1)
        explained = node.get("/v1/explain/api")
        assert (explained["state"], explained["left"], explained["terms"]["rate"], explained["terms"]["blocked"]) == ("ok", None, None, False)
        assert "ceilings only" in node.cli("limits") and "each node alone" in node.cli("explain", "api")
        with urllib.request.urlopen(f"http://{node.http}/metrics", timeout=PATIENCE) as reply:
            assert b'brigade_limit_burst{limit="api"}' not in reply.read()


def test_it_survives_a_listing_a_restart_and_a_backup(tmp_path: pathlib.Path) -> None:
    with cluster(1, limits=LIMITS) as (node,):
        declared = node.cli("limit", "get", "api")
        assert "rate" not in declared and "burst" not in declared
        for text in (declared, node.cli("limit", "get", "--json")):
            node.cli("limit", "apply", "-", "--diff", stdin=text)
        node.end()
        node.start()
        node.await_ready()
        node.cli("backup", str(tmp_path / "backup"))
    with cluster(1) as (node,):
        node.cli("restore", str(tmp_path / "backup"))
        assert node.cli("limit", "get", "api") == declared
        assert admits_any_cost(node)


def test_it_gains_and_loses_a_rate() -> None:
    with cluster(3, "--shards", "2", limits=LIMITS) as nodes:
        for terms, reason in (("rate: 500/s, burst: 500", "too_costly"), ("rate: 5/s, burst: 5", "too_costly"), ("rate: 0, burst: 1", "blocked")):
            nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{{API}, {terms}}}]")
            until(lambda reason=reason: all(ask(node, {"limit": "api", "cost": 501})[2].get("reason") == reason for node in nodes), terms)
            nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
            until(lambda: all(map(admits_any_cost, nodes)), "all nodes know that it has no rate")


def test_what_needs_a_rate_says_so() -> None:
    with cluster(2, "--shards", "2", limits=LIMITS) as (node, _):
        for field in ("per: key", "spread: true", "bucket: {min: 1}", "lend: {enabled: false}", "fairness: maxmin",
                      "queue: {max_wait: 1s}", "max_pause: 1m", "ban: {after: 1, within: 1m, for: 1m}"):
            code, _, warned = node.run("limit", "apply", "-", stdin=f"limits: [{{{API}, {field}}}]")
            assert code == 2 and f"{field.split(':')[0]}: expected only with `rate` and `burst`" in warned, warned
        for terms in ("burst: 9", "burst: 0", "rate: 0, burst: 0", "window: day", "mode: strict"):
            assert node.run("limit", "apply", "-", stdin=f"limits: [{{{API}, {terms}}}]")[0] == 2, terms
        for line in ("reset api", "transfer api --from n1 --to n2 --tokens 1", "override set api --pin 5 --reason why",
                     "override set api --node n1 --pin 5 --reason why", "override set api --key ann --exempt --reason why"):
            code, _, warned = node.run(*line.split())
            assert code != 0 and "api has no rate" in warned, warned
