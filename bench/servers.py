"""The processes that rows measure, on loopback ports that are free; stopped when a row ends."""
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

from measure import CannotRun

ROOT = pathlib.Path(__file__).resolve().parent.parent
BUILD = pathlib.Path(os.environ.get("BRIGADE_BUILD", ROOT / "build" / "dist"))
HOST = "127.0.0.1"
READY_WITHIN = 30.0


def program(name):
    """A program of this build."""
    for path in (BUILD / name, BUILD / "bench" / name):
        if path.exists():
            return str(path)
    raise CannotRun(f"{name} is not built in {BUILD}: bench/setup")


def tool(name, package):
    found = shutil.which(name)
    if not found:
        raise CannotRun(f"{name} is missing: apt-get install {package}")
    return found


def free_ports(count):
    sockets = [socket.create_server((HOST, 0)) for _ in range(count)]
    ports = [s.getsockname()[1] for s in sockets]
    for s in sockets:
        s.close()
    return ports


def await_true(condition, what):
    deadline = time.monotonic() + READY_WITHIN
    while not condition():
        if time.monotonic() > deadline:
            raise CannotRun(f"{what} within {READY_WITHIN:.0f} s")
        time.sleep(0.05)


def answers(port):
    try:
        socket.create_connection((HOST, port), timeout=1).close()
        return True
    except OSError:
        return False


class Server:
    """A process with a folder of its own below `folder`."""

    def __init__(self, folder, name, command):
        self.name = name
        self.log = os.path.join(folder, f"{name}.log")
        self.command = command
        self.start()

    def start(self):
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self):
        self.process.kill()
        self.process.wait()

    @property
    def pid(self):
        return self.process.pid

    def alive(self):
        if self.process.poll() is not None:
            with open(self.log) as log:
                raise CannotRun(f"{self.name} ended: {log.read()[-500:]}")
        return True

    def stop(self):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(timeout=10)
            except subprocess.TimeoutExpired:
                self.kill()


class Node(Server):
    def __init__(self, folder, name, seeds, ports, *flags):
        self.peer, self.redis, self.http = ports
        super().__init__(folder, name, [
            program("brigade"), "node", "--name", name, "--data", os.path.join(folder, name),
            *(["--seed", seeds] if seeds else []), "--peer", f"{HOST}:{self.peer}", "--redis", f"{HOST}:{self.redis}",
            "--http", f"{HOST}:{self.http}", "--log-level", "warn", *flags])

    def ready(self):
        self.alive()
        try:
            with urllib.request.urlopen(f"http://{HOST}:{self.http}/readyz", timeout=2):
                return True
        except OSError:
            return False

    def apply(self, limits):
        """Declares limits, given as the limits file would."""
        path = self.log + ".limits"
        pathlib.Path(path).write_text(json.dumps({"limits": limits}))  # JSON is YAML
        done = subprocess.run([program("brigade"), "limit", "apply", path, "--node", f"{HOST}:{self.http}"],
                              capture_output=True, text=True, timeout=60)
        if done.returncode != 0:
            raise CannotRun(f"limits were not applied: {done.stderr}")


def unwind(number, _frame):
    """Ends this program through Bench.__exit__, which a second signal must not interrupt."""
    signal.signal(number, lambda *_: None)
    sys.exit(128 + number)


class Bench:
    """What one row starts; everything of it is stopped and deleted at the end."""

    def __init__(self, folder=None):
        self.folder = tempfile.mkdtemp(prefix="brigade-bench-", dir=folder)
        self.servers = []

    def __enter__(self):
        for number in (signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, unwind)
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def start(self, server):
        self.servers.append(server)
        return server

    def cluster(self, count, *flags, own=lambda number: ()):
        """Nodes that found one cluster; all are ready. `own`: further flags of each."""
        free = free_ports(3 * count)
        ports = [free[i::count] for i in range(count)]
        seeds = ",".join(f"{HOST}:{peer}" for peer, _, _ in ports) if count > 1 else ""
        nodes = [self.start(Node(self.folder, f"n{i + 1}", seeds, ports[i], *flags, *own(i)))
                 for i in range(count)]
        for node in nodes:
            await_true(lambda: all(each.alive() for each in nodes) and node.ready(), f"{node.name} was not ready")
        return nodes

    def redis(self, *flags, binary=None):
        """Without persistence, unless `flags` ask for it: Redis at its fastest."""
        port, = free_ports(1)
        server = self.start(Server(self.folder, f"redis-{port}", [
            binary or tool("redis-server", "redis-server"), "--bind", HOST, "--port", str(port), "--save", "",
            "--appendonly", "no", "--dir", tempfile.mkdtemp(dir=self.folder), *flags]))
        server.port = port
        await_true(lambda: server.alive() and answers(port), "redis-server did not answer")
        return server
