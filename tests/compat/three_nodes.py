"""Three nodes of any release, with their files in one folder that can be archived. Their addresses are fixed, because the
data directories remember them."""

import contextlib
import dataclasses
import http.client
import json
import os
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

HOSTS = {"n1": "127.0.57.1", "n2": "127.0.57.2", "n3": "127.0.57.3"}
PEER, REDIS, HTTP = 17420, 17421, 17422
PATIENCE = 60  # seconds: a hang guard


class AddressInUse(Exception):
    """Another process listens where the nodes would."""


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
    """Restarts this program in a network namespace where that is permitted, so that the fixed addresses are free."""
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
    """Three nodes whose files are all in one folder, under relative names."""

    def __init__(self, program: Path, folder: Path, token: str = "") -> None:
        self.program, self.folder, self.token = program, folder, token
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def environment(self) -> dict[str, str]:
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("BRIGADE_")}
        own = {"HOME": str(self.folder), "USER": "compat", "BRIGADE_NODE": f"{HOSTS['n1']}:{HTTP}"}
        return inherited | own | ({"BRIGADE_TOKEN": self.token} if self.token else {})

    def run(self, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.program, *words], cwd=self.folder, env=self.environment(), input=stdin,
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)

    def configure(self, *more: str) -> None:
        seeds = json.dumps([f"{host}:{PEER}" for host in HOSTS.values()])
        for name, host in HOSTS.items():
            lines = [f"name={name}", f'data="{name}"', f"seed={seeds}", f'peer="{host}:{PEER}"',
                     f'redis="{host}:{REDIS}"', f'http="{host}:{HTTP}"', f"zone=zone-{name}", "shards=4",
                     "bms-term=0s  # leaders stay", *more]
            (self.folder / f"{name}.conf").write_text("\n".join(lines) + "\n")

    def launch(self, name: str) -> None:
        with open(self.folder / f"{name}.out", "wb") as output:
            self.processes[name] = subprocess.Popen([self.program, "node", "--config", f"{name}.conf"], cwd=self.folder,
                                                    env=self.environment(), stdout=output, stderr=output)

    def start(self, *names: str) -> None:
        for name in names or HOSTS:
            self.launch(name)
        if not until(lambda: all(self.is_ready(name) for name in self.processes)):
            raise Trouble(f"the nodes are not ready after {PATIENCE} s")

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
        with contextlib.closing(http.client.HTTPConnection(HOSTS[node], HTTP, timeout=PATIENCE)) as connection:
            connection.request(method, path, text and text.encode(), login | (headers or {}))
            reply = connection.getresponse()
            return Reply(reply.status, {k.lower(): v for k, v in reply.getheaders()}, reply.read().decode(errors="replace"))

    def get(self, path: str, node: str = "n1") -> Any:
        until(lambda: self.http("GET", path, node=node).status != 503)
        reply = self.http("GET", path, node=node)
        if reply.status != 200:
            raise Trouble(f"GET {path}: {reply.status} {reply.text.strip()}")
        return reply.json()

    def redis(self, *words: object) -> Any:
        """One command on a connection of its own; repeated while it is undecided and a repetition cannot charge twice."""
        repeatable = words[0] == "BRIGADE.PEEK" or "ID" in words
        undecided = ("UNAVAILABLE", "TRYAGAIN", *["UNCERTAIN"] * repeatable)
        commands = ([("AUTH", self.token)] if self.token else []) + [words]
        for _ in range(10 * PATIENCE):
            with socket.create_connection((HOSTS["n1"], REDIS), PATIENCE) as connection, connection.makefile("rb") as stream:
                for command in commands:
                    parts = [str(word).encode() for word in command]
                    connection.sendall(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts))
                    reply = read_redis(stream)
            if not (isinstance(reply, RedisError) and reply.startswith(undecided)):
                break
            time.sleep(0.1)
        return reply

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
def cluster_of(program: Path, token: str = "") -> Iterator[Cluster]:
    for host in HOSTS.values():  # never talk to somebody else's nodes
        for port in (PEER, REDIS, HTTP):
            try:
                socket.create_server((host, port)).close()
            except OSError as error:
                raise AddressInUse(f"{host}:{port} is in use") from error
    with tempfile.TemporaryDirectory(prefix="compat-") as folder:
        cluster = Cluster(program, Path(folder), token)
        try:
            yield cluster
        finally:
            cluster.stop(signal.SIGKILL)
