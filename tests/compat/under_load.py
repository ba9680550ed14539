"""Records and checks the directories of three nodes that were killed under load, at cluster version N: loaded-N.tar.xz and .json.

One node is far behind. Another has the last acknowledged requests only in its log, beyond the commit index that it knows.
The check starts these two without the leader, so a program that drops or misreads unapplied entries loses bills."""

import collections
import contextlib
import json
import signal
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from stored import pack, unpack
from three_nodes import NODES, RECORDING_HOST, Cluster, Trouble, cluster_of, limits_file, read_redis, until

BURST = 1000
CRASH = 55  # what a crash may cost a key of a limit that is not strict (protocol 6.3)
LIMITS = {"untouched": "mode: strict, window: year",  # its first request, which begins a window, is one of the last
          "strict": "mode: strict, rate: 1/365d", "billed": "mode: strict, window: month",
          "quota": "mode: shared, window: month", "slow": "rate: 1/365d"}
KEYS = [f"k{i}" for i in range(6)]
HALT = 0.1  # seconds; three of them are well below an election timeout


def admits(cluster: Cluster, node: str, limit: str, key: str) -> bool:
    """Asks once, since a repetition could be charged too."""
    address = (cluster.host, cluster.ports[node]["redis"])
    with contextlib.suppress(OSError, Trouble), socket.create_connection(address) as connection:
        connection.sendall(f"BRIGADE.ACQUIRE {limit} KEY {key}\r\n".encode())
        return read_redis(connection.makefile("rb"))[0] == 1
    return False


def overrides(cluster: Cluster, node: str, key: str) -> bool:
    terms = {"rate": "1/365d", "burst": 5 * BURST, "author": "ann", "reason": "a sale"}
    with contextlib.suppress(OSError):
        return cluster.http("PUT", f"/v1/overrides/strict?key={key}", terms, node=node).status == 200
    return False


def findings(cluster: Cluster, node: str) -> dict[str, float]:
    """Returns what is used of each bucket, each bill, and each override's burst."""
    found = {f"{limit} {key}": BURST - cluster.redis("BRIGADE.PEEK", limit, "KEY", key, "COST", 0, node=node)[1]
             for limit in LIMITS for key in KEYS}
    bills = cluster.get("/v1/usage/billed", node)["keys"]
    found |= {f"bill {row['key']}": row["used"] for row in bills if row["key"]}
    return found | {f"override {one['key']}": one["burst"] for one in cluster.get("/v1/overrides", node)["overrides"]}


def commit_unseen(cluster: Cluster, leader: str, follower: str) -> None:
    """The follower is stopped. It answers what the leader has sent, and is stopped again before it can hear of the commit."""
    time.sleep(HALT)
    cluster.processes[leader].send_signal(signal.SIGSTOP)
    cluster.processes[follower].send_signal(signal.SIGCONT)
    time.sleep(HALT)
    cluster.processes[follower].send_signal(signal.SIGSTOP)
    cluster.processes[leader].send_signal(signal.SIGCONT)
    time.sleep(HALT)


def record_under_load(program: Path, directory: Path) -> None:
    """It is chance which requests the last round trip carries, so this goes on until it has one of each kind."""
    while not {"untouched", "strict", "billed", "override"} <= {name.split()[0] for name in record_once(program, directory)}:
        pass


def record_once(program: Path, directory: Path) -> list[str]:
    """Returns the strict requests and overrides that were acknowledged last."""
    with cluster_of(program, host=RECORDING_HOST) as cluster, ThreadPoolExecutor(64) as pool:
        cluster.configure()
        cluster.start()
        declared = limits_file(f"name: {name}, per: key, burst: {BURST}, {terms}" for name, terms in LIMITS.items())
        if not until(lambda: cluster.run("limit", "apply", "-", stdin=declared).returncode == 0):
            raise Trouble("the limits are refused")
        sent: collections.Counter[str] = collections.Counter()
        acknowledged: collections.Counter[str] = collections.Counter()

        def load(node: str, limits: list[str]) -> Iterator[str]:
            buckets = [f"{limit} {key}" for limit in limits for key in KEYS]
            sent.update(buckets)
            calls = {bucket: pool.submit(admits, cluster, node, *bucket.split()) for bucket in buckets}
            return (bucket for bucket, call in calls.items() if call.result())

        behind, *others = NODES
        for turn in range(60):
            if turn == 20:
                cluster.stop(signal.SIGKILL, behind)
            acknowledged.update(load(others[turn % 2], [name for name in LIMITS if name != "untouched"]))
            time.sleep(0.1)
        version = cluster.get("/v1/status", others[0])["cluster"]["version"]
        archive = directory / f"loaded-{version}.tar.xz"
        leader = cluster.get("/v1/shards", others[0])["shards"][0]["leader"]
        (follower,) = set(others) - {leader}

        cluster.processes[follower].send_signal(signal.SIGSTOP)
        raised = {}
        for key in KEYS:  # an override takes several round trips, so some of these are under way at the end
            commit_unseen(cluster, leader, follower)
            raised[f"override raised-{key}"] = pool.submit(overrides, cluster, leader, f"raised-{key}")
        earlier = [name for name, call in raised.items() if call.done()]
        answers = load(leader, list(LIMITS))
        commit_unseen(cluster, leader, follower)
        cluster.stop(signal.SIGKILL, follower)
        committed = [shard["commit"] for shard in cluster.get("/v1/shards", leader)["shards"]]
        cluster.stop(signal.SIGKILL, leader)
        acknowledged.update(last := list(answers))
        last = [bucket for bucket in last if "strict" in LIMITS[bucket.split()[0]]]
        last += [name for name, call in raised.items() if call.result() and name not in earlier]
        program_name, recorded = cluster.run("--version").stdout.strip(), cluster.now().isoformat("T", "seconds")
        pack(cluster.folder, archive)

    # An entry that nobody was told of is committed too, since two nodes have it. The recorded program shows which those are.
    with cluster_of(program) as cluster:
        unpack(archive, cluster, recorded)
        cluster.start(follower, behind)
        found = findings(cluster, follower)
    ranges = {name: [value, value] for name, value in found.items()}
    for bucket in sent:
        is_strict = "strict" in LIMITS[bucket.split()[0]]
        if not acknowledged[bucket] <= found[bucket] <= sent[bucket] + (0 if is_strict else CRASH):
            raise Trouble(f"{bucket}: {found[bucket]} used, of {acknowledged[bucket]} acknowledged and {sent[bucket]} sent")
        if not is_strict:
            ranges[bucket] = [acknowledged[bucket], sent[bucket] + CRASH]
    expected = {"program": program_name, "recorded": recorded, "leader": leader, "follower": follower, "behind": behind,
                "committed": committed, "acknowledged last": last, "ranges": ranges}
    (directory / f"loaded-{version}.json").write_text(json.dumps(expected) + "\n")
    print(f"loaded-{version}: acknowledged last: {', '.join(last)}")
    return last


def applied_alone(cluster: Cluster, name: str) -> list[int]:
    """Returns the last index that a node has applied, for each shard. Without a peer it learns of no further commit."""
    def shards() -> list[dict[str, int]]:
        with contextlib.suppress(OSError):
            return cluster.http("GET", "/v1/shards", node=name).json().get("shards", [])
        return []

    cluster.launch(name)
    until(shards)
    applied = [shard["applied"] for shard in shards()]
    cluster.stop(signal.SIGKILL, name)
    return applied


def wrong_counts(cluster: Cluster, ranges: dict[str, list[float]], node: str) -> Iterator[str]:
    found = findings(cluster, node)
    for name, (least, most) in ranges.items():
        if not least <= found.get(name, -1) <= most:
            yield f"{name}: {found.get(name, 'gone')}, expected {least} to {most}"


def check_under_load(program: Path, archive: Path) -> Iterator[str]:
    expected = json.loads(archive.with_name(archive.name.replace(".tar.xz", ".json")).read_text())
    leader, follower, behind = (expected[role] for role in ("leader", "follower", "behind"))
    with cluster_of(program) as cluster:
        unpack(archive, cluster, expected["recorded"])
        shards = list(zip(applied_alone(cluster, behind), applied_alone(cluster, follower), expected["committed"], strict=True))
        if not any(least < applied < committed for least, applied, committed in shards):
            yield f"no shard has committed entries that {follower} has not applied: {shards}"
        cluster.start(follower, behind)
        yield from wrong_counts(cluster, expected["ranges"], follower)
        cluster.start(leader)
        yield from wrong_counts(cluster, expected["ranges"], leader)
