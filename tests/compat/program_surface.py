"""Finds what a program offers by running it: flags, limit fields, routes, JSON fields, Redis replies, metrics, exit codes."""

import json
import re
import signal
import time
from collections.abc import Iterator
from pathlib import Path

from surface_examples import (
    CALLS,
    COMMAND_LINES,
    LIMIT_FORMS,
    LIMIT_NAMES,
    OWN_LABELS,
    RATE,
    REDIS_COMMANDS,
    SURFACE_LIMITS,
    WHY,
    Call,
)
from surface_lines import NOT_OFFERED, REQUIRES, redis_shape, shape
from three_nodes import HOSTS, Cluster, cluster_of, limits_file


def help_surface(cluster: Cluster, *command: str) -> Iterator[str]:
    name = " ".join(["cli brigade", *command])
    yield name
    section, position = "", 0
    for line in cluster.run(*command, "--help").stdout.splitlines():
        if heading := re.fullmatch(r" *(Options|Positionals|Subcommands):", line):
            section = heading[1]
        elif entry := re.match(r" {2,4}(\S+)( \S.{0,26}\S*(?: REQUIRED)?)?", line):
            word, rest = entry[1], (entry[2] or "").split("  ")[0]
            if section == "Subcommands":
                yield from help_surface(cluster, *command, word)
            elif section == "Positionals":
                position += 1
                yield f"{name}: argument {position}"
                yield from [f"{name}{REQUIRES}argument {position}"] * (" REQUIRED" in line)
            elif word.startswith("-"):
                flag = word.split(",")[-1] + (" VALUE" if re.match(r" (TEXT|U?INT|FLOAT|:)", rest) else "")
                yield f"{name}: {flag}"
                yield from [f"{name}{REQUIRES}{flag}"] * (" REQUIRED" in line)
                for choices in re.findall(r":\{(\S*)\}", line):
                    yield from (f"{name}: {flag} may be {choice}" for choice in choices.split(","))


def limits_surface(cluster: Cluster) -> Iterator[str]:
    for form in [f"name: a, {form}" for form in LIMIT_FORMS] + [f"name: {name}, {RATE}" for name in LIMIT_NAMES]:
        if cluster.accepts(form):
            yield f"limits file: {{{form}}}"
    for inside in ("", "bucket", "lend", "queue", "adapt", "ban"):  # the program lists its fields when it meets an unknown one
        unknown = f"{inside}: {{zzz: 1}}" if inside else "zzz: 1"
        said = cluster.run("limit", "apply", "-", "--check", stdin=limits_file([f"name: a, {RATE}, {unknown}"])).stderr
        for names in re.findall(r"expected one of ([\w, ]+)", said):
            yield from (f"limits file: field {inside}.{name}".replace(" .", " ") for name in re.findall(r"\w+", names))


def call_surface(cluster: Cluster, call: Call, reservation: str = "", node: str = "n1") -> Iterator[str]:
    method, path = call.request.split()
    body = None if call.body is None else json.dumps(call.body).replace("$RESERVATION", reservation)
    reply = cluster.http(method, path, body, call.headers, node)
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
    for node in HOSTS:
        for line in cluster.http("GET", "/metrics", node=node).text.splitlines():
            if declaration := re.fullmatch(r"# TYPE (\w+) (\w+)", line):
                yield f"metric {declaration[1]} is a {declaration[2]}"
            elif sample := re.match(r"(\w+)\{(.*)\} ", line):
                for label, value in re.findall(r'(\w+)="([^"]*)"', sample[2]):
                    yield f"metric {sample[1]}{{{label}}}"
                    if label not in OWN_LABELS:
                        yield f"metric {sample[1]}{{{label}={value}}}"


def serving_surface(cluster: Cluster) -> Iterator[str]:
    def reserve() -> str:
        return str(cluster.redis("BRIGADE.ACQUIRE", "keyed", "KEY", "reserving", "COST", 5, "RESERVE")[4])

    def make_room() -> None:
        """A transfer needs it at the receiver."""
        cluster.http("POST", "/v1/acquire", {"limit": "moved", "cost": 50}, node="n2")

    yield f"exit code without a node: {cluster.run('status', '--timeout', '1s').returncode}"
    cluster.configure()
    cluster.start()
    for line in (cluster.folder / "n1.out").read_text().splitlines():
        if line.startswith("ready "):
            yield from (f"ready line: {word.split('=')[0]}" for word in line.split())
    cluster.declare(SURFACE_LIMITS)
    for node in ("n1", "n2"):  # or the lender of the transfers would lose its share to the receiver's demand
        cluster.http("PUT", f"/v1/overrides/moved/{node}", {"pin": 1000} | WHY)
    for _ in range(25):  # every node gets a share, and buckets that begin empty fill
        for node in HOSTS:
            cluster.http("POST", "/v1/acquire", {"limit": "api"}, node=node)
            cluster.http("POST", "/v1/acquire", {"limit": "moved", "cost": 0.1}, node=node)
        time.sleep(0.1)
    reservation = reserve()
    for call in CALLS:
        if "transfer" in call.request:
            make_room()
        yield from call_surface(cluster, call, reservation)
    reservation = reserve()
    for command in REDIS_COMMANDS:
        reply = cluster.redis(*command.replace("$RESERVATION", reservation).split())
        if command == "HELLO 2" and isinstance(reply, list):  # a map written as a list, which may gain entries
            entries = dict(zip(reply[::2], reply[1::2], strict=True))
            reply = [part for name in ("server", "version", "proto", "mode", "role") for part in (name, entries.get(name))]
        if redis_shape(reply) != "-ERR" or "nosuch" in command:
            yield f"redis {command}: {redis_shape(reply)}"
        else:
            yield f"redis {command}{NOT_OFFERED}{reply[:100]}"
    (cluster.folder / "one.yaml").write_text(limits_file([f"name: one, {RATE}"]))
    (cluster.folder / "trace.csv").write_text("t_s,key,cost\n0,a,1\n0.1,b,2\n")
    (cluster.folder / "series.csv").write_text("t_s,value\n" + "".join(f"{i},{10 + i % 4}\n" for i in range(300)))
    reservation = reserve()
    for line, code in COMMAND_LINES:
        if "transfer" in line:
            make_room()
        done = cluster.run(*line.replace("$RESERVATION", reservation).split())
        if done.returncode == code:
            yield f"run `{line}`: exit code {code}"
            if "--json" in line and done.stdout.startswith("{"):
                yield from (f"run `{line}`: {one}" for one in shape(json.loads(done.stdout)))
        else:
            yield f"run `{line}`{NOT_OFFERED}exit code {done.returncode} {done.stderr.strip()[:100]!r}"
    yield from metrics_surface(cluster)
    yield from leaving_surface(cluster)


def leaving_surface(cluster: Cluster) -> Iterator[str]:
    for call in (Call("POST /v1/drain", {}), Call("POST /v1/acquire", {"limit": "api"}, 503),
                 Call("GET /readyz", status=503), Call("POST /v1/drain", {"undo": True})):
        yield from call_surface(cluster, call, node="n2")
    yield f"exit code of a node after SIGTERM: {cluster.stop(signal.SIGTERM, 'n3')[0]}"
    time.sleep(1)
    yield from call_surface(cluster, Call("POST /v1/remove", {"node": "n3"}))
    yield from call_surface(cluster, Call("POST /v1/leave", {}), node="n2")
    yield f"exit code of a node whose directory is in use: {cluster.run('node', '--config', 'n1.conf').returncode}"
    wrong = cluster.run("node", "--config", "n1.conf", "--shards", "0")
    yield f"exit code of a node with a wrong setting: {wrong.returncode}"


def program_surface(program: Path) -> set[str]:
    with cluster_of(program) as cluster:
        return {*help_surface(cluster), *limits_surface(cluster), *serving_surface(cluster)}
