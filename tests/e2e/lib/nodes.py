"""Brigade's nodes as processes on the loopback, for the programs beside this file and those of tests/attack: a cluster
that starts, is asked, killed and started again by its test, and ends with it. BRIGADE_BIN is the program."""

import contextlib
import json
import os
import pathlib
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

from lib.shifted_clock import can_shift, shifted_environment, unix_time
from lib.termination import stop_cleanly_at_signals

# Links to the programs and libraries that scripts/setup has installed into the cache.
LIBRARIES = pathlib.Path(__file__).resolve().parents[3] / "build/tools"
os.environ["PATH"] = f"{LIBRARIES}/bin:{os.environ['PATH']}"
BRIGADE = os.path.abspath(os.environ.get("BRIGADE_BIN", "build/release/brigade"))
HOST = "127.0.0.1"
# Hang guards, in seconds. They are long, so that a busy machine does not trip them.
PATIENCE = 60.0
READY_WITHIN = 90.0
ENDS_WITHIN = 60.0
# When a test begins, its nodes' clocks show a Wednesday in mid-month, far from the end of any window.
CLOCK_SHIFT = round(unix_time("2027-01-13T12:05:00") - time.time())

stop_cleanly_at_signals()


def claim_port(port):
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as lock, socket.socket(type=socket.SOCK_DGRAM) as udp:
        lock.bind(f"\0brigade-test-port-{port}")  # like a port, an abstract name is unique in its network namespace
        udp.bind((HOST, port))
        socket.create_server((HOST, port)).close()
        lock.detach()
        return True
    return False


def free_port_row(count):
    """The first of so many ports in a row that no other test gets while this process lives, even if nothing listens on
    them. They are below the range from which the system takes those of clients."""
    while True:
        first = random.randrange(10_000, 32_000)
        if all(claim_port(port) for port in range(first, first + count)):
            return first


def free_ports(count):
    return [free_port_row(1) for _ in range(count)]


def wall_time():
    """What time.time() is to the nodes."""
    return time.time() + (CLOCK_SHIFT if can_shift(BRIGADE) else 0)


def until(condition, what, within=PATIENCE):
    deadline = time.monotonic() + within
    while not (met := condition()):
        assert time.monotonic() < deadline, f"not within {within:g} s: {what}"
        time.sleep(0.05)
    return met


class Node:
    """One process, and its addresses; what it says is in the file `log`. Starts when it is told to, by the words
    `within` if there are any."""

    real_clock = False
    log_start = 0  # where the log of the latest start begins

    def __init__(self, folder, name, seeds, ports, *flags, host=HOST, within=()):
        self.name = name
        self.ports = dict(zip(("peer", "redis", "http"), ports))
        self.redis = (host, self.ports["redis"])
        self.http = f"{host}:{self.ports['http']}"
        self.log = os.path.join(folder, f"{name}.log")
        doors = (word for door, port in self.ports.items() for word in (f"--{door}", f"{host}:{port}"))
        self.command = [*within, BRIGADE, "node", "--name", name, "--data", os.path.join(folder, name), "--seed", seeds,
                        *doors, *flags]
        self.process = None

    def environment(self):
        """For the node and its commands. A test's own ShiftedClock wins, and TLS needs the same date as its clients."""
        real = self.real_clock or any(str(word).startswith("--tls") for word in self.command)
        return {**({} if real else shifted_environment(CLOCK_SHIFT)), **os.environ}

    def start(self):
        with open(self.log, "a") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(self.command, stderr=log, env=self.environment())

    def get(self, path, timeout=PATIENCE):
        """The answer's text; a value when the path is one of the interface's."""
        with urllib.request.urlopen(f"http://{self.http}{path}", timeout=timeout) as reply:
            return json.load(reply) if path.startswith("/v1/") else reply.read().decode()

    def ready(self):
        assert self.alive(), f"{self.name} ended:\n{self.said()}"
        with contextlib.suppress(OSError):
            return bool(self.get("/readyz"))
        return False

    def await_ready(self):
        until(self.ready, f"{self.name} is ready", READY_WITHIN)

    def run(self, *words, stdin=None):
        """A client command to this node: its exit code, what it printed, and its complaints."""
        done = subprocess.run([BRIGADE, *words], capture_output=True, text=True, timeout=2 * PATIENCE, input=stdin,
                              env={**self.environment(), "BRIGADE_NODE": self.http})
        return done.returncode, done.stdout, done.stderr

    def cli(self, *words, stdin=None):
        code, out, err = self.run(*words, stdin=stdin)
        assert code == 0, (words, code, out, err)
        return out

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def end(self, how=signal.SIGTERM):
        """Its exit code."""
        self.process.send_signal(how)
        return self.process.wait(timeout=ENDS_WITHIN)

    def reread(self):
        """Sends SIGHUP. The node logs the signal and reads its files in one step, so later requests see the new ones."""
        def heard():
            return pathlib.Path(self.log).read_text(errors="replace").count("SIGHUP: ")

        before = heard()
        self.process.send_signal(signal.SIGHUP)
        until(lambda: heard() > before, f"{self.name} logs SIGHUP")

    def said(self):
        with open(self.log, errors="replace") as log:
            return log.read()[-3000:]


class Redis:
    """One connection that asks, and says None when the node could not be asked."""

    def __init__(self, address):
        self.address = address
        self.file = None

    def ask(self, *words, lines):
        try:
            if self.file is None:
                self.file = socket.create_connection(self.address, timeout=PATIENCE).makefile("rwb")
            self.file.write(b"*%d\r\n" % len(words) + b"".join(
                b"$%d\r\n%s\r\n" % (len(w), w.encode()) for w in words))
            self.file.flush()
            reply = [self.file.readline()]
            if reply[0].startswith(b"*"):
                reply += [self.file.readline() for _ in range(lines)]
            if not reply[-1].endswith(b"\n"):
                raise OSError("closed")
            return reply
        except OSError:
            self.file = None
            return None


def ask(node, body, path="/v1/acquire"):
    """POST: the status, the headers and the answer."""
    request = urllib.request.Request(f"http://{node.http}{path}", data=json.dumps(body).encode(), method="POST")
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE) as reply:
            return reply.status, reply.headers, json.load(reply)
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.code, refusal.headers, json.load(refusal)


@contextlib.contextmanager
def running(nodes):
    """Starts these nodes until they are ready. At the end every one that runs must stop cleanly; when the test fails,
    what they said is shown."""
    try:
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_ready()
        yield nodes
        crashed = [node.name for node in nodes if node.process and node.process.poll() in (-signal.SIGABRT, -signal.SIGSEGV)]
        assert not crashed, crashed
        live = [node for node in nodes if node.alive()]
        for node in live:
            node.process.send_signal(signal.SIGTERM)
        codes = {node.name: node.process.wait(timeout=ENDS_WITHIN) for node in live}
        assert not any(codes.values()), codes
    except BaseException:
        for node in nodes:
            sys.stderr.write(f"--- {node.name}\n{node.said()}\n")
        raise
    finally:
        for node in nodes:
            if node.alive():
                node.process.kill()
                node.process.wait()


@contextlib.contextmanager
def cluster(count, *flags, limits=None):
    """So many nodes that are ready, with these limits (YAML)."""
    with tempfile.TemporaryDirectory() as folder:
        ports = free_ports(3 * count)
        seeds = ",".join(f"{HOST}:{port}" for port in ports[:count])
        with running([Node(folder, f"n{i + 1}", seeds, ports[i::count], *flags) for i in range(count)]) as nodes:
            if limits:
                nodes[0].cli("limit", "apply", "-", stdin=limits)
            yield nodes
