"""Rows 36 and 37: the request of a paid API, which asks a rate and a strict monthly quota at once."""
import argparse
import contextlib
import functools
import pathlib
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass

from keyed_load import Cost, Target, command, metric
from keyed_rows import SETTLE_S, alone, compared, decided, median_of
from measure import CannotRun, Line, alternate, below, less, resident_bytes
from redis_rows import Client
from servers import HOST, Bench, Node, await_true

CUSTOMERS = 10_000
RATE, BURST, QUOTA = 500, 1000, 100_000_000  # nothing is refused
LIMITS = [{"name": "pace", "per": "key", "rate": f"{RATE}/s", "burst": BURST},
          {"name": "calls", "per": "key", "window": "month", "burst": QUOTA, "mode": "strict"}]
MOST_CPU = {1: 1.7, 16: 1.2}  # as a multiple of the durable Redis's, by pipeline
SPARSE = 20  # calls a second, of which hardly two share a log entry
LEVEL = 1.1  # the most by which memory and disk may grow once they are level
SAMPLES = 6  # in a minute
MIB = 1 << 20


def add_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("rows 36 and 37")
    group.add_argument("--shards", type=int, default=16, help="also of rows 47 and 51; default: 16, as in a node")
    group.add_argument("--minutes", type=int, default=20, help="of row 37; default: 20")


@dataclass
class Logged(Cost):
    """A run of the cluster, with its log entries and its messages between nodes for each request."""
    entries: float = 0
    messages: float = 0


class PaidCluster:
    """Three nodes, asked as the client packages do: at the owner of the first key, and with a name for each call."""

    def __init__(self, bench: Bench, shards: int) -> None:
        self.nodes: list[Node] = bench.cluster(3, "--shards", str(shards))
        self.nodes[0].apply(LIMITS)
        self.name = ["CALL", "{id}"]
        try:
            Client(self.nodes[0].redis).ask("BRIGADE.ACQUIRE", "calls", "KEY", "probe", "CALL", "probe")
        except CannotRun:
            self.name = []  # a program from before names, which gets an id in its place

    def counts(self) -> list[float]:
        """Requests without a decision, log entries and messages so far."""
        undecided = r'brigade_decisions_total\{.*result="(?!admitted"|refused").*\}'
        return [sum(metric(node, undecided) for node in self.nodes),
                metric(self.nodes[0], r"brigade_raft_commit_index\{.*\}"),
                sum(metric(node, r'brigade_peer_frames_total\{direction="out"\}') for node in self.nodes)]

    def measure(self, settle_s: float, with_id: bool = False, **flags: object) -> Logged:
        request = command("BRIGADE.ACQUIREALL", "pace", "KEY", "{key}", "AND", "calls", "KEY", "{key}",
                          *(["ID", "{id}"] if with_id or not self.name else []), "EACH", "SLOT", "{id}", *self.name)
        before = self.counts()
        cost = Target(self.nodes, [node.redis for node in self.nodes], request).measure(settle_s, **flags, **{"owners-of": "pace"})
        undecided, entries, messages = (after - first for after, first in zip(self.counts(), before, strict=True))
        cost.undecided = int(undecided)
        return Logged(**vars(cost), entries=entries / cost.answered, messages=messages / cost.answered)


class PaidRedis:
    """Redis with paid.lua. A durable one has two replicas, syncs every write, and a caller waits for one replica."""

    def __init__(self, bench: Bench, durable: bool) -> None:
        flags = ["--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0",
                 "--repl-diskless-sync-delay", "0"] if durable else []
        servers = [bench.redis(*flags)]
        port = servers[0].port
        servers += [bench.redis(*flags, "--replicaof", HOST, str(port)) for _ in range(2 if durable else 0)]
        await_true(lambda: Client(port).ask("INFO", "replication").count(b"state=online") == len(servers) - 1,
                   "the replicas did not connect")
        script = Client(port).ask("SCRIPT", "LOAD", pathlib.Path(__file__).with_name("paid.lua").read_text()).decode()
        self.target = Target(servers, [port], command("EVALSHA", script, "0", "{key}", "{id}", str(RATE), str(BURST), str(QUOTA)))
        self.flags = {"after": command("WAIT", "1", "0")} if durable else {}

    def measure(self, settle_s: float, **flags: object) -> Cost:
        return self.target.measure(settle_s, **flags, **self.flags)


def single_call_lines(cluster: PaidCluster, seconds: float) -> list[Line]:
    """What a call takes that shares nothing with others. An idle cluster's entries and messages are subtracted."""
    before, begun = cluster.counts(), time.monotonic()
    cost = cluster.measure(SETTLE_S, keys=CUSTOMERS, rate=SPARSE, seconds=seconds)
    busy = cluster.counts()
    time.sleep(time.monotonic() - begun)
    _, entries, messages = ((2 * b - a - c) / cost.answered for a, b, c in zip(before, busy, cluster.counts(), strict=True))
    return [below(36, "a single call: log entries", round(entries, 1), "", 1), alone(36, "a single call: messages between nodes", messages, "")]


def warm_up(options: argparse.Namespace, sides: list[Callable[..., Cost]]) -> None:
    """The first call of a customer costs more."""
    for side in sides:
        side(0, keys=options.scaled(CUSTOMERS), requests=options.scaled(CUSTOMERS), spread="in-order", pipeline=16, seconds=60)


def row_36(options: argparse.Namespace) -> list[Line]:
    """CPU time of all servers for each call, with 48 connections that are always busy."""
    seconds, settle_s = (options.seconds or 2) / options.scale, SETTLE_S / options.scale
    with Bench(options.disk) as bench:
        cluster = PaidCluster(bench, options.shards)
        sides: list[Callable[..., Cost]] = [
            cluster.measure, functools.partial(cluster.measure, with_id=True),
            PaidRedis(bench, durable=True).measure, PaidRedis(bench, durable=False).measure]
        warm_up(options, sides)
        lines = []
        for pipeline in options.pipelines:
            ours, with_id, durable, plain = ([decided(options, cost) for cost in costs] for costs in alternate(options.runs, *(
                functools.partial(side, settle_s, seconds=seconds, keys=options.scaled(CUSTOMERS), pipeline=pipeline) for side in sides)))
            what = "a paid request, " + ("not pipelined" if pipeline == 1 else f"pipelined {pipeline}")
            for text, one, other, most in (("CPU, beside durable Redis", ours, durable, MOST_CPU[pipeline]),
                                           ("CPU with an id, beside durable Redis", with_id, durable, MOST_CPU[pipeline]),
                                           ("CPU, beside plain Redis", ours, plain, None)):
                lines.append(compared(36, f"{what}: {text}", median_of(one, "cpu_us"), median_of(other, "cpu_us"), "us", most))
            lines += [alone(36, f"{what}: written to disk", median_of(ours, "disk_bytes"), "bytes"),
                      alone(36, f"{what}: written to disk by durable Redis", median_of(durable, "disk_bytes"), "bytes"),
                      alone(36, f"{what}: log entries", median_of(ours, "entries"), ""),
                      alone(36, f"{what}: messages between nodes", median_of(ours, "messages"), "")]
        return lines + single_call_lines(cluster, 1 if options.smoke else 10)


def stored_bytes(folder: pathlib.Path) -> int:
    total = 0
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # RocksDB has just deleted it
            total += path.stat().st_blocks * 512
    return total


def row_37(options: argparse.Namespace) -> list[Line]:
    """Memory and disk of the largest node under full load, at their highest in each minute."""
    minutes: list[tuple[float, float]] = []
    with Bench(options.disk) as bench:
        cluster = PaidCluster(bench, options.shards)
        for minute in range(1, options.minutes + 1):
            costs, memory, disk = [], 0, 0
            for _ in range(SAMPLES):
                costs.append(cluster.measure(0, keys=CUSTOMERS, pipeline=16, seconds=60 / SAMPLES / options.scale))
                memory = max(memory, *(resident_bytes(node.pid) for node in cluster.nodes))
                disk = max(disk, *(stored_bytes(pathlib.Path(bench.folder, node.name)) for node in cluster.nodes))
            minutes.append((memory / MIB, disk / MIB))
            print(f"row 37, minute {minute}: {sum(cost.answered for cost in costs):,} calls, {sum(cost.undecided for cost in costs):,} undecided, "
                  f"memory {memory / MIB:,.0f} MiB, disk {disk / MIB:,.0f} MiB", file=sys.stderr, flush=True)
    # Of 20 minutes: 17 to 20 beside 12 to 16. Ids are forgotten after ten.
    first, second = len(minutes) * 11 // 20, len(minutes) * 16 // 20
    return [less(37, f"paid requests at full load: {what} from minute {second + 1}, beside minutes {first + 1} to {second}",
                 max(figures[second:]), max(figures[first:second]), "MiB", LEVEL)
            for what, figures in zip(("resident memory", "disk"), zip(*minutes, strict=True), strict=True)]
