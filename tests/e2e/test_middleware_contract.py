"""No middleware or route limit harms its application: the contract of client_cases.yaml, at the sites of contract_sites/.
Each site runs without Brigade, with a middleware, with route limits, and with both. Only the last asks for the X-RateLimit headers."""

import contextlib
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator

import pytest
from lib import java_programs
from lib.client_cases import CASES
from lib.decisions import decided, peek
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import answers, begin_visit
from lib.nodes import BRIGADE, HOST, LIBRARIES, Node, cluster, free_ports, until
from test_billing_shops import ENVIRONMENT

HERE = pathlib.Path(__file__).resolve().parent / "contract_sites"
HOLD_S = 1
SIGN_IN_S = 0.3  # of /slow. With X-Slow, the key of the route's limit takes as long.
LIMITS = f"""limits:
  - {{name: outer, per: key, rate: 1/d, burst: 100, mode: strict}}
  - {{name: outer-quota, per: key, mode: shared, window: year, burst: 100}}
  - {{name: outer-bill, per: key, window: year, burst: 100, mode: strict}}
  - {{name: outer-slot, per: key, in_flight: 1, hold: {HOLD_S}s}}
  - {{name: inner, per: key, rate: 1/d, burst: 100}}
  - {{name: inner-bill, per: key, window: year, burst: 100, mode: strict}}
  - {{name: inner-slot, per: key, in_flight: 1, hold: {HOLD_S}s}}
"""
COUNTING = {"outer": ["outer", "outer-quota", "outer-bill"], "inner": ["inner", "inner-bill"]}
MODES = {"none": [], "middleware": ["outer"], "route": ["inner"], "both": ["outer", "inner"]}  # with their limiters
LIMITED = ["middleware", "route", "both"]
SITES = {"flask": "python", "django": "python", "django-asgi": "python", "fastapi": "python", "express": "node", "express4": "node",
         "fastify": "node", "go": "go", "tomcat": "java"}
HANDSHAKE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "c2l4dGVlbiBieXRlcyAuLg=="}
X_RATELIMIT = ("x-ratelimit-limit", "x-ratelimit-remaining", "x-ratelimit-reset")
USERS = (f"user{i}" for i in itertools.count())


@dataclasses.dataclass
class Site:
    process: subprocess.Popen
    port: int
    relays: Relays
    log: pathlib.Path

    def begin(self, path: str, user: str, **headers: str) -> http.client.HTTPConnection:
        return begin_visit(self.port, path, {"X-User": user, "Origin": "https://app.example", **headers, **(HANDSHAKE if path in ("/socket", "/echo") else {})})

    def visit(self, path: str, user: str, **headers: str) -> tuple[int, dict[str, str], bytes]:
        with contextlib.closing(self.begin(path, user, **headers)) as connection:
            reply = connection.getresponse()
            return reply.status, {name.lower(): ", ".join(reply.headers.get_all(name)) for name in reply.headers}, reply.read()

    def runs(self, user: str) -> int:
        return self.log.read_text().splitlines().count(f"ran {user}")


def command_of(name: str, folder: pathlib.Path) -> list[object]:
    """Its last word is followed by a port."""
    if name == "go":
        subprocess.run(["go", "build", "-o", folder / "app", "."], cwd=HERE, env=ENVIRONMENT, check=True)
        return [folder / "app", ""]
    if name == "tomcat":
        java_programs.build()
        parts = ("org/apache/tomcat/embed/tomcat-embed-core", "org/apache/tomcat/embed/tomcat-embed-websocket", "jakarta/annotation/*")
        path = ":".join(map(str, [folder, java_programs.CLASS_PATH, *(max(LIBRARIES.glob(f"maven/{part}/*/*.jar")) for part in parts)]))
        subprocess.run(["javac", *(f"-J{option}" for option in java_programs.QUICK), "-proc:none", "-cp", path, "-d", folder, HERE / "App.java"], check=True)
        return ["java", *java_programs.QUICK, "-cp", path, "App", ""]
    if SITES[name] == "node":
        return ["node", HERE / "app.js", name, ""]
    factory = f"app:{name.replace('-', '_')}_site"
    if name in ("flask", "django"):
        return [sys.executable, "-m", "gunicorn", f"--pythonpath={HERE}", f"{factory}()", "--threads=8", "--no-control-socket", "--timeout=0", f"--bind={HOST}:"]
    return [sys.executable, "-m", "uvicorn", f"--app-dir={HERE}", "--factory", factory, "--no-access-log", "--port="]


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, "--shards", "1", limits=LIMITS) as (one,):
        until(lambda: peek(one, "outer-slot", "first")[0] and peek(one, "inner-slot", "first")[0], "the slots are served")
        until(lambda: left(one, "both", "first") == {100}, "the tokens are there")
        yield one


@pytest.fixture(scope="module", params=SITES)
def name(request: pytest.FixtureRequest) -> str:
    if not INSTALLED[SITES[request.param]]:
        pytest.skip(REASON)
    return request.param


@pytest.fixture(scope="module")
def command(name: str, tmp_path_factory: pytest.TempPathFactory) -> list[object]:
    return command_of(name, tmp_path_factory.mktemp(name))


def start(stack: contextlib.ExitStack, command: list[object], folder: pathlib.Path, node: Node, mode: str, login: str = "") -> Site:
    relays, log, (port,) = stack.enter_context(contextlib.closing(Relays([node.redis]))), folder / f"{mode}.log", free_ports(1)
    with log.open("w") as output:
        process = subprocess.Popen([*command[:-1], f"{command[-1]}{port}"], cwd=folder, stdout=output, stderr=output, start_new_session=True,
                                   env={**ENVIRONMENT, "MODE": mode, "PYTHONHASHSEED": "0", "NODES": login + relays.addresses[0]})
    stack.callback(stop, site := Site(process, port, relays, log))
    return site


@pytest.fixture(scope="module")
def sites(name: str, command: list[object], node: Node, tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Site]]:
    folder = tmp_path_factory.mktemp(name)
    with contextlib.ExitStack() as stack:
        started = {mode: start(stack, command, folder, node, mode) for mode in MODES}
        for site in started.values():
            until(lambda site=site: site.process.poll() is not None or answers(site.port, "/missing"), f"{name} is up")
        yield started
        assert [mode for mode, site in started.items() if site.process.poll() is not None] == [], "every process lives"


def stop(site: Site) -> None:
    """With its workers."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(site.process.pid, signal.SIGKILL)
    site.process.wait()
    print(site.log.read_text()[-2000:])


def cases_of(name: str) -> list[dict]:
    return [case for case in CASES["contract"] if name in case.get("only", SITES)]


def left(node: Node, mode: str, user: str) -> set[int]:
    """The tokens of the site's rates and quotas."""
    return {peek(node, limit, user)[1] for limiter in MODES[mode] for limit in COUNTING[limiter]}


def free_slots(node: Node, mode: str, user: str) -> set[bool]:
    return {peek(node, f"{limiter}-slot", user)[0] for limiter in MODES[mode]}


def x_ratelimit(name: str, path: str, headers: dict[str, str]) -> list[str | None]:
    """Go's /serialised gives the route's limit a blank response, and appends its headers to those of the middleware."""
    values = [headers.get(one) for one in X_RATELIMIT]
    return [value and value.split(", ")[-1] for value in values] if (name, path) == ("go", "/serialised") else values


def counts(name: str, mode: str, path: str) -> str:
    """The mode as it is for this path. The middleware of FastAPI lets WebSockets pass."""
    return {"middleware": "none", "both": "route"}.get(mode, mode) if (name, path) == ("fastapi", "/socket") else mode


@pytest.mark.parametrize("mode", LIMITED)
def test_an_admitted_request_is_answered_as_without_brigade(name: str, sites: dict[str, Site], node: Node, mode: str) -> None:
    for case in cases_of(name):
        user, path = next(USERS), case["path"]
        usual, answer = (sites[one].visit(path, user) for one in ("none", mode))
        shown = answer[1].get("ratelimit", "")
        for _, headers, _ in (usual, answer):
            for header in ("date", "ratelimit", "ratelimit-policy", *(X_RATELIMIT if mode == "both" else ())):
                headers.pop(header, None)
        assert answer == usual and usual[0] == case["status"] and b"secret" not in usual[2], path
        if limiters := not case.get("answered") and MODES[counts(name, mode, path)]:
            # A failed request is free for the quotas. Each limiter's rate has its name.
            wanted = {limit: 100 if case["status"] >= 500 and limit != limiter else 99 for limiter in limiters for limit in COUNTING[limiter]}
            until(lambda: {limit: peek(node, limit, user)[1] for limit in wanted} == wanted, f"{path} is counted once")  # noqa: B023
            writes_own_head = path == "/socket" and name in ("go", "fastify")
            assert writes_own_head or case["status"] >= 400 or all(shown.count(f'"{limiter}"') == 1 for limiter in limiters), path


@pytest.mark.parametrize(("mode", "limiter"), [(mode, limiter) for mode in LIMITED for limiter in MODES[mode]])
def test_a_refusal_reaches_the_visitor_and_is_free(name: str, sites: dict[str, Site], node: Node, mode: str, limiter: str) -> None:
    site, user = sites[mode], next(USERS)
    assert decided(node, {"limit": limiter, "key": user, "cost": 100})[0] == 200
    for case in cases_of(name):
        path = case["path"]
        if limiter not in MODES[counts(name, mode, path)]:
            continue
        site.relays.decisions = []
        status, headers, body = site.visit(path, user)
        if case.get("answered") and limiter == "inner":
            assert (status, body) == sites["none"].visit(path, user)[::2], path
            if SITES[name] == "node":  # the others cancel the request, or have decided already
                until(lambda: any(b"empty" in decision for decision in site.relays.decisions), "the limit refuses")
            continue
        assert (status, body, headers["content-type"].replace(" ", "")) == (429, b"too many requests\n", "text/plain;charset=utf-8"), path
        assert (headers["brigade-limit"], headers["brigade-reason"]) == (limiter, "empty") and int(headers["retry-after"]) > 1, path
        assert all(headers[header].count(f'"{limiter}"') == 1 for header in ("ratelimit", "ratelimit-policy")), path
        assert x_ratelimit(name, path, headers) == (["100", "0", headers["retry-after"]] if mode == "both" else [None] * 3), path
        assert "keeps" not in case or limiter == "outer" or case["keeps"].lower() in headers, path
        others = [limit for one in MODES[mode] for limit in COUNTING[one] if limit != limiter]
        until(lambda others=others: {peek(node, limit, user)[1] for limit in others} == {100}, f"{path} is free")
        until(lambda: free_slots(node, mode, user) == {True}, f"{path} frees its slot")
    assert site.runs(user) == 0 and site.visit("/plain", next(USERS))[0] == 201


@pytest.mark.parametrize("page", ["html", "late", "away"])
@pytest.mark.parametrize(("mode", "limiter"), [("route", "inner"), ("both", "outer"), ("both", "inner")])
def test_a_refusal_may_be_the_sites_own_page(name: str, sites: dict[str, Site], node: Node, mode: str, limiter: str, page: str) -> None:
    """`late` has its body only after `refusal` has returned: a file, a template, a stream or an error page. `away` is a redirect."""
    site, user = sites[mode], next(USERS)
    assert decided(node, {"limit": limiter, "key": user, "cost": 100})[0] == 200
    for path in (case["path"] for case in cases_of(name) if not case.get("answered") and limiter in MODES[counts(name, mode, case["path"])]):
        status, headers, body = site.visit(path, user, **{"X-Page": page})
        if page == "away":
            assert (status, headers["location"]) == (303, "/plans"), path
        else:
            assert (status, body, headers["content-type"].partition(";")[0]) == (429, b"<h1>Slow down</h1>", "text/html"), path
        assert headers["brigade-limit"] == limiter and int(headers["retry-after"]) > 1 and headers["ratelimit"].count(f'"{limiter}";r=0') == 1, path
        assert x_ratelimit(name, path, headers)[1] == ("0" if mode == "both" else None), path
        until(lambda: free_slots(node, mode, user) == {True}, f"{path} frees its slot")  # which it does behind the response
    others = [limit for one in MODES[mode] for limit in COUNTING[one] if limit != limiter]
    until(lambda: {peek(node, limit, user)[1] for limit in others} == {100}, "the refusals are free")
    assert site.runs(user) == 0


@pytest.mark.parametrize("name", ["express", "express4", "fastify"], indirect=True)
def test_a_page_that_throws_reaches_the_error_handler(sites: dict[str, Site], node: Node) -> None:
    user = next(USERS)
    assert decided(node, {"limit": "outer", "key": user, "cost": 100})[0] == 200
    status, headers, body = sites["middleware"].visit("/plain", user, **{"X-Page": "failing"})
    assert (status, body, headers["brigade-limit"]) == (429, b"sorry", "outer") and sites["middleware"].runs(user) == 0


@pytest.mark.parametrize("name", ["fastapi"], indirect=True)
def test_the_openapi_page_lists_the_refusal_on_request(sites: dict[str, Site]) -> None:
    usual, asked = (json.loads(sites[mode].visit("/openapi.json", next(USERS))[2])["paths"]["/plain"]["get"]["responses"] for mode in ("middleware", "both"))
    assert list(usual) == ["200"] and list(asked) == ["200", "429"] and "Retry-After" in asked["429"]["headers"]


@pytest.mark.parametrize("fewest", ["outer", "outer-bill", "inner", "inner-bill"])
def test_x_ratelimit_shows_the_limit_with_the_fewest_tokens(sites: dict[str, Site], node: Node, fewest: str) -> None:
    user = next(USERS)
    assert decided(node, {"limit": fewest, "key": user, "cost": 60})[0] == 200
    status, headers, _ = sites["both"].visit("/plain", user)
    burst, remaining, reset = (headers[one] for one in X_RATELIMIT)
    assert (status, burst, remaining) == (201, "100", "39") and f'"{fewest}";r=39;t={reset}' in headers["ratelimit"].split(", ")


@pytest.mark.parametrize("name", ["flask"], indirect=True)
def test_a_cache_gives_no_refusal_to_another_visitor(sites: dict[str, Site], node: Node) -> None:
    user = next(USERS)
    assert decided(node, {"limit": "inner", "key": user, "cost": 100})[0] == 200
    assert [sites["both"].visit("/cached", one)[0] for one in (user, next(USERS))] == [429, 201]


@pytest.mark.parametrize("mode", LIMITED)
@pytest.mark.parametrize("name", ["express", "express4", "fastify"], indirect=True)
def test_a_request_that_is_answered_while_the_limit_decides_is_free(sites: dict[str, Site], node: Node, mode: str) -> None:
    """Repeats while the client learns that the limits are strict quotas."""
    site, limiter = sites[mode], MODES[mode][0]
    for _ in range(3):
        user, site.relays.decisions = next(USERS), []
        assert site.visit("/overtaken", user)[0] == 503
        until(lambda: site.relays.decisions, "the limit admits it")
        until(lambda user=user: peek(node, f"{limiter}-bill", user)[1] == 100 and free_slots(node, mode, user) == {True}, "it is free")
        assert site.runs(user) == 0


@pytest.mark.parametrize("mode", LIMITED)
@pytest.mark.parametrize("name", ["express", "express4", "fastify"], indirect=True)
def test_a_websocket_keeps_its_first_message(sites: dict[str, Site], mode: str) -> None:
    with contextlib.closing(sites[mode].begin("/echo", next(USERS), **{"X-Slow": "yes"})) as connection, connection.sock.makefile("rb") as stream:
        while stream.readline().strip():  # the handshake's answer
            pass
        connection.sock.sendall(b"\x81\x82\0\0\0\0hi")  # a text frame, masked with zeros
        assert stream.read(4) == b"\x81\x02hi"


def test_a_request_that_the_nodes_reject_keeps_to_the_local_rate(sites: dict[str, Site]) -> None:
    site, user = sites["middleware"], next(USERS)
    site.relays.arm("rejected")
    try:
        replies = [site.visit("/plain", user) for _ in range(3)]
    finally:
        site.relays.faults.clear()
    assert [status for status, _, _ in replies] == [201, 201, 429] and replies[2][1]["brigade-limit"] == "outer"


@pytest.fixture(scope="module")
def lacking(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Node, str]]:
    """A node that lacks `outer`, and whose `outer-quota` takes no key. The login of a user who may not use `inner`."""
    users = tmp_path_factory.mktemp("users") / "users"
    token = subprocess.check_output([BRIGADE, "user", "new", "site", users, "--may", "decide", "--limits", "outer*,inner-*", "--keys", "user*"], text=True)
    users.write_text("anonymous: [decide, read, operate]\n" + re.sub(r"(?m)^anonymous:.*", "", users.read_text()))
    limits = re.sub(r".*name: outer,.*\n", "", LIMITS).replace("outer-quota, per: key", "outer-quota")
    with cluster(1, "--shards", "1", "--users", str(users), limits=limits) as (one,):
        until(lambda: free_slots(one, "both", "first") == {True}, "the slots are served")
        yield one, f"redis://:{token.strip()}@"


def test_a_limit_that_the_nodes_reject_costs_only_itself(command: list[object], lacking: tuple[Node, str], tmp_path: pathlib.Path) -> None:
    node, login = lacking

    def bills(user: str) -> list[int]:
        return [100 - peek(node, limit, user)[1] for limit in ("outer-bill", "inner-bill")]

    def visit(user: str) -> tuple[int, str | None]:
        status, headers, _ = site.visit("/plain", user)
        until(lambda: free_slots(node, "both", user) == {True}, "the slots are free")
        return status, headers.get("brigade-limit")

    with contextlib.ExitStack() as stack:
        site, user = start(stack, command, tmp_path, node, "both", login), next(USERS)
        until(lambda: answers(site.port, "/missing"), "the site is up")
        assert [visit(user) for _ in range(3)] == [(201, None), (201, None), (429, "outer")], "the local rate holds"
        assert bills(user) == [2, 2]
        assert visit("stranger") == (429, None) and bills("stranger") == [0, 0], "the user may not use this key"
        for limit in ("outer-bill", "inner-bill"):
            user = next(USERS)
            assert decided(node, {"limit": limit, "key": user, "cost": 100})[0] == 200
            assert visit(user) == (429, limit) and site.runs(user) == 0
            until(lambda user=user: sum(bills(user)) == 100, "the refusal is free")
        with contextlib.closing(site.begin("/endless", user := next(USERS))) as connection, connection.getresponse():
            time.sleep(2 * HOLD_S)
            until(lambda: free_slots(node, "both", user) == {False}, "the slots are renewed")
        until(lambda: "may not use the limit 'inner'" in site.log.read_text(), "it is logged")


def test_what_is_open_keeps_its_slot(name: str, sites: dict[str, Site], node: Node) -> None:
    """A servlet filter cannot see the end of a WebSocket."""
    paths = ["/endless", "/socket"] if name in ("fastapi", "fastify", "go") else ["/endless"]
    visits = [(mode, path, next(USERS)) for mode in LIMITED for path in paths if counts(name, mode, path) != "none"]
    with contextlib.ExitStack() as stack:
        for mode, path, user in visits:
            assert stack.enter_context(stack.enter_context(contextlib.closing(sites[mode].begin(path, user))).getresponse()).status < 300
        time.sleep(2 * HOLD_S)
        until(lambda: all(free_slots(node, counts(name, mode, path), user) == {False} for mode, path, user in visits), "the slots are taken")
    until(lambda: all(free_slots(node, mode, user) == {True} for mode, _, user in visits), "the slots are free")


@pytest.mark.parametrize("name", ["fastapi", "tomcat"], indirect=True)
def test_a_limit_that_misses_a_websocket_says_so_once(sites: dict[str, Site]) -> None:
    for _ in range(2):
        assert sites["middleware"].visit("/socket", next(USERS))[0] == 101
    until(lambda: "WebSocket" in sites["middleware"].log.read_text().replace('"WebSocket', ""), "it warns")
    assert sum("limit outer" in line and "WebSocket" in line for line in sites["middleware"].log.read_text().splitlines()) == 1


def test_a_short_request_sends_only_its_acquires_and_settlements(sites: dict[str, Site], node: Node) -> None:
    """Repeats while the client learns its limits, and if a busy machine makes the request long."""
    def commands() -> list[bytes]:
        user, site.relays.commands = next(USERS), []
        site.visit("/plain", user)
        until(lambda: free_slots(node, "both", user) == {True}, "the slots are free")
        return sorted(words[2] for words in map(bytes.split, site.relays.commands) if words[2].startswith(b"BRIGADE."))

    site = sites["both"]  # it settles two slots, and reserves two daily rates and the quota that is not strict
    until(lambda: commands() == [b"BRIGADE.ACQUIREALL"] * 2 + [b"BRIGADE.SETTLE"] * 5, "nothing more is sent")


def test_a_route_limit_leaves_a_strict_bill_exact_while_a_request_runs(sites: dict[str, Site], node: Node) -> None:
    """Repeats while the client learns that the limits are strict quotas."""
    def is_exact() -> bool:
        user = next(USERS)
        with contextlib.closing(sites["both"].begin("/endless", user)) as connection, connection.getresponse():
            bills = [one for limit in ("outer-bill", "inner-bill") for one in json.loads(node.cli("usage", limit, "--json"))["keys"] if one["key"] == user]
            return [(bill["used"], bill["error"]) for bill in bills] == [(1, 0)] * 2

    until(is_exact, "the bills have no error")


@pytest.mark.parametrize("mode", LIMITED)
def test_a_visitor_who_hangs_up_is_billed_only_if_the_view_runs(sites: dict[str, Site], node: Node, mode: str) -> None:
    """One leaves during the sign-in between the limiters, and one while the route's limit decides."""
    site, users = sites[mode], [next(USERS), next(USERS)]
    with contextlib.closing(site.begin("/slow", users[1], **{"X-Slow": "yes"})):
        with contextlib.closing(site.begin("/slow", users[0])):
            time.sleep(SIGN_IN_S / 2)
        time.sleep(SIGN_IN_S)
    assert site.visit("/slow", next(USERS))[0] == 201  # it ends after them
    for user in users:
        until(lambda user=user: left(node, mode, user) == {100 - site.runs(user)} and free_slots(node, mode, user) == {True}, f"{user}'s bill is right")
