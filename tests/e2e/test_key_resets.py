"""A limit with `client_reset` lets its clients reset a key, over both protocols."""

import contextlib
import http.client
import json
import pathlib
import re
import subprocess

import pytest
from lib.nodes import BRIGADE, PATIENCE, Node, Redis, ask, cluster, until

LOGIN = "per: key, rate: 1/h, client_reset: true"


def say(link: Redis, *words: str) -> str:
    return str(link.ask(*words, lines=0)[0].decode().strip())


@pytest.mark.parametrize("terms", ["mode: strict", "mode: shared", "in_flight: 9", "ban: {after: 1, within: 1h, for: 1h}"])
def test_a_reset_frees_one_key_and_is_no_audit_event(shared_nodes: list[Node], terms: str) -> None:
    name = "reset-" + "".join(filter(str.isalnum, terms))
    shared_nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{name: {name}, {LOGIN}, {terms}, keys: {{eve: {{rate: 0}}}}}}]")

    def status(key: str) -> int:
        return int(ask(shared_nodes[0], {"limit": name, "key": key})[0])

    until(lambda: status("bob") == 429, "Bob is locked out")
    for node in shared_nodes:
        until(lambda: status("ann") == 429, "Ann is locked out")
        assert say(Redis(node.redis), "BRIGADE.RESET", name, "KEY", "ann") == ":1"
        until(lambda: status("ann") == 200, "Ann gets in")
    assert ask(shared_nodes[1], {"limit": name, "key": "ann", "as_client": True}, "/v1/reset")[0] == 200
    until(lambda: status("ann") == 200, "Ann gets in")
    assert say(Redis(shared_nodes[0].redis), "BRIGADE.RESET", name, "KEY", "eve") == ":0"
    assert [status(key) for key in ("ann", "bob", "eve")] == [429] * 3
    assert not [event for event in shared_nodes[1].get("/v1/events")["events"] if (event["limit"], event["key"]) == (name, "ann")]


@pytest.mark.parametrize("fields", ["per: key, window: month, burst: 5", "rate: 1/h", "per: key, in_flight: 2",
                                    "per: key, rate: 1/h, regional: true", "per: key, rate: 1/h, max_pause: 1m, keep_keys: false"])
def test_only_a_rate_with_keys_can_allow_it(shared_nodes: list[Node], fields: str) -> None:
    code, _, errors = shared_nodes[0].run("limit", "apply", "-", stdin=f"limits: [{{name: reset-never, {fields}, client_reset: true}}]")
    assert code != 0 and "client_reset: expected only with" in errors


def test_a_user_resets_only_its_own_keys_of_limits_that_allow_it(tmp_path: pathlib.Path) -> None:
    users, limits = tmp_path / "users.yaml", tmp_path / "limits.yaml"
    limits.write_text(f"limits: [{{name: login, {LOGIN}}}, {{name: api, per: key, rate: 1/h}}]")
    made = subprocess.run([BRIGADE, "user", "new", "app", "--may", "decide", "--keys", "eu:*", users], capture_output=True, text=True, check=True)
    token = re.findall(r"brg_\S+", made.stdout)[0]
    with cluster(1, "--users", str(users), "--limits", str(limits)) as (node,):
        link = Redis(node.redis)
        assert say(link, "AUTH", token) == "+OK"
        until(lambda: not any(say(link, "BRIGADE.RESET", name, "KEY", "eu:x").startswith(("-ERR no such", "-UNAV")) for name in ("login", "api")),
              "the node has applied its limits file")
        for limit, key, reply, status in (("login", "eu:ann", ":1", 200), ("login", "us:bob", "-NOPERM", 403), ("login", "", "KEY", 403),
                                          ("api", "eu:ann", "client_reset", 403), ("cl.throttle", "eu:ann", "no such limit", 403),
                                          ("login", "eu:" + "x" * 1024, "1024 bytes", 400)):
            assert reply in say(link, "BRIGADE.RESET", limit, "KEY", key)
            with contextlib.closing(http.client.HTTPConnection(node.http, timeout=PATIENCE)) as connection:
                connection.request("POST", "/v1/reset", json.dumps({"limit": limit, "key": key, "as_client": False}),
                                   {"Authorization": f"Bearer {token}"})
                assert connection.getresponse().status == status, (limit, key)
