"""Real nodes that lack a majority, a shard, their latest disk or a users file say so, and the healthy rest goes on."""

import http.client
import itertools
import json
import pathlib
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml
from lib.decisions import decided
from lib.nodes import HOST, PATIENCE, Node, ask, cluster, free_ports, running, until

QUOTA = "{name: %s, per: key, window: month, burst: 1000, mode: strict, plans: {pro: {burst: 2000}}}"
LIMITS = f"limits: [{QUOTA % 'calls'}]"
KEYS = [f"customer-{i}" for i in range(40)]
KEY = {"limit": "other", "key": "ann"}
# The query and the body of each call that depends on which limits exist.
ABOUT_LIMITS = {
    "POST /v1/acquire": ("", KEY), "POST /v1/pause": ("", {**KEY, "for_ms": 1000}),
    "POST /v1/used": ("", {**KEY, "call": "one", "used": 1, "age_ms": 1}),
    "POST /v1/report": ("", {"limit": "other", "outcomes": [{"outcome": "ok", "latency_ms": 1}]}),
    "GET /v1/check/{limit}": ("key=ann&undecided=503", None), "GET /v1/done/{limit}": ("key=ann&id=1&status=200", None),
    "GET /v1/limits": ("", None), "PUT /v1/limits": ("prune=true", {"limits": []}),
    "GET /v1/limits/{limit}": ("", None), "DELETE /v1/limits/{limit}": ("", None),
    "PUT /v1/limits/{limit}": ("", {"rate": "1/s", "burst": 1}),
    "GET /v1/overrides": ("", None), "GET /v1/overrides/{limit}": ("key=ann", None),
    "PUT /v1/overrides/{limit}": ("key=ann", {"burst": 5}), "DELETE /v1/overrides/{limit}": ("key=ann", None),
    "PUT /v1/overrides/{limit}/{node}": ("", {"max": 5, "reason": "repair"}), "DELETE /v1/overrides/{limit}/{node}": ("", None),
    "GET /v1/overrides/{limit}/{node}": ("", None),
    "POST /v1/reset": ("", KEY), "POST /v1/unban": ("", KEY), "POST /v1/forget": ("key=ann", {}),
    "PUT /v1/plan": ("key=ann", {"plan": "pro"}), "DELETE /v1/plan": ("key=ann", None),
    "GET /v1/plans": ("", None), "POST /v1/plans": ("", {"plans": [{"key": "ann", "plan": "pro"}]}),
    "PUT /v1/block": ("key=ann", {"reason": "unpaid"}), "DELETE /v1/block": ("key=ann", None),
    "POST /v1/credit": ("", {**KEY, "add": 1, "id": "order"}),
    "POST /v1/transfer": ("", {"limit": "other", "from": "n1", "to": "n2", "tokens": 1}),
    "GET /v1/buckets/{limit}": ("", None), "GET /v1/bans": ("limit=other", None), "GET /v1/notices": ("limit=other", None),
    "GET /v1/refused/{limit}": ("", None), "GET /v1/usage/{limit}": ("", None), "GET /v1/explain": ("key=ann", None),
    "GET /v1/explain/{limit}": ("key=ann", None), "GET /v1/backup": ("", None)}
# These are about the node, the cluster or a reservation, or take the same way as a call above.
OTHER_PATHS = {"settle", "renew", "status", "members", "shards", "events", "history", "history/{limit}", "keys", "user", "drain", "leave", "remove",
               "recover", "restore", "check/{limit}", "done/{limit}"}


def status_of(node, call):
    (method, path), (query, body) = call.split(), ABOUT_LIMITS[call]
    connection = http.client.HTTPConnection(node.http, timeout=2 * PATIENCE)
    try:
        connection.request(method, f"{path.format(limit='other', node='n1')}?{query}", body and json.dumps(body))
        reply = connection.getresponse()
        return reply.status, reply.read().decode()
    finally:
        connection.close()


def shards_of(node):
    return node.get("/v1/shards")["shards"]


def await_safe(node):
    until(lambda: node.run("health", "--cluster")[0] == 0, "a node may stop")


def test_every_documented_call_is_sorted():
    paths = yaml.safe_load((pathlib.Path(__file__).parents[2] / "docs/openapi.yaml").read_text())["paths"]
    calls = {f"{method.upper()} {path}" for path, methods in paths.items() for method in methods
             if path.startswith("/v1/") and path[4:] not in OTHER_PATHS and method != "parameters"}
    assert calls == {call for call in ABOUT_LIMITS if call.split()[1][4:] not in OTHER_PATHS}


@pytest.mark.parametrize("restarts", [False, True])
def test_a_node_without_a_majority_denies_no_limit(restarts):
    with cluster(3, "--shards", "3", limits=LIMITS) as (alone, *others):
        for node in (*others, *[alone] * restarts):
            node.end(signal.SIGKILL)
        if restarts:
            alone.start()
            until(lambda: alone.run("members")[0] == 0, "it answers")
        until(lambda: not alone.ready(), "it misses the others")
        with ThreadPoolExecutor(len(ABOUT_LIMITS)) as pool:
            answers = dict(zip(ABOUT_LIMITS, pool.map(lambda call: status_of(alone, call), ABOUT_LIMITS), strict=True))
        assert {call: answer for call, answer in answers.items() if answer[0] != 503} == {}
        code, _, complaint = alone.run("limit", "list")
        assert code == 2 and "does not know the present limits" in complaint
        until(lambda: ask(alone, {"limit": "calls", "key": "ann"}) and ask(alone, KEY) and
              "n1 gives over 1 % of its requests no decision" in alone.cli("status"), "status tells of the undecided")
        alone.end(signal.SIGKILL)


def test_beside_a_lost_shard_restarted_nodes_get_ready_and_decide_every_limit():
    names = [f"calls{i}" for i in range(12)]
    served = [f"{{name: served{i}, per: key, rate: 9/s, burst: 9, adapt: {{per: node}}}}" for i in range(12)]
    with cluster(5, "--shards", "8", limits=f"limits: [{', '.join([QUOTA % name for name in names] + served)}]") as nodes:
        homes = {limit["shard"] for limit in nodes[0].get("/v1/status")["limits"]}
        shards = shards_of(nodes[0])
        lost_with = {pair: {shard["id"] for shard in shards if all(node.name in shard["voters"] for node in pair)}
                     for pair in itertools.combinations(nodes, 2)}
        gone = min((pair for pair, lost in lost_with.items() if lost & homes), key=lambda pair: len(lost_with[pair]))
        for node in nodes:
            node.end(signal.SIGKILL)
        back = [node for node in nodes if node not in gone]
        for node in back:
            node.start()
        for node in back:
            node.await_ready()
        for name in names:
            until(lambda name=name: any(ask(back[0], {"limit": name, "key": key})[0] == 200 for key in KEYS), f"{name} decides")
        for limit in (f"served{i}" for i in range(12)):  # only a limit with a ceiling asks for reports
            until(lambda limit=limit: any(ask(back[0], {"limit": limit, "key": key})[2].get("report") for key in KEYS),
                  f"{limit} has a ceiling")
        for node in back:
            node.end(signal.SIGKILL)


def test_a_node_from_an_older_disk_gets_new_replicas(tmp_path):
    with cluster(3, "--shards", "3", "--bms-term", "0s", limits=LIMITS) as nodes:
        old = min(nodes, key=lambda node: sum(shard["leader"] == node.name for shard in shards_of(nodes[0])))
        asked, other = (node for node in nodes if node is not old)
        data = pathlib.Path(old.log).with_suffix("")
        old.end()
        shutil.copytree(data, tmp_path / "copy")
        old.start()
        old.await_ready()
        for key in KEYS:
            decided(asked, {"limit": "calls", "key": key, "id": "before"})
        await_safe(asked)
        old.end(signal.SIGKILL)
        shutil.rmtree(data)
        shutil.move(tmp_path / "copy", data)
        old.start()
        old.await_ready()
        await_safe(asked)
        other.end(signal.SIGKILL)
        for key in KEYS:
            assert decided(asked, {"limit": "calls", "key": key, "id": "after"})[2]["remaining"] == 998


def test_a_node_that_joins_after_a_death_replaces_the_dead_one_and_knows_its_name(tmp_path):
    with cluster(3, "--shards", "3", limits=LIMITS) as (dead, first, second):
        dead.end(signal.SIGKILL)
        until(lambda: "n1 is dead" in first.cli("status"), "n1 is missed")
        with running([Node(tmp_path, "n4", f"{HOST}:{first.ports['peer']}", free_ports(3))]) as (new,):
            assert "n1 is dead" in new.cli("status")
            until(lambda: all(sorted(shard["voters"]) == ["n2", "n3", "n4"] and not shard["outgoing"] for shard in shards_of(new)),
                  "n4 votes in every shard", 2 * PATIENCE)
            new.cli("remove", "n1")
            second.end(signal.SIGKILL)
            assert all(decided(new, {"limit": "calls", "key": key, "id": "one"})[0] == 200 for key in KEYS)


def test_status_names_unknown_limits_and_a_node_with_other_users(tmp_path):
    ports = free_ports(9)
    seeds = ",".join(f"{HOST}:{port}" for port in ports[:3])
    files = [tmp_path / f"users{i}.yaml" for i in range(3)]
    nodes = [Node(tmp_path, f"n{i + 1}", seeds, ports[i::3], "--shards", "3", "--users", files[i]) for i in range(3)]
    for file, secret in zip(files, "aab", strict=True):
        file.write_text(f"anonymous: [decide, read]\nusers: [{{name: shop, may: [decide], secrets: ['sha256:{secret * 64}']}}]\n")
    with running(nodes):
        until(lambda: ask(nodes[0], KEY) and "n1 is asked for limits that do not exist" in nodes[1].cli("status"), "the limit is named")
        said = until(lambda: "n3 has other users" in (text := nodes[0].cli("status")) and text, "n3 is named")
        assert "\ndegraded: " in said and said.count("has other users") == 1
        await_safe(nodes[0])
        shutil.copy(files[0], files[2])
        nodes[2].reread()
        until(lambda: "\nhealthy: " in nodes[0].cli("status"), "all is well again")
