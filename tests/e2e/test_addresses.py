"""/v1/check, `simulate`, the client packages and the operator's commands agree about who a visitor is."""

import http.client
import json
import subprocess
import urllib.error
import urllib.request
from typing import Any

import pytest
from lib import language_drivers
from lib.client_cases import CASES
from lib.nodes import BRIGADE, HOST, PATIENCE, ask, until

SPELLINGS = [("2001:db8:5:6::/64", "2001:db8:5:6::1", "2001:DB8:5:6:7::2"),
             ("192.0.2.1", "::ffff:192.0.2.1", "64:ff9b::c000:201"),
             ("192.0.2.2", "64:ff9b::192.0.2.2", "2002:c000:202:9::1"),
             ("192.0.2.3", "::192.0.2.3", "2001:0:4136:e378:8000:63bf:3fff:fdfc")]
FORWARDED = [*CASES["forwarded"], (["6.6.6.6," * 999 + "192.0.2.9:4711,10.1.1.1 , 10.2.2.2"], {"proxies": 3}, "192.0.2.9")]


def declare(node: Any, name: str, more: str = "") -> None:
    limits = f"limits: [{{name: {name}, per: key, rate: 1/d, burst: 1, {more}}}]"
    assert node.run("limit", "apply", "-", stdin=limits)[0] == 0


def visit(node: Any, limit: str, address: str) -> int:
    request = urllib.request.Request(f"http://{node.http}/v1/check/{limit}", headers={"X-Forwarded-For": address})
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE) as reply:
            return int(reply.status)
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.code


def test_simulate_refuses_the_visitors_that_a_node_refuses(shared_nodes: Any) -> None:
    node = shared_nodes[0]
    declare(node, "addresses-log")
    visitors = [address for _, *addresses in SPELLINGS for address in addresses]
    assert [visit(node, "addresses-log", one) for one in visitors] == [200, 429] * len(SPELLINGS)
    log = "".join(f'{one} - - [03/Mar/2027:08:15:{i:02} +0000] "GET / HTTP/1.1" 200 1\n' for i, one in enumerate(visitors))
    done = subprocess.run([BRIGADE, "simulate", "-", "--per", "key", "--rate", "1/d", "--json"], input=log, capture_output=True,
                          text=True, check=True)
    refused = json.loads(done.stdout)["limits"][0]["most_refused"]
    assert {one["key"]: one["refused"] for one in refused} == {key: 1 for key, _, _ in SPELLINGS}


@pytest.mark.parametrize("number", range(len(SPELLINGS)))
def test_commands_find_a_visitor_by_any_address(shared_nodes: Any, number: int) -> None:
    node, limit = shared_nodes[0], f"addresses-{number}"
    key, one, other = SPELLINGS[number]
    declare(node, limit, "ban: {after: 1, within: 1h, for: 1h}")
    until(lambda: visit(node, limit, one) == 429 and key in node.run("bans", limit)[1], "the visitor is banned")
    for command in ("explain", "bans"):
        assert f"under the key {key};" in node.run(command, limit, "--key", other)[2]
        _, said, warning = node.run(command, limit, "--address", other)
        assert key in said and not warning
    assert ask(node, {"limit": limit, "key": other})[0] == 200, "a key that a program sends is literal"
    assert node.run("reset", limit, "--address", other)[0] == 0
    assert key not in node.run("bans", limit)[1]
    assert node.run("override", "set", limit, "--address", other, "--block", "--reason", "test")[0] == 0
    assert ask(node, {"limit": limit, "key": key})[2]["reason"] == "blocked"
    assert node.run("override", "clear", limit, "--address", one, "--layer", "block")[0] == 0


def test_address_must_be_one(shared_nodes: Any) -> None:
    for flags, words in ((["--address", "alice"], "expected an IP address"), (["--address", "::1", "--key", "a"], "--key")):
        code, _, said = shared_nodes[0].run("bans", *flags)
        assert code == 2 and words in said


def test_all_count_the_same_visitor_behind_proxies(shared_nodes: Any) -> None:
    node = shared_nodes[0]
    language_drivers.build()
    drivers = language_drivers.drivers()
    for number, (lines, settings, key) in enumerate(FORWARDED):
        assert [driver.do("visitor", peer=HOST, forwarded_for=lines, **settings)["key"] for driver in drivers] == [key] * len(drivers)
        declare(node, f"forwarded-{number}")
        connection = http.client.HTTPConnection(node.http, timeout=PATIENCE)
        options = "".join(f"&{name}={value}".replace("/", "~") for name, value in settings.items())
        connection.putrequest("GET", f"/v1/check/forwarded-{number}{options}&undecided=503")
        for line in lines:
            connection.putheader("X-Forwarded-For", line)
        connection.endheaders()
        assert connection.getresponse().status == 200
        connection.close()
        assert ask(node, {"limit": f"forwarded-{number}", "key": key})[0] == 429, lines
        if key != HOST:  # a log does not have the proxy's address
            log = "".join(json.dumps({"time": second, "x_forwarded_for": ", ".join(lines)}) + "\n" for second in (1, 2))
            flags = [f"--{name.replace('_', '-')}={value}" for name, value in settings.items()]
            done = subprocess.run([BRIGADE, "simulate", "-", "--per", "key", "--rate", "1/d", "--json", *flags], input=log,
                                  capture_output=True, text=True, check=True)
            assert json.loads(done.stdout)["limits"][0]["most_refused"][0]["key"] == key
    for driver in drivers:
        driver.end()
