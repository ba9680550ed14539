"""Finds what running nodes offer: routes, JSON fields, Redis replies, metrics, and the commands' output and exit codes."""

import base64
import http.server
import json
import re
import signal
import string
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from functools import partial

from surface_examples import CALLS, COMMAND_LINES, GUEST_CALLS, OWN_LABELS, RATE, REDIS_COMMANDS, SURFACE_LIMITS, WHY, Call
from surface_lines import NOT_OFFERED, redis_shape, shape
from three_nodes import GUEST, NODES, PATIENCE, Cluster, Trouble, limits_file, until

SHARE = 1000  # of the limit `moved`, at the lender and the receiver of the transfers


class Watcher:
    """Reads state that lags or fades: a ban is listed once it is logged, and a port's latency only for a second after a request."""

    def __init__(self, cluster: Cluster, expected: set[str]) -> None:
        self.cluster, self.expected = cluster, expected
        self.seconds_left = PATIENCE  # for all waits together

    def watch(self, prefix: str, read: Callable[[], Iterable[str]]) -> set[str]:
        """Reads under traffic until the expected lines with this prefix have appeared. `read` must change nothing."""
        expected = {line for line in self.expected if line.startswith(prefix)}
        seen = set(read())
        deadline = time.monotonic() + self.seconds_left
        while expected - seen and time.monotonic() < deadline:
            send_traffic(self.cluster)
            seen.update(read())
        self.seconds_left = deadline - time.monotonic()
        return seen


def send_traffic(cluster: Cluster) -> None:
    cluster.redis("BRIGADE.ACQUIRE", "api")
    for node in NODES:
        cluster.http("POST", "/v1/acquire", {"limit": "api"}, node=node)
    cluster.get("/v1/status")  # or the history takes its samples too rarely
    time.sleep(0.1)


def declare_limits(cluster: Cluster) -> None:
    cluster.declare(SURFACE_LIMITS)
    for node in ("n1", "n2"):  # or the lender would lose its share to the receiver's demand
        cluster.answered("PUT", f"/v1/overrides/moved/{node}", {"pin": SHARE} | WHY)
    send_traffic(cluster)
    for limit in ("api", "adapting", "slots", "servers", "rateless"):
        cluster.await_tokens(limit)


def prepare_transfer(cluster: Cluster) -> None:
    """The lender needs tokens, and the receiver needs room."""
    def levels() -> dict[str, float]:
        return {one["node"]: one["level"] for one in cluster.get("/v1/buckets/moved")["buckets"] if one["size"] == SHARE}

    if not until(lambda: "n2" in (found := levels()) and found.get("n1", 0) > 10):
        raise Trouble(f"the pinned nodes lack their shares: {levels()}")
    cluster.answered("POST", "/v1/acquire", {"limit": "moved", "cost": int(levels().get("n2", 0) / 2)}, node="n2")


def reserve(cluster: Cluster) -> dict[str, str]:
    """Returns the values of the examples' variables."""
    return {"RESERVATION": cluster.redis("BRIGADE.ACQUIRE", "keyed", "KEY", "reserving", "COST", 5, "RESERVE")[4],
            "SLOT": cluster.redis("BRIGADE.ACQUIRE", "slots")[4]}


def call_surface(cluster: Cluster, call: Call, variables: dict[str, str] | None = None, node: str = "n1") -> Iterator[str]:
    method, path = call.request.split()
    body = None if call.body is None else string.Template(json.dumps(call.body)).substitute(variables or {})
    reply = (cluster.http if call.status == 503 else cluster.answered)(method, path, body, call.headers, node=node)
    name = call.name()
    if reply.status != call.status:
        yield f"{name}{NOT_OFFERED}{reply.status} {reply.text.strip()[:100]}"
        return
    yield f"{name}: {reply.status}"
    yield from (f"{name}: header {header}" for header in reply.headers if header not in ("connection", "date"))
    if "json" in reply.headers.get("content-type", ""):
        yield from (f"{name}: {line}" for line in shape(reply.json(), depth=call.depth))
        if "error" in reply.json():
            yield f"{name}: error code {reply.json()['error']['code']}"


def metrics_surface(cluster: Cluster) -> Iterator[str]:
    for node in NODES:
        for line in cluster.http("GET", "/metrics", node=node).text.splitlines():
            if declaration := re.fullmatch(r"# TYPE (\w+) (\w+)", line):
                yield f"metric {declaration[1]} is a {declaration[2]}"
            elif sample := re.match(r"(\w+)\{(.*)\} ", line):
                for label, value in re.findall(r'(\w+)="([^"]*)"', sample[2]):
                    yield f"metric {sample[1]}{{{label}}}"
                    if label not in OWN_LABELS:
                        yield f"metric {sample[1]}{{{label}={value}}}"


def http_surface(cluster: Cluster, watcher: Watcher) -> Iterator[str]:
    variables = reserve(cluster)
    for call in CALLS:
        if "transfer" in call.request:
            prepare_transfer(cluster)
        ask = partial(call_surface, cluster, call, variables)
        yield from watcher.watch(f"{call.name()}: ", ask) if call.reads_state() else ask()


def redis_surface(cluster: Cluster) -> Iterator[str]:
    variables = reserve(cluster)
    for command in REDIS_COMMANDS:
        reply = cluster.redis(*string.Template(command).substitute(variables).split())
        if command == "HELLO 2" and isinstance(reply, list):  # a map written as a list, which may gain entries
            entries = dict(zip(reply[::2], reply[1::2], strict=True))
            reply = [part for name in ("server", "version", "proto", "mode", "role") for part in (name, entries.get(name))]
        if redis_shape(reply) != "-ERR" or "nosuch" in command:
            yield f"redis {command}: {redis_shape(reply)}"
        else:
            yield f"redis {command}{NOT_OFFERED}{reply[:100]}"


def commands_surface(cluster: Cluster) -> Iterator[str]:
    (cluster.folder / "one.yaml").write_text(limits_file([f"name: one, {RATE}"]))
    (cluster.folder / "trace.csv").write_text("t_s,key,cost\n0,a,1\n0.1,b,2\n")
    (cluster.folder / "series.csv").write_text("t_s,value\n" + "".join(f"{i},{10 + i % 4}\n" for i in range(300)))
    (cluster.folder / "plans.csv").write_text("key,plan,starts_on,time_zone\ni,pro,17,UTC\n")
    variables = reserve(cluster)
    for line, code in COMMAND_LINES:
        if "transfer" in line:
            prepare_transfer(cluster)
        done = cluster.run(*string.Template(line).substitute(variables).split())
        if done.returncode == code:
            yield f"run `{line}`: exit code {code}"
            if "--json" in line and done.stdout.startswith("{"):
                yield from (f"run `{line}`: {one}" for one in shape(json.loads(done.stdout)))
            elif "--csv" in line:
                columns = done.stdout.partition("\n")[0].split(",")
                yield from (f"run `{line}`: column {i} is {name}" for i, name in enumerate(columns, 1))
        else:
            yield f"run `{line}`{NOT_OFFERED}exit code {done.returncode} {done.stderr.strip()[:100]!r}"


def webhook_surface(cluster: Cluster) -> Iterator[str]:
    lines: list[str] = []

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            notice = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            lines.extend([*shape(notice), *(f"header {name.lower()}" for name in self.headers if name != "Connection")])
            self.send_response_only(204)
            self.end_headers()

    (cluster.folder / "secret").write_text("whsec_" + base64.b64encode(bytes(range(32))).decode())
    with http.server.HTTPServer((cluster.host, 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        done = cluster.run("notices", "--post", f"http://{cluster.host}:{server.server_port}/", "--cursor-file", "cursor",
                           "--post-secret-file", "secret")
        server.shutdown()
    if done.returncode:
        yield f"webhook{NOT_OFFERED}exit code {done.returncode} {done.stderr.strip()[:100]!r}"
    yield from (f"webhook: {line}" for line in lines)


def guest_surface(cluster: Cluster) -> Iterator[str]:
    def is_listed(**fields: object) -> bool:
        return until(lambda: any(fields.items() <= one.items() for one in cluster.get("/v1/members")["members"]))

    cluster.start_guest()
    yield f"guest: is listed as one: {is_listed(name=GUEST, guest=True)}"
    for call in GUEST_CALLS:
        yield from (f"guest: {line}" for line in call_surface(cluster, call, node=GUEST))
    yield f"guest: exit code after SIGTERM: {cluster.stop(signal.SIGTERM, GUEST)[0]}"
    yield f"guest: has written nothing: {not any((cluster.folder / GUEST).rglob('*'))}"
    yield f"guest: counts as left: {is_listed(name=GUEST, state='left')}"
    yield f"guest: exit code without seeds: {cluster.run('node', '--guest', '--data', GUEST, '--check').returncode}"


def leaving_surface(cluster: Cluster) -> Iterator[str]:
    for call in (Call("POST /v1/drain", {}), Call("POST /v1/acquire", {"limit": "api"}, 503),
                 Call("GET /readyz", status=503), Call("POST /v1/drain", {"undo": True})):
        yield from call_surface(cluster, call, node="n2")
    yield f"exit code of a node after SIGTERM: {cluster.stop(signal.SIGTERM, 'n3')[0]}"
    until(lambda: all(one["state"] in ("dead", "left") for one in cluster.get("/v1/members")["members"] if one["name"] == "n3"))
    yield from call_surface(cluster, Call("POST /v1/remove", {"node": "n3"}))
    yield from call_surface(cluster, Call("POST /v1/leave", {}), node="n2")
    yield f"exit code of a node whose directory is in use: {cluster.run('node', '--config', 'n1.conf').returncode}"
    wrong = cluster.run("node", "--config", "n1.conf", "--shards", "0")
    yield f"exit code of a node with a wrong setting: {wrong.returncode}"


def serving_surface(cluster: Cluster, expected: set[str]) -> Iterator[str]:
    yield f"exit code without a node: {cluster.run('status', '--timeout', '1s').returncode}"
    cluster.configure()
    cluster.start()
    output = cluster.folder / "n1.out"
    until(lambda: re.search("(?m)^ready .*\n", output.read_text()))
    for line in re.findall("(?m)^ready .*", output.read_text()):
        yield from (f"ready line: {word.split('=')[0]}" for word in line.split())
    declare_limits(cluster)
    watcher = Watcher(cluster, expected)
    yield from http_surface(cluster, watcher)
    yield from redis_surface(cluster)
    yield from commands_surface(cluster)
    yield from webhook_surface(cluster)
    yield from watcher.watch("metric ", partial(metrics_surface, cluster))
    yield from guest_surface(cluster)
    yield from leaving_surface(cluster)
