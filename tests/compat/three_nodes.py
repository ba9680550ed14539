"""Three nodes of any release, with their files in one folder that can be archived. They have free ports and a wall clock of
their own."""

import contextlib
import dataclasses
import datetime
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, BinaryIO

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from lib.nodes import HOST, PATIENCE, free_ports
from lib.shifted_clock import ShiftedClock, can_shift

NODES = ("n1", "n2", "n3")
GUEST = "g1"
MID_MONTH = datetime.datetime(2027, 1, 13, 11, 5, tzinfo=datetime.UTC)
# Recorded directories remember their peers' addresses, so these must be addresses where no test listens.
RECORDING_HOST = "127.0.57.1"


class Trouble(Exception):
    """The program did not do what the next step builds on."""


class RedisError(str):
    """An error reply."""


def until(condition: Callable[[], object], seconds: float = PATIENCE) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.1)
    return True


@dataclasses.dataclass(frozen=True)
class Reply:
    status: int
    headers: dict[str, str]
    text: str

    def json(self) -> Any:
        return json.loads(self.text)


def enter_own_network() -> None:
    """Restarts this program in a network namespace where that is permitted, so that nodes find nobody at the addresses that
    their directories remember."""
    if os.environ.get("COMPAT_OWN_NETWORK") or not shutil.which("unshare"):
        return
    unshare = ["unshare", "--net", *["--map-root-user"] * (os.geteuid() != 0), "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode == 0:
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "COMPAT_OWN_NETWORK": "1"})


def read_redis(stream: BinaryIO) -> Any:
    line = stream.readline()
    kind, text = line[:1], line[1:-2].decode()
    if kind == b":":
        return int(text)
    if kind == b"+":
        return text
    if kind == b"-":
        return RedisError(text)
    if kind == b"_" or (kind in (b"$", b"*") and text == "-1"):
        return None
    if kind in (b"$", b"="):
        return stream.read(int(text) + 2)[:-2].decode()
    if kind == b"*":
        return [read_redis(stream) for _ in range(int(text))]
    if kind == b"%":
        return {read_redis(stream): read_redis(stream) for _ in range(int(text))}
    raise Trouble(f"no reply of the Redis protocol: {line!r}")


class Cluster:
    """Three nodes, and at times a guest, whose files are all in one folder, under relative names."""

    def __init__(self, program: Path, scratch: Path, token: str, host: str) -> None:
        self.program, self.folder, self.token, self.host = program, scratch / "files", token, host
        self.folder.mkdir()
        self.clock = ShiftedClock(scratch, f"{MID_MONTH:%FT%T}")
        self.ports = {name: dict(zip(("peer", "redis", "http"), free_ports(3), strict=True)) for name in (*NODES, GUEST)}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def now(self) -> datetime.datetime:
        return datetime.datetime.fromtimestamp(self.clock.now(), datetime.UTC)

    def set_clock(self, utc: datetime.datetime) -> None:
        self.clock.set(f"{utc:%FT%T}")

    def address(self, name: str, port: str) -> str:
        return f"{self.host}:{self.ports[name][port]}"

    def environment(self) -> dict[str, str]:
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("BRIGADE_")}
        own = {"HOME": str(self.folder), "USER": "compat", "BRIGADE_NODE": self.address("n1", "http")} | self.clock.environment
        return inherited | own | ({"BRIGADE_TOKEN": self.token} if self.token else {})

    def run(self, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.program, *words], cwd=self.folder, env=self.environment(), input=stdin,
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)

    def configure(self, *more: str) -> None:
        for name in NODES:
            lines = [f"name={name}", f'data="{name}"', "seed=", "peer=", "redis=", "http=", f"zone=zone-{name}", "shards=4",
                     "bms-term=0s  # leaders stay", *more]
            (self.folder / f"{name}.conf").write_text("\n".join(lines) + "\n")
        self.write_addresses()

    def write_addresses(self) -> None:
        for name in NODES:
            path = self.folder / f"{name}.conf"
            values = {port: self.address(name, port) for port in self.ports[name]}
            text = path.read_text()
            for setting, value in (values | {"seed": [self.address(one, "peer") for one in NODES]}).items():
                text = re.sub(f"(?m)^{setting}=.*", f"{setting}={json.dumps(value)}", text)
            path.write_text(text)

    def launch(self, name: str) -> None:
        with open(self.folder / f"{name}.out", "wb") as output:
            self.processes[name] = subprocess.Popen([self.program, "node", "--config", f"{name}.conf"], cwd=self.folder,
                                                    env=self.environment(), stdout=output, stderr=output)

    def start(self, *names: str) -> None:
        for name in names or NODES:
            self.launch(name)
        if not until(lambda: all(self.is_ready(name) for name in self.processes)):
            raise Trouble(f"the nodes are not ready after {PATIENCE} s")

    def start_guest(self) -> None:
        shared = re.findall("(?m)^(?:seed|keys|users)=.*", (self.folder / "n1.conf").read_text())
        own = [f'{port}="{self.address(GUEST, port)}"' for port in self.ports[GUEST]]
        (self.folder / f"{GUEST}.conf").write_text("\n".join([f"name={GUEST}", f'data="{GUEST}"', "guest=true", *own, *shared, ""]))
        self.start(GUEST)

    def is_ready(self, name: str) -> bool:
        code = self.processes[name].poll()
        if code is not None:
            said = (self.folder / f"{name}.out").read_text().strip().splitlines() or [""]
            raise Trouble(f"{name} ends with code {code}: {said[-1]}")
        try:
            return self.http("GET", "/readyz", node=name).status == 200
        except OSError:
            return False

    def stop(self, how: signal.Signals, *names: str) -> list[int]:
        ending = [self.processes.pop(name) for name in names or list(self.processes)]
        for process in ending:
            process.send_signal(how)
        try:
            return [process.wait(PATIENCE) for process in ending]
        finally:
            for process in ending:
                process.kill()

    def http(self, method: str, path: str, body: object = None, headers: dict[str, str] | None = None,
             node: str = "n1") -> Reply:
        login = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        with contextlib.closing(http.client.HTTPConnection(self.address(node, "http"), timeout=PATIENCE)) as connection:
            connection.request(method, path, text and text.encode(), login | (headers or {}))
            reply = connection.getresponse()
            return Reply(reply.status, {k.lower(): v for k, v in reply.getheaders()}, reply.read().decode(errors="replace"))

    def answered(self, *request: Any, node: str = "n1") -> Reply:
        """Like http(), but repeated while a shard has no leader."""
        deadline = time.monotonic() + PATIENCE
        while (reply := self.http(*request, node=node)).status == 503 and time.monotonic() < deadline:
            time.sleep(0.1)
        return reply

    def get(self, path: str, node: str = "n1") -> Any:
        reply = self.answered("GET", path, node=node)
        if reply.status != 200:
            raise Trouble(f"GET {path}: {reply.status} {reply.text.strip()}")
        return reply.json()

    def redis(self, *words: object, node: str = "n1") -> Any:
        """One command on a connection of its own; repeated while it is undecided and a repetition cannot charge twice."""
        repeatable = words[0] in ("BRIGADE.PEEK", "BRIGADE.RESET") or "ID" in words
        undecided = ("UNAVAILABLE", "TRYAGAIN", *["UNCERTAIN"] * repeatable)
        commands = ([("AUTH", self.token)] if self.token else []) + [words]
        for _ in range(int(10 * PATIENCE)):
            with socket.create_connection((self.host, self.ports[node]["redis"]), PATIENCE) as connection, connection.makefile("rb") as stream:
                for command in commands:
                    parts = [str(word).encode() for word in command]
                    connection.sendall(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts))
                    reply = read_redis(stream)
            if not (isinstance(reply, RedisError) and reply.startswith(undecided)):
                break
            time.sleep(0.1)
        return reply

    def await_tokens(self, limit: str, *more: object) -> bool:
        """Buckets may begin empty, and a node gets its shares after its start."""
        return until(lambda: self.redis("BRIGADE.PEEK", limit, *more)[0] == 1)

    def declare(self, limits: Iterable[str]) -> list[str]:
        """Declares those that the program knows, and returns the others."""
        known: list[str] = []
        unknown: list[str] = []
        for limit in limits:
            (known if self.accepts(limit) else unknown).append(limit)
        done = self.run("limit", "apply", "-", stdin=limits_file(known))
        if done.returncode:
            raise Trouble(f"limit apply: {done.stderr.strip()}")
        return unknown

    def accepts(self, limit: str) -> bool:
        return self.run("limit", "apply", "-", "--check", stdin=limits_file([limit])).returncode == 0


def limits_file(limits: Iterable[str]) -> str:
    return "limits:\n" + "".join(f"  - {{{limit}}}\n" for limit in limits)


@contextlib.contextmanager
def cluster_of(program: Path, token: str = "", host: str = HOST) -> Iterator[Cluster]:
    if not can_shift(str(program)):
        raise Trouble(f"{program} is linked statically, so its clock cannot be set: use that of the preset `release`")
    with tempfile.TemporaryDirectory(prefix="compat-") as folder:
        cluster = Cluster(program, Path(folder), token, host)
        try:
            yield cluster
        finally:
            cluster.stop(signal.SIGKILL)
