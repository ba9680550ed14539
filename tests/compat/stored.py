"""Records and checks data directories. PART.tar.xz has the files of three nodes after SIGTERM (`clean`) or SIGKILL (`killed`),
and PART.json what must be read from them. Their keys and token protect nothing else."""

import datetime
import json
import random
import signal
import tarfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from stored_examples import READINGS, Reading, fill
from three_nodes import NODES, RECORDING_HOST, Cluster, Trouble, cluster_of, until

OLD_FORMAT = 1  # in the promise file of release b7c2029
AFTER_RECORDING = datetime.timedelta(minutes=5)
AFTER_ALL_WINDOWS = datetime.timedelta(days=400)


def declared(cluster: Cluster) -> dict[str, Any]:
    """Returns the limits, the overrides, and the ids of the cluster and its members."""
    status = cluster.get("/v1/status")
    return {
        "cluster": {"id": status["cluster"]["id"], "shards": len(status["shards"])},
        "members": {node: cluster.get("/v1/status", node)["node"]["id"] for node in NODES},
        "limits": {limit["name"]: limit for limit in cluster.get("/v1/limits")["limits"]},
        "overrides": {f"{one['limit']}/{one.get('node') or one.get('key')}": one
                      for one in cluster.get("/v1/overrides")["overrides"]},
    }


def drop_retired_settings(limit: dict[str, Any]) -> None:
    limit.pop("on_isolated", None)
    limit.get("lend", {}).pop("max_share", None)
    if limit.get("fairness") == "karma":
        limit["fairness"] = "maxmin"


def unset_former_defaults(limit: dict[str, Any]) -> None:
    """Releases up to 0.4.0 stored and showed these values for a limit that stated none."""
    shares = limit.get("bucket", {})
    for name, default in (("growth", 1.5), ("shrink", 0.7)):
        if shares.get(name) == default:
            shares[name] = None


def differences(expected: Any, found: Any, path: str) -> Iterator[str]:
    """Fields may be added."""
    if isinstance(expected, dict) and isinstance(found, dict):
        for name, value in expected.items():
            if name in found:
                yield from differences(value, found[name], f"{path}.{name}")
            else:
                yield f"{path}.{name} is gone"
    elif expected != found:
        yield f"{path} was {expected!r}, is {found!r}"


def take(reading: Reading, cluster: Cluster) -> int | str:
    try:
        return int(reading.read(cluster))
    except Trouble as trouble:
        return str(trouble)


def pack(folder: Path, archive: Path) -> None:
    def anonymous(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
        member.uid, member.gid, member.uname, member.gname, member.mtime = 0, 0, "", "", 0
        return None if member.name.endswith(".out") else member

    with tarfile.open(archive, "w:xz") as tar:
        for path in sorted(folder.iterdir()):
            tar.add(path, path.name, filter=anonymous)


def unpack(archive: Path, cluster: Cluster, recorded: str) -> None:
    """Also sets the clock: in a later window, a program that loses all use would show the right figures."""
    with tarfile.open(archive) as tar:
        tar.extractall(cluster.folder)
    cluster.write_addresses()
    cluster.set_clock(datetime.datetime.fromisoformat(recorded) + AFTER_RECORDING)


def record_state(program: Path, directory: Path, part: str) -> None:
    archive = directory / f"{part}.tar.xz"
    with cluster_of(program, host=RECORDING_HOST) as cluster:
        settings = ['keys="keys"'] if cluster.run("keys", "new", "keys").returncode == 0 else []
        user = cluster.run("user", "new", "ops", "users.yaml", "--may", "operate")
        if user.returncode == 0:
            cluster.token = user.stdout.strip()
            settings.append('users="users.yaml"')
        cluster.configure(*settings)
        cluster.start()
        left_out = fill(cluster)
        (cluster.folder / "backup.yaml").write_text(cluster.run("limit", "get").stdout)
        expected = {"program": cluster.run("--version").stdout.strip(), "recorded": cluster.now().isoformat("T", "seconds"),
                    "token": cluster.token, "declared": declared(cluster)}
        if part == "killed":
            cluster.stop(signal.SIGKILL)
        elif codes := [code for name in NODES for code in cluster.stop(signal.SIGTERM, name) if code]:
            raise Trouble(f"exit codes after SIGTERM: {codes}")
        pack(cluster.folder, archive)

    # Later programs owe only what the recorded one finds again itself.
    readings = {}
    with cluster_of(program, cluster.token) as cluster:
        unpack(archive, cluster, expected["recorded"])
        cluster.start()
        for reading in READINGS:
            found = take(reading, cluster)
            if isinstance(found, str) or not reading.value - reading.loss <= found <= reading.value:
                left_out.append(f"{reading.name}: {found} in place of {reading.value}")
            else:  # what the last node logs while it stops counts or not, by who is elected next
                readings[reading.name] = [found if part == "killed" else reading.value - reading.loss, reading.value]
    expected |= {"readings": readings, "left_out": left_out}
    (directory / f"{part}.json").write_text(json.dumps(expected, indent=1) + "\n")
    for what in left_out:
        print(f"{part}: left out: {what}")
    print(f"{part}: {len(readings)} readings, {archive.stat().st_size // 1024} KiB")


def interrupt_conversions(cluster: Cluster) -> None:
    """Kills each node that converts its directory at random moments, later and later, until it has finished."""
    for name in NODES:
        data, output = cluster.folder / name, cluster.folder / f"{name}.out"
        longest = 0.004
        while (data / "promise").read_bytes()[8] == OLD_FORMAT or (data / "converting").exists():
            cluster.launch(name)
            while "convert" not in output.read_text() and cluster.processes[name].poll() is None:
                time.sleep(0.001)
            time.sleep(random.uniform(0, longest))
            longest *= 1.3
            if cluster.stop(signal.SIGKILL, name) != [-signal.SIGKILL]:
                raise Trouble(f"{name} cannot go on with its conversion: {output.read_text()}")


def check_later_windows(cluster: Cluster, quotas: list[Reading]) -> Iterator[str]:
    cluster.set_clock(cluster.now() + AFTER_ALL_WINDOWS)
    until(lambda: all(take(reading, cluster) == reading.later for reading in quotas))
    for reading in quotas:
        if (value := take(reading, cluster)) != reading.later:
            yield f"{reading.name}, in a later window: {value}, expected {reading.later}"


def check_state(program: Path, directory: Path, part: str) -> Iterator[str]:
    expected = json.loads((directory / f"{part}.json").read_text())
    for limit in expected["declared"]["limits"].values():
        drop_retired_settings(limit)
        unset_former_defaults(limit)
    readings = {reading.name: reading for reading in READINGS}
    with cluster_of(program, expected["token"]) as cluster:
        unpack(directory / f"{part}.tar.xz", cluster, expected["recorded"])
        backup = cluster.run("limit", "apply", "backup.yaml", "--check")
        if backup.returncode:
            yield f"what `limit get` wrote is refused: {backup.stderr.strip()}"
        if part == "killed":
            interrupt_conversions(cluster)
        cluster.start()
        until(lambda: not any(differences(expected["declared"], declared(cluster), "")))
        found = declared(cluster)
        yield from differences(expected["declared"], found, "declared")
        for kind in ("limits", "overrides"):
            for name in found[kind].keys() - expected["declared"][kind]:
                yield f"declared.{kind}.{name} is new"
        for name, (least, most) in expected["readings"].items():
            value = take(readings[name], cluster)
            if isinstance(value, str) or not least <= value <= most:
                yield f"{name}: {value}, expected {least}" + (f" to {most}" if most != least else "")
        yield from check_later_windows(cluster, [readings[name] for name in expected["readings"] if readings[name].later])
        until(lambda: not any(shard.get("problems") for shard in cluster.get("/v1/shards")["shards"]))
        for shard in cluster.get("/v1/shards")["shards"]:
            yield from (f"shard {shard['id']}: {problem}" for problem in shard.get("problems", []))
