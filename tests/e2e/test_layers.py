"""A key's layers, and a quota's texts, as the commands and the HTTP routes show them."""

import json
import signal
import urllib.error
import urllib.request
from typing import Any

from lib.nodes import PATIENCE, cluster, until
from lib.old_backup import OLD_BACKUP


def declare(node: Any, name: str, more: str = "", slots: str = "in_flight: 2, ") -> tuple[int, str, str]:
    limit = f"{{name: {name}, per: key, window: month, burst: 100, {slots}{more}}}"
    code, said, warning = node.run("limit", "apply", "-", stdin=f"limits: [{limit}]")
    return code, said, warning


def override(node: Any, verb: str, limit: str, words: str = "") -> tuple[int, str]:
    reason = ["--reason", "why", "--author", "ann"] if verb == "set" else []
    code, said, warning = node.run("override", verb, limit, "--key", "acme", *words.split(), *reason)
    return code, said + warning


def call(node: Any, method: str, target: str, body: dict[str, Any] | None = None) -> tuple[int, Any]:
    request = urllib.request.Request(f"http://{node.http}/v1/{target}", method=method, data=json.dumps(body).encode() if body else None)
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE) as reply:
            return reply.status, json.load(reply)
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.code, json.load(refusal)


def terms(node: Any, limit: str) -> Any:
    return call(node, "GET", f"explain/{limit}?key=acme")[1]["terms"] or {}


def names(layers: list[dict[str, Any]]) -> list[str]:
    return [layer["layer"] for layer in layers]


def test_commands_show_and_change_single_layers(shared_nodes: Any) -> None:
    node, limit = shared_nodes[0], "layers-cli"
    declare(node, limit, "plans: {gold: {burst: 5000, in_flight: 20}}, match: [{prefix: ac, burst: 7}]")
    override(node, "set", limit, "--plan gold")
    override(node, "set", limit, "--burst 9000 --for 1h")
    assert "kept the layer timed: quota 9000/month (why)" in override(node, "set", limit, "--block")[1]
    assert names(terms(shared_nodes[1], limit)["layers"]) == ["block", "timed", "plan", "pattern", "limit"]
    explained = node.cli("explain", limit, "--key", "acme")
    assert "plan: plan gold (a plan set by ann, without expiry: why)" in explained
    assert "pattern prefix ac: quota 7/month" in explained
    assert "timed: quota 9000/month" in node.cli("override", "list")
    assert "blocked (ann: why) over quota 9000/month (ann: why) over plan gold" in call(node, "GET", "events")[1]["events"][-1]["to"]

    assert "removed the layer block" in override(node, "clear", limit, "--layer block")[1]
    assert (terms(node, limit)["burst"], terms(node, limit)["in_flight"]) == (9000, 20)
    assert "has no layer `block`" in override(node, "clear", limit, "--layer block")[1]
    assert "needs an expiry" in override(node, "set", limit, "--burst 5 --layer timed")[1]
    override(node, "set", limit, "--burst 8000 --for 100ms")
    until(lambda: terms(node, limit).get("burst") == 5000, "the key is on its plan again")


def test_routes_keep_their_fields_for_the_highest_layer(shared_nodes: Any) -> None:
    node, target = shared_nodes[0], "overrides/layers-http?key=acme"
    declare(node, "layers-http", "plans: {silver: {burst: 5000}}")
    call(node, "PUT", target, {"block": True, "reason": "abuse"})
    reply = call(node, "PUT", target, {"plan": "silver", "layer": "plan", "reason": "paid"})[1]
    assert (reply["plan"], reply["layer"], names(reply["layers"]), reply["removed"]) == ("silver", "plan", ["block", "plan"], [])
    reply = call(node, "GET", target)[1]
    assert (reply["rate"], reply["reason"], names(reply["layers"])) == ("0", "abuse", ["block", "plan"])
    reply = call(node, "PUT", target, {"in_flight": 9, "reason": "batch"})[1]
    assert (reply["layer"], names(reply["removed"])) == ("override", [])
    assert names(call(node, "DELETE", target)[1]["removed"]) == ["override"]
    for method, wrong, body in (("DELETE", f"{target}&layer=top", None), ("DELETE", f"{target}&layer=", None),
                                ("DELETE", "overrides/layers-http?layer=block", None),
                                ("PUT", f"{target}&layer=block", {"block": True, "reason": "abuse"}),
                                ("PUT", target, {"block": True, "layer": "plan", "reason": "abuse"})):
        status, reply = call(node, method, wrong, body)
        assert status == 400 and "layer: " in json.dumps(reply), (method, wrong)


def test_override_commands_leave_the_plan_and_the_block(shared_nodes: Any) -> None:
    node, limit = shared_nodes[0], "layers-kept"
    declare(node, limit, "plans: {bronze: {burst: 5000}}")
    for words in ("--block", "--plan bronze --starts-on 17", "--burst 7000", "--burst 9000 --for 2h"):
        assert override(node, "set", limit, words)[0] == 0
    layers = terms(node, limit)["layers"]
    assert names(layers) == ["block", "timed", "override", "plan", "calendar", "limit"] and layers[3]["expires_ms"] == 0
    code, said = override(node, "clear", limit)
    assert code == 0 and "removed the layer timed" in said and "removed the layer override" in said
    assert names(terms(node, limit)["layers"]) == ["block", "plan", "calendar", "limit"]
    code, said = override(node, "clear", limit)
    assert code == 1 and "`brigade plan clear` ends a plan" in said
    assert "no limit is named" in override(node, "clear", "layers-none")[1]

    assert override(node, "set", limit, "--plan bronze --for 1h")[0] == 0
    code, said = override(node, "set", limit, "--burst 9000 --for 2h")
    assert code == 1 and "has a trial" in said and override(node, "clear", limit)[0] == 1
    layers = terms(node, limit)["layers"]
    assert (layers[1]["layer"], layers[1]["plan"], layers[2]["layer"], layers[2]["expires_ms"]) == ("timed", "bronze", "plan", 0)


def test_a_quota_is_never_shown_as_a_rate(shared_nodes: Any) -> None:
    node, limit = shared_nodes[0], "layers-quota"
    declare(node, limit, slots="")
    _, said, warning = declare(node, limit, "keys: {bob: {burst: 300}}", slots="")
    override(node, "set", limit, "--burst 1500")
    texts = [node.cli(*words.split()) for words in ("override list", "events", f"limit get {limit}", f"explain {limit} --key acme")]
    assert not warning and not [text for text in (said, *texts) if "/30d" in text]


def test_mistakes_in_a_quota_are_named(shared_nodes: Any) -> None:
    node, limit = shared_nodes[0], "layers-mistakes"
    assert "the rate 5/d of the plan free has no effect" in declare(node, limit, "plans: {free: {rate: 5/d, burst: 5}}")[2]
    assert "the rate 5/d of the key acme has no effect" in override(node, "set", limit, "--rate 5/d --burst 5")[1]
    assert "burst: expected a quota" in node.run("limit", "apply", "-", stdin="limits: [{name: none, window: day, burst: 0}]")[2]


def test_an_override_from_before_layers_is_converted() -> None:
    with cluster(1, "--shards", "1") as (node,):
        node.cli("restore", OLD_BACKUP)
        until(lambda: terms(node, "old").get("burst") == 5000, "the override lies on the plan")
        assert terms(node, "old")["in_flight"] == 9


def test_a_boost_that_ends_just_after_a_crash_leaves_the_daily_bucket_full() -> None:
    with cluster(1, "--shards", "1", limits="limits: [{name: daily, per: key, rate: 1000/d, burst: 1000}]") as (node,):
        assert override(node, "set", "daily", "--rate 200/s --burst 1000 --for 2s")[0] == 0
        node.end(signal.SIGKILL)
        node.start()
        node.await_ready()
        until(lambda: not call(node, "GET", "overrides")[1]["overrides"], "the boost ends")
        assert call(node, "POST", "acquire", {"limit": "daily", "key": "acme", "cost": 990})[0] == 200
