"""Row 16: the Redis port under TLS, beside the same port in the clear, and while many clients shake hands."""
import contextlib
import csv
import pathlib
import resource
import socket
import ssl
import subprocess
import time

from measure import Line, alternate, below, cheaper, resident_bytes
from redis_rows import PIPELINE, TERMS, column, generate
from servers import HOST, Bench, CannotRun, program, tool

STORM = 5000  # clients that connect at once
QUIT = 500    # of them, in the middle of their handshakes


class Caller:
    """A client that begins TLS and takes its time."""

    def __init__(self, port, trust, number):
        # A node keeps some connections for each address.
        self.socket = socket.create_connection((HOST, port), source_address=(f"127.0.0.{2 + number % 9}", 0))
        self.heard, self.said = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = trust.wrap_bio(self.heard, self.said, server_hostname=HOST)
        self.go_on()

    def go_on(self):
        """True once hands are shaken."""
        done = False
        with contextlib.suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()
            done = True
        self.socket.sendall(self.said.read())
        return done

    def finish(self):
        done = False
        while not done:
            heard = self.socket.recv(16384)
            if not heard:
                raise CannotRun("the node hung up in the middle of a handshake")
            self.heard.write(heard)
            done = self.go_on()


def storm(port, trust, callers):
    """All of them call before anybody is waited for; some hang up in the middle."""
    quitters = callers * QUIT // STORM
    waiting = [Caller(port, trust, number) for number in range(callers)]
    for caller in waiting[quitters:]:
        caller.finish()
    for caller in waiting:
        caller.socket.close()


def waits_beside(port, authority, trust, options):
    """p99 in ms of requests on connections that were there before, while others come again and again."""
    callers = options.scaled(STORM)
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < callers + 100:
        raise CannotRun(f"{callers} connections need as many files: ulimit -Hn is {most}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    asking = subprocess.Popen(
        [tool("redis-benchmark", "redis-tools"), "-h", HOST, "-p", str(port), "-c", "4", "-n", str(options.scaled(100_000)),
         "--tls", "--cacert", authority, "--csv", "CL.THROTTLE", "hot", *TERMS], stdout=subprocess.PIPE, text=True)
    time.sleep(0.2)
    while asking.poll() is None:
        storm(port, trust, callers)
    titles, figures = list(csv.reader(asking.stdout))[:2]
    return float(dict(zip(titles, figures))["p99_latency_ms"])


def row_16(options):
    """The same port of the same node, under TLS and in the clear."""
    with Bench() as bench:
        keys, authority = (str(pathlib.Path(bench.folder, name)) for name in ("keys", "ca.pem"))
        for words in (("new", keys), ("ca", keys)):
            said = subprocess.run([program("brigade"), "keys", *words], capture_output=True, text=True, check=True).stdout
        pathlib.Path(authority).write_text(said)
        node, = bench.cluster(1, "--keys", keys, "--tls", "optional")
        trust = ssl.create_default_context(cafile=authority)
        # Before all else: memory that others gave back would be taken for theirs.
        count, grown, kept = 1000, [], []
        for wrap in (lambda one: one, lambda one: trust.wrap_socket(one, server_hostname=HOST)):
            before = resident_bytes(node.pid)
            for _ in range(count):
                kept.append(wrap(socket.create_connection((HOST, node.redis))))
                kept[-1].sendall(b"PING\r\n")
                kept[-1].recv(100)
            time.sleep(12 / options.scale)  # what handshakes took is given back within 10 s
            grown.append((resident_bytes(node.pid) - before) / count / 1024)
        for one in kept:
            one.close()
        requests = options.scaled(1_500_000)
        plain = lambda: generate(node.redis, node.pid, requests, PIPELINE, "CL.THROTTLE", "hot", *TERMS)
        sealed = lambda: generate(node.redis, node.pid, requests, PIPELINE, "--tls", "--cacert", authority, "CL.THROTTLE",
                                  "hot", *TERMS)
        sealed(), plain()
        a, b = alternate(options.runs, sealed, plain)
        waited = waits_beside(node.redis, authority, trust, options)
    return [cheaper(16, "CL.THROTTLE, pipelined 16, under TLS beside in the clear: server CPU per million", column(a, "cpu"),
                    column(b, "cpu"), "s", 0.8),
            Line(16, "memory of an idle connection in the clear", grown[0], None, "KiB", 0, "-", True),
            below(16, "memory that TLS adds to an idle connection", grown[1] - grown[0], "KiB", 16),
            below(16, f"p99 of requests under TLS while {options.scaled(STORM)} clients shake hands", waited, "ms", 50)]
