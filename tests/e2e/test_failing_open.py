"""In every language, a client leaves a call undecided only when it must, and never in silence."""

import contextlib
import re
import signal
import socket
import subprocess
import threading
import time

import pytest
from lib import language_drivers
from lib.client_cases import CASES
from lib.held_service import would_admit
from lib.language_drivers import DRIVERS
from lib.nodes import BRIGADE, HOST, PATIENCE, cluster, free_ports, until

LIMITS = "limits: [{name: open, per: key, rate: 1000/s, burst: 1000}, {name: bill, per: key, mode: strict, window: year, burst: 1}]"
CALL = {"limit": "open", "key": "alice"}
TIMEOUT_MS = 400
DRAINING_MS = 3000
OPENING = 5  # seconds for which a connection goes on opening
IDLE = 1.1  # seconds after which a client doubts a connection


class Gateway:
    """Passes a port's bytes on. A new connection carries nothing for `delay` seconds, and after forget() the old ones never do."""

    def __init__(self, target, delay=0.0):
        self._server, self._target, self.delay = socket.create_server((HOST, 0)), target, delay
        self.address = f"{HOST}:{self._server.getsockname()[1]}"
        self._connections, self._forgotten = [], set()
        self.heard, self.flowing = threading.Event(), threading.Event()
        self.flowing.set()
        threading.Thread(target=self._accept, daemon=True).start()

    def forget(self):
        self._forgotten.update(self._connections)

    @contextlib.contextmanager
    def held(self):
        """No delay is sure to outlast a call: the timeout of a client that gets little CPU runs slowly."""
        self.flowing.clear()
        yield
        self.flowing.set()

    def _accept(self):
        while True:
            client, node = self._server.accept()[0], socket.create_connection(self._target)
            self._connections += [client, node]
            for source, sink, delay in ((client, node, self.delay), (node, client, 0)):
                source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self._carry, args=(source, sink, delay), daemon=True).start()

    def _carry(self, source, sink, delay):
        time.sleep(delay)
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and source not in self._forgotten:
                self.heard.set()
                self.flowing.wait(PATIENCE)
                sink.sendall(data)
            if source not in self._forgotten:
                sink.shutdown(socket.SHUT_WR)


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    """A keys file, and one with what clients trust, for the node and for a stranger."""
    folder = tmp_path_factory.mktemp("keys")
    for name in ("own", "other"):
        subprocess.run([BRIGADE, "keys", "new", folder / name], stdout=subprocess.DEVNULL, check=True)
        (folder / f"{name}.pem").write_bytes(subprocess.check_output([BRIGADE, "keys", "ca", folder / name]))
    return folder


@pytest.fixture(scope="module")
def node(keys):
    language_drivers.build()
    with cluster(1, "--keys", str(keys / "own"), "--tls", "optional", limits=LIMITS) as [one]:
        until(lambda: would_admit(one, **CALL), "the limit is served")
        yield one


@pytest.fixture(params=DRIVERS)
def client(request, node, tmp_path):
    """It logs to the file `log` in tmp_path."""
    if not language_drivers.is_installed(request.param):
        pytest.skip(f"{request.param} is not installed")
    with open(tmp_path / "log", "a") as log:
        driver = language_drivers.start(request.param, log)
        yield driver
        driver.process.kill()
        driver.process.wait()


@pytest.mark.parametrize("cause", CASES["causes"])
def test_the_cause_is_logged_once(client, node, keys, tmp_path, cause):
    with socket.create_server((HOST, 0)) as silent:
        port = {"wrong port": free_ports(1)[0], "unknown CA": node.redis[1], "silent node": silent.getsockname()[1]}[cause]
        client.do("open", nodes=f"{HOST}:{port}", timeout_ms=50 if cause == "silent node" else 60_000,
                  tls_ca=str(keys / "other.pem") if cause == "unknown CA" else None)
        assert not any(client.do("acquire", **CALL)["decided"] for _ in range(3))
    (line,) = (line for line in (tmp_path / "log").read_text().splitlines() if "no node decided" in line)
    assert re.search(f"admitted: {HOST}:{port}: .*({CASES['causes'][cause]})", line, re.IGNORECASE)


def test_a_program_that_stands_still_does_not_take_its_nodes_for_dead(client, node, keys):
    """It stops while its connection opens, for longer than its timeout."""
    gateway = Gateway(node.redis)

    def stand_still():
        gateway.heard.wait(PATIENCE)
        client.process.send_signal(signal.SIGSTOP)
        gateway.flowing.set()
        time.sleep(2 * TIMEOUT_MS / 1000)
        client.process.send_signal(signal.SIGCONT)

    def decided():
        """Repeats if a busy machine held the node up."""
        client.do("open", nodes=gateway.address, timeout_ms=TIMEOUT_MS, tls_ca=str(keys / "own.pem"))
        gateway.flowing.clear()
        gateway.heard.clear()
        stopping = threading.Thread(target=stand_still)
        stopping.start()
        answer = client.do("acquire", **CALL)
        stopping.join()
        client.do("close")
        return answer["decided"]

    until(decided, "the call is decided")


@pytest.mark.parametrize("token", [None, "brg_0"])
def test_a_connection_goes_on_opening_for_later_calls(client, node, keys, token):
    gateway = Gateway(node.redis, delay=3 * TIMEOUT_MS / 1000)
    client.do("open", nodes=gateway.address, timeout_ms=TIMEOUT_MS, tls_ca=str(keys / "own.pem"), token=token)
    until(lambda: client.do("acquire", **CALL)["decided"], "a call is decided")


def test_a_report_gets_through_a_connection_that_is_slow_to_open(client, node, keys):
    gateway = Gateway(node.redis, delay=1.5)
    client.do("open", nodes=gateway.address, timeout_ms=TIMEOUT_MS, tls_ca=str(keys / "own.pem"), undecided="admit")
    until(lambda: would_admit(node, limit="bill", key=client.name), "the quota is served")
    with gateway.held():
        assert not client.do("acquire", limit="bill", key=client.name)["decided"]
    until(lambda: not would_admit(node, limit="bill", key=client.name), "the call is billed")


def test_closing_does_not_wait_for_nodes_that_refuse_connections(client):
    def is_quick():
        """Repeats if a busy machine held the client up."""
        client.do("open", nodes=[f"{HOST}:{port}" for port in free_ports(2)], timeout_ms=60_000, undecided="admit")
        client.do("acquire", **CALL)
        took = client.do("close")["ms"]
        assert client.do("counts")["unsettled"] == 1
        return took < DRAINING_MS

    until(is_quick, "the drain ends early")


def test_a_forgotten_connection_that_was_never_used_costs_no_decision(client, node, keys):
    def decided():
        """Repeats if a busy machine held the node up."""
        gateway = Gateway(node.redis)
        client.do("open", nodes=gateway.address, timeout_ms=TIMEOUT_MS, tls_ca=str(keys / "own.pem"), undecided="refuse")
        with gateway.held():
            assert not client.do("acquire", **CALL)["decided"]
        time.sleep(OPENING if client.name == "python" else 2 * IDLE)  # a blocking client cannot see it open
        gateway.forget()
        return client.do("acquire", **CALL)["decided"]

    until(decided, "the call is decided")


@pytest.mark.parametrize("addresses", [1, 3])
def test_forgotten_connections_cost_no_decision(client, node, addresses):
    gateways = [Gateway(node.redis) for _ in range(addresses)]

    def all_are_decided():
        """Repeats if a busy machine held the node up."""
        client.do("open", nodes=[gateway.address for gateway in gateways], timeout_ms=TIMEOUT_MS)
        client.do("each", limit="open", keys=[str(key) for key in range(200)], workers=8)
        time.sleep(IDLE)
        for gateway in gateways:
            gateway.forget()
        return all(client.do("acquire", **CALL)["decided"] for _ in range(10))

    until(all_are_decided, "all calls are decided")
