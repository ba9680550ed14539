"""Runs brigade-load against Brigade or Redis, and measures what each decision costs the servers."""
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import time
import urllib.request
from collections.abc import Sequence
from dataclasses import dataclass

from measure import CannotRun, NotHere, cpu_seconds
from redis_rows import Client
from servers import HOST, Bench, Node, Server, await_true, program

KEY_BYTES = 15  # of the key that brigade-load puts in the place of {key}
ID_BYTES = 32  # and of the id in the place of {id}


@dataclass(frozen=True)
class Limit:
    """A limit with `per: key`, and the same limit as Redis is told it."""
    title: str
    fields: dict[str, str | int]
    count: int
    period_s: int

    def script_arguments(self) -> list[str]:
        return [str(self.count - 1), str(self.count), str(self.period_s)]


LIMITS = {
    "second": Limit("100/s", {"rate": "100/s", "burst": 100}, 100, 1),
    "minute": Limit("100/m", {"rate": "100/m", "burst": 100}, 100, 60),
    "hour": Limit("1000/h", {"rate": "1000/h", "burst": 1000}, 1000, 3600),
    "quota": Limit("10,000 a day", {"window": "day", "burst": 10_000}, 10_000, 86_400),
    "day": Limit("shared 10,000 a day", {"mode": "shared", "window": "day", "burst": 10_000}, 10_000, 86_400),
    "strict": Limit("strict 100/m", {"rate": "100/m", "burst": 100, "mode": "strict"}, 100, 60),
}
THREE = "three"  # stands for these limits in one request
THREE_LIMITS = ("second", "minute", "day")


def title(name: str) -> str:
    return "100/s, 100/m and a shared day in one request" if name == THREE else LIMITS[name].title


def declaration(name: str) -> dict[str, str | int]:
    return {"name": name, "per": "key", **LIMITS[name].fields}


def command(*words: str) -> str:
    """A request in the Redis protocol, with the lengths that its words have once the key and the id are in them."""
    sizes = (len(word.replace("{key}", "k" * KEY_BYTES).replace("{id}", "i" * ID_BYTES)) for word in words)
    return f"*{len(words)}\r\n" + "".join(f"${size}\r\n{word}\r\n" for size, word in zip(sizes, words, strict=True))


def written_bytes(pid: int) -> int:
    found = re.search(r"^write_bytes: (\d+)", pathlib.Path(f"/proc/{pid}/io").read_text(), re.MULTILINE)
    if found is None:
        raise CannotRun("this kernel does not count the bytes that a process writes to disk")
    return int(found[1])


def metric(node: Node, pattern: str) -> float:
    """The sum of the node's samples whose name and labels match."""
    with urllib.request.urlopen(f"http://{HOST}:{node.http}/metrics", timeout=60) as reply:
        return sum(map(float, re.findall(f"^{pattern} (\\S+)$", reply.read().decode(), re.MULTILINE)))


@dataclass
class Cost:
    """One run. CPU time and disk bytes are those of all servers, for each request."""
    cpu_us: float
    disk_bytes: float
    answered: int
    p50_ms: float
    p99_ms: float
    longest_ms: float
    undecided: int = 0  # answered, but neither admitted nor refused by a bucket


@dataclass
class Target:
    """Servers that are measured together, and the request that they get."""
    servers: Sequence[Server]
    ports: list[int]
    request: str

    def measure(self, settle_s: float = 0, **flags: object) -> Cost:
        """`flags` go to brigade-load. What the servers do in the `settle_s` after the last answer is counted too."""
        words = [program("brigade-load"), "--request", self.request, "--seed", str(random.getrandbits(63))]
        for flag, value in [*(("port", port) for port in self.ports), *flags.items()]:
            words += [f"--{flag}", str(value)]
        cpu_s, disk_bytes = self.used()
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise CannotRun(done.stderr.strip())
        time.sleep(settle_s)
        cpu_s_after, disk_bytes_after = self.used()
        seen = json.loads(done.stdout)
        # CPU time is counted in ticks, and a smoke run may use less than one.
        return Cost(cpu_us=max(0.01, cpu_s_after - cpu_s) * 1e6 / seen["answered"],
                    disk_bytes=(disk_bytes_after - disk_bytes) / seen["answered"], **seen)

    def used(self) -> tuple[float, int]:
        return sum(cpu_seconds(each.pid) for each in self.servers), sum(written_bytes(each.pid) for each in self.servers)


class Cluster:
    """Three nodes that have all of LIMITS."""

    def __init__(self, bench: Bench, *flags: str) -> None:
        self.nodes: list[Node] = bench.cluster(3, *flags)
        self.nodes[0].apply([declaration(name) for name in LIMITS])

    def measure(self, name: str, settle_s: float = 0, **flags: object) -> Cost:
        """Asks for one of LIMITS by the Redis protocol, or for THREE: at owners too, otherwise by HTTP. Each node gets a third of the connections."""
        if name == THREE and "owners-of" in flags:
            words = [word for each in THREE_LIMITS for word in ("AND", each, "KEY", "{key}")][1:]
            target = Target(self.nodes, [node.redis for node in self.nodes], command("BRIGADE.ACQUIREALL", *words))
        elif name == THREE:
            request = f"GET /v1/check/{','.join(THREE_LIMITS)}&key={{key}} HTTP/1.1\r\nHost: {HOST}\r\n\r\n"
            target = Target(self.nodes, [node.http for node in self.nodes], request)
        else:
            target = Target(self.nodes, [node.redis for node in self.nodes], command("BRIGADE.ACQUIRE", name, "KEY", "{key}"))
        before = self.undecided()
        cost = target.measure(settle_s, **flags)
        cost.undecided = self.undecided() - before
        return cost

    def tells_owners(self) -> bool:
        """False for a program from before CLIENT ROUTE."""
        try:
            Client(self.nodes[0].redis).ask("CLIENT", "ROUTE", "second")
        except CannotRun:
            return False
        return True

    def undecided(self) -> int:
        return int(sum(metric(node, r'brigade_decisions_total\{.*result="(?!admitted"|refused").*\}') for node in self.nodes))

    def fill(self, name: str, keys: int) -> Cost:
        """Asks once for each key."""
        return self.measure(name, keys=keys, requests=keys, spread="in-order", pipeline=64, seconds=3600)


@dataclass
class AtOwners:
    """The same cluster, with each key sent to its owner as Brigade's client packages do."""
    cluster: Cluster

    def measure(self, name: str, settle_s: float = 0, **flags: object) -> Cost:
        return self.cluster.measure(name, settle_s, **flags, **{"owners-of": THREE_LIMITS[0] if name == THREE else name})


class ScriptedRedis:
    """Redis with the scripts of this folder: one process without persistence, or with AOF and a replica."""

    def __init__(self, bench: Bench, durable: bool = False) -> None:
        flags = ["--appendonly", "yes", "--appendfsync", "everysec", "--repl-diskless-sync-delay", "0"] if durable else []
        self.servers = [bench.redis(*flags)]
        self.port: int = self.servers[0].port
        if durable:
            self.servers.append(bench.redis(*flags, "--replicaof", HOST, str(self.port)))
            replica = Client(self.servers[1].port)
            await_true(lambda: b"master_link_status:up" in replica.ask("INFO", "replication"), "the replica did not connect")
        self.one, self.several = (Client(self.port).ask("SCRIPT", "LOAD", pathlib.Path(__file__).with_name(name).read_text())
                                  .decode() for name in ("gcra.lua", "gcra_all.lua"))

    def measure(self, name: str, settle_s: float = 0, **flags: object) -> Cost:
        if name == THREE:
            words = [self.several, str(len(THREE_LIMITS)), *(f"{each}:{{key}}" for each in THREE_LIMITS),
                     *(word for each in THREE_LIMITS for word in LIMITS[each].script_arguments())]
        else:
            words = [self.one, "1", f"{name}:{{key}}", *LIMITS[name].script_arguments(), "1"]
        return Target(self.servers, [self.port], command("EVALSHA", *words)).measure(settle_s, **flags)


class IncrexRedis:
    """Redis without persistence, asked by its native command for a fixed window."""

    def __init__(self, bench: Bench) -> None:
        binary = shutil.which(os.environ.get("BRIGADE_INCREX_REDIS", "redis-server"))
        if binary is None:
            raise CannotRun("BRIGADE_INCREX_REDIS names no program")
        self.server = bench.redis(binary=binary)
        self.port: int = self.server.port
        if Client(self.port).ask("COMMAND", "INFO", "INCREX") == [None]:
            raise NotHere("it needs Redis 8.8: set BRIGADE_INCREX_REDIS to the path of that redis-server")

    def measure(self, name: str, settle_s: float = 0, **flags: object) -> Cost:
        limit = LIMITS[name]
        request = command("INCREX", f"{name}:{{key}}", "BYINT", "1", "UBOUND", str(limit.count), "EX", str(limit.period_s), "ENX")
        return Target([self.server], [self.port], request).measure(settle_s, **flags)
