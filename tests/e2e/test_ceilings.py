"""Limits with `adapt: {per: node}` on real nodes. Each node watches an imitated cgroup, so the load of the machine that
runs the test plays no part."""

import contextlib
import http.client
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from email.message import Message
from typing import Any

import pytest
import redis
from lib.browser import CHROMIUM, browser
from lib.nodes import HOST, Node, Redis, ask, cluster, free_ports, running, until

ADAPT = "adapt: {per: node, watch: app}"
LIMITS = f"""limits:
  - {{name: api, rate: 100000/s, burst: 100000, {ADAPT}}}
  - {{name: keyed, per: key, rate: 100000/s, burst: 100000, ban: {{after: 1, within: 1h, for: 1h}}, {ADAPT}}}
  - {{name: calls, per: key, window: month, burst: 1000000, ban: {{after: 1, within: 1h, for: 1h}}}}
"""
# Fills a link in a network namespace of its own, while the file exists.
SENDER = """
import os, socket, sys, time
with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as link:
    link.bind(("near", 0))
    print(flush=True)
    while True:
        if os.path.exists(sys.argv[1]):
            link.send(bytes(1400))
        time.sleep(0.002)
"""


class Server:
    """A cgroup's files. `trouble` names the resource that is used up."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.trouble = ""
        self.counters = {"cpu": 0, "pressure": 0}
        folder.mkdir()
        self.write("memory.max", "1000")
        self.advance(0)

    def write(self, name: str, text: str) -> None:
        (self.folder / "new").write_text(text + "\n")
        (self.folder / "new").replace(self.folder / name)

    def advance(self, seconds: float) -> None:
        """A counter runs far faster than is possible, so that it reads as full even if this process is late."""
        if self.trouble in self.counters:
            self.counters[self.trouble] += round(1000 * 1e6 * seconds)
        self.write("cpu.stat", f"usage_usec {self.counters['cpu']}")
        self.write("io.pressure", f"some avg10=0.00 avg60=0.00 avg300=0.00 total={self.counters['pressure']}")
        self.write("memory.current", "950" if self.trouble == "memory" else "300")


@contextlib.contextmanager
def servers(count: int, *flags: str, pid: int = 0) -> Iterator[list[tuple[Node, Server]]]:
    """Nodes with the LIMITS, each beside its server. `pid` is a process whose network the servers have."""
    with tempfile.TemporaryDirectory() as folder:
        ports = free_ports(3 * count)
        seeds = ",".join(f"{HOST}:{port}" for port in ports[:count])
        made = [Server(pathlib.Path(folder, f"app{i}")) for i in range(count)]
        for server in made if pid else ():
            server.write("cgroup.procs", str(pid))
        nodes = [Node(folder, f"n{i + 1}", seeds, ports[i::count], "--shards", "2", *flags, "--watch",
                      f"app={server.folder}" + (",bandwidth=10kbit" if pid else "")) for i, server in enumerate(made)]
        stopped = threading.Event()

        def advance() -> None:
            while not stopped.wait(0.02):
                for server in made:
                    server.advance(0.02)

        thread = threading.Thread(target=advance)
        thread.start()
        try:
            with running(nodes):
                nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
                for node in nodes:
                    until(lambda node=node: ceiling(node).get("server", {}).get("memory"), f"{node.name} samples its server")
                yield list(zip(nodes, made, strict=True))
        finally:
            stopped.set()
            thread.join()


@pytest.fixture(scope="module")
def full() -> Iterator[Node]:
    """One node whose server is out of memory."""
    with servers(1, "--redis-cluster") as [(node, server)]:
        server.trouble = "memory"
        until(lambda: ceiling(node)["rate_per_s"] and ceiling(node, "keyed")["rate_per_s"], "the node has ceilings")
        yield node


@contextlib.contextmanager
def traffic(node: Node, *bodies: dict[str, str]) -> Iterator[None]:
    stopped = threading.Event()

    def send() -> None:
        while not stopped.wait(0.01):
            for body in bodies:
                ask(node, body)

    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def ceiling(node: Node, limit: str = "api") -> dict[str, Any]:
    return next((one for one in node.get(f"/v1/buckets/{limit}")["ceilings"] if one["node"] == node.name), {})


def reasons(node: Node, body: dict[str, Any], count: int = 30) -> list[str | None]:
    return [ask(node, body)[2].get("reason") for _ in range(count)]


def await_refusal(node: Node, **body: str) -> None:
    until(lambda: "server_busy" in reasons(node, {"limit": "api"} | body), "a request is refused as server_busy")


def fetch(node: Node, path: str) -> tuple[int, Message, str]:
    with contextlib.closing(http.client.HTTPConnection(node.http, timeout=60)) as connection:
        connection.request("GET", path)
        reply = connection.getresponse()
        return reply.status, reply.headers, reply.read().decode()


def refused_check(node: Node, path: str) -> tuple[int, Message, str]:
    return until(lambda: next((reply for _ in range(30) if (reply := fetch(node, path))[0] != 200), None), f"{path} is refused")


def log_of(node: Node) -> str:
    return pathlib.Path(node.log).read_text()


def follows(node: Node, cause: str, words: str) -> None:
    found = until(lambda: (one := ceiling(node))["rate_per_s"] and one["cause"] == cause and one, f"a ceiling for {cause}")
    assert found["why"].startswith(words), found
    await_refusal(node)


def recovers(node: Node) -> None:
    until(lambda: set(reasons(node, {"limit": "api"})) == {None} and ceiling(node)["rate_per_s"] is None, "the ceiling ends")


@pytest.mark.parametrize(("trouble", "words"), [("cpu", "CPU at "), ("memory", "memory at 95%"), ("pressure", "stalls at ")])
def test_each_resource_sets_a_ceiling_by_itself(trouble: str, words: str) -> None:
    with servers(1) as [(node, server)]:
        assert set(reasons(node, {"limit": "api"}, 200)) == {None}
        server.trouble = trouble
        follows(node, trouble, words)
        until(lambda: re.search(rf"limit api: this node has a ceiling of \S+/s: {words}", log_of(node)), "the ceiling is logged")
        server.trouble = ""
        recovers(node)
        until(lambda: "limit api: this node's ceiling has ended" in log_of(node), "its end is logged")


def test_a_full_network_sets_a_ceiling(tmp_path: pathlib.Path) -> None:
    link = "ip link add near type veth peer name far && ip link set near up && ip link set far up"
    if subprocess.run(["unshare", "-rn", "sh", "-c", link], capture_output=True, check=False).returncode:
        pytest.skip("this machine makes no network namespace with a link")
    sends = tmp_path / "sends"
    command = ["unshare", "-rn", "sh", "-c", f'{link} && exec "$@"', "sh", sys.executable, "-c", SENDER, str(sends)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as sender:
        try:
            assert sender.stdout and sender.stdout.readline()
            with servers(1, pid=sender.pid) as [(node, _)]:
                sends.touch()
                follows(node, "network", "network at ")
                sends.unlink()
                recovers(node)
        finally:
            sender.kill()


def test_a_queue_sets_a_ceiling_unless_it_is_remote() -> None:
    with servers(1) as [(node, _)]:
        def serve(latency_ms: int, remote: bool = False, queued_ms: int = 0) -> dict[str, Any]:
            admitted = reasons(node, {"limit": "api", "remote": remote, "queued_ms": queued_ms}, 10).count(None)
            outcomes = [{"outcome": "ok", "latency_ms": latency_ms}] * admitted
            assert ask(node, {"limit": "api", "remote": remote, "outcomes": outcomes}, "/v1/report")[2] == {"reported": admitted}
            return ceiling(node)

        assert ask(node, {"limit": "keyed", "key": "a"})[2]["report"]
        until(lambda: serve(10)["usual_latency_ms"], "the node knows the usual latency")
        for _ in range(20):
            assert (serve(900, remote=True, queued_ms=3000)["latency_ms"] or 0) < 11
            time.sleep(0.02)
        assert ceiling(node)["rate_per_s"] is None
        found = until(lambda: (one := serve(10, queued_ms=3000))["rate_per_s"] and one["cause"] == "latency" and one, "a ceiling")
        assert re.match(r"latency \S+ ms, where \S+ ms is usual", found["why"]), found
        until(lambda: serve(10)["rate_per_s"] is None, "the ceiling ends")


def test_done_ends_the_requests_that_were_admitted() -> None:
    with servers(1) as [(node, _)]:
        def done(options: str) -> int:
            return json.loads(fetch(node, f"/v1/done/api&seconds=0.01&{options}")[2])["reported"]

        assert [fetch(node, "/v1/check/api")[0] for _ in range(2)] == [200, 200]
        assert [done("status=503&outcome=ignore"), done("status=404"), done("status=200")] == [0, 1, 1]
        until(lambda: ceiling(node)["in_flight"] == 0, "no request is in flight")


def test_a_refusal_takes_no_token_and_counts_for_no_ban(full: Node) -> None:
    both = {"all": [{"limit": "calls", "key": "acme"}, {"limit": "keyed", "key": "acme"}]}
    told: list[str | None] = []
    until(lambda: told.extend(reasons(full, both)) or told.count("server_busy") >= 20, "many requests are refused")
    assert set(told) == {None, "server_busy"}
    assert ask(full, {"limit": "calls", "key": "acme", "cost": 0})[2]["remaining"] == 1_000_000 - told.count(None)
    assert full.get("/v1/bans")["bans"] == []


def test_a_check_gets_503_and_an_acquire_429(full: Node) -> None:
    for path, status, limit in (("api", 503, "api"), ("api&undecided=503", 503, "api"), ("api&refuse=403", 403, "api"),
                                ("calls,keyed&key=shop", 503, "keyed")):
        got, headers, body = refused_check(full, f"/v1/check/{path}")
        assert (got, headers["Brigade-Reason"], headers["Brigade-Limit"], body) == (status, "server_busy", limit, "server busy\n")
        assert int(headers["Retry-After"]) >= 1
        assert not {"RateLimit", "RateLimit-Policy", "Brigade-Decision"} & set(headers)
    status, headers, answer = until(lambda: next((one for _ in range(30) if (one := ask(full, {"limit": "api"}))[0] != 200), None),
                                    "an acquire is refused")
    assert (status, answer["reason"], "RateLimit" in headers) == (429, "server_busy", False)
    assert answer["retry_after_ms"] > 0


def test_remote_requests_pass_the_ceiling(full: Node) -> None:
    def replies(redis: Redis) -> set[bytes]:
        """The number of elements, which is 7 with `report`, and whether each request was admitted."""
        told = set()
        for _ in range(50):
            size, admitted = redis.ask("BRIGADE.ACQUIRE", "keyed", "KEY", "far", lines=1)
            told.add(size + admitted)
            redis.file.write(b"PING\r\n")
            redis.file.flush()
            while redis.file.readline() != b"+PONG\r\n":
                pass
        return told

    await_refusal(full)
    for _ in range(50):
        status, _, answer = ask(full, {"limit": "api", "remote": True})
        assert (status, "report" in answer) == (200, False)
        assert ask(full, {"all": [{"limit": "api", "remote": True}, {"limit": "calls", "key": "far"}]})[0] == 200
        assert fetch(full, "/v1/check/api&remote=true")[0] == 200
    redis = Redis(full.redis)
    assert redis.ask("READONLY", lines=0) == redis.ask("CLIENT", "REMOTE", lines=0) == [b"+OK\r\n"]
    assert replies(redis) == {b"*5\r\n:1\r\n"}
    assert redis.ask("BRIGADE.REPORT", "keyed", "ok", "5000", lines=0) == [b":1\r\n"]
    assert ceiling(full, "keyed")["latency_ms"] is None
    assert redis.ask("RESET", lines=0) == [b"+RESET\r\n"]
    until(lambda: b"*5\r\n:0\r\n" in replies(redis), "the connection is under the ceiling again")


def test_the_views_show_each_ceiling_and_its_cause() -> None:
    with servers(2) as [(n1, _), (n2, second)], traffic(n2, {"limit": "api"}, {"limit": "keyed", "key": "acme"}):
        assert re.search(r"^api +adapts at each node +no node sheds load$", n1.cli("limits"), re.MULTILINE)
        # A CPU that fills under traffic gets a ceiling even if this machine makes the other node busy.
        second.trouble = "cpu"
        for limit, key in (("api", {}), ("keyed", {"key": "acme"})):
            await_refusal(n2, limit=limit, **key)
            assert set(reasons(n1, {"limit": limit} | key)) == {None}
            explained = n1.cli("explain", limit, *(("--key", "acme") if key else ()))
            assert re.search(r"But the server of n2 is busy \(CPU at \d+%\), so that node refuses what exceeds ", explained), explained
            assert re.search(r"^last refusal +the node's server is busy, cost 1, at n2", explained, re.MULTILINE)
            for shown in (explained, n1.cli("buckets", limit)):
                assert re.search(r"^n1 +none +0 +0% +30% .* no sign of trouble$", shown, re.MULTILINE), shown
                assert re.search(r"^n2 +\S+/s +[1-9]\d* +\d+% +30% .* CPU at \d+% \(for ", shown, re.MULTILINE), shown
        for command in ("limits", "status", "top"):
            assert re.search(r"^api +ceiling of n2: \S+/s +CPU at \d+%", n1.cli(command), re.MULTILINE), command
        metrics = n2.get("/metrics")
        assert 'brigade_ceiling_cause{limit="api",cause="cpu"} 1\n' in metrics
        assert re.search(r'^brigade_ceiling_rate\{limit="api"\} [1-9]', metrics, re.MULTILINE)
        assert re.search(r'^brigade_ceiling_refused_total\{limit="api"\} [1-9]', metrics, re.MULTILINE)
        assert "brigade_ceiling_rate{" not in n1.get("/metrics")
        until(lambda: re.search(r"^n2 .* yes: .*its server cannot keep up$", n1.cli("members"), re.MULTILINE), "n2 is busy")


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
def test_the_page_shows_a_ceiling(full: Node) -> None:
    await_refusal(full)
    with browser() as page:
        page.open(f"http://{full.http}/#limit=api")
        page.shows("1 server is busy", "adapts at each node, 1 ceiling", "Ceilings", "memory at 95% (for ")
        page.fits()
        assert not page.errors, page.errors


@contextlib.contextmanager
def full_gate(node: Node, limit: str) -> Iterator[None]:
    """Two processes report that their checkouts wait for a second, and that a third is refused."""
    stopped = threading.Event()

    def send() -> None:
        processes = [Redis(node.redis) for _ in range(2)]
        while not stopped.wait(0.1):
            for process in processes:
                process.ask("BRIGADE.GATE", "orders", "2", "1", "3000000", "calls", limit, lines=5)

    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def test_a_gate_gets_the_terms_of_its_limit_and_bad_reports_an_error() -> None:
    with cluster(1, limits="""limits:
      - {name: plain, rate: 1/s, burst: 1}
      - {name: api, adapt: {per: node, latency: 6s}, priorities: {batch: 0.5}, shadow: true}""") as (node,):
        client = redis.Redis(*node.redis, decode_responses=True)
        until(lambda: ceiling(node), "the node serves the limit")
        assert client.execute_command("BRIGADE.GATE", "a \x1b b", 3, 1, 0, "missing", "plain", "api") == ["api", 1, 6000, ["batch", 500]]
        assert client.execute_command("BRIGADE.GATE", "pool", 3, 1, 0, "missing", "plain") == ["plain", 0, 3000, []]
        for words in ("pool 1 1 1", "pool 1 -1 1 api", "pool 1 1 1.5 api", f"{'x' * 65} 1 1 1 api", "pool 1 1 1 missing"):
            with pytest.raises(redis.ResponseError, match=r"expected BRIGADE\.GATE|no such limit"):
                client.execute_command("BRIGADE.GATE", *words.split())
        assert [(gate["name"], gate["entered_total"], gate["refused_total"]) for gate in ceiling(node)["gates"]] == [("a___b", 3, 1)]
        for number in range(20):
            client.execute_command("BRIGADE.GATE", f"pool{number}", 1, 0, 0, "api")
        assert len(ceiling(node)["gates"]) == 16
        remote = redis.Redis(*node.redis, single_connection_client=True)
        remote.execute_command("CLIENT", "REMOTE")
        assert remote.execute_command("BRIGADE.GATE", "pool0", 5, 0, 0, "api")[0] == b"api"
        assert ceiling(node)["gates"][1]["entered_total"] == 1, "that is another server's gate"


def test_a_full_gate_is_shown() -> None:
    with servers(2) as [(n1, _), (n2, _)]:
        n1.cli("limit", "apply", "-", stdin=f"limits: [{{name: scarce, rate: 20/s, burst: 20, spread: true, {ADAPT}}}]")
        until(lambda: ceiling(n1, "scarce") and ceiling(n2, "scarce"), "both nodes serve the limit")
        with traffic(n1, {"limit": "scarce"}), traffic(n2, {"limit": "scarce"}):
            with full_gate(n2, "scarce"):
                told = r"requests wait 1000 ms at the gate orders, and \S+/s wait too long"
                until(lambda: re.search(rf"^n2 +none .* {told}$", n1.cli("buckets", "scarce"), re.MULTILINE), "buckets shows the gate")
                assert re.search(rf"^scarce +full pool at n2 +{told}$", n1.cli("top"), re.MULTILINE)
                assert re.search(r'^brigade_gate_wait_seconds\{limit="scarce",gate="orders"\} (1|0\.9)', n2.get("/metrics"), re.MULTILINE)
                assert "server_busy" not in reasons(n2, {"limit": "scarce"})
                if CHROMIUM:
                    with browser() as page:
                        page.open(f"http://{n1.http}/#limit=scarce")
                        page.shows("1 server is busy", "at the gate orders")
                        assert not page.errors, page.errors
            until(lambda: ceiling(n2, "scarce")["cause"] is None, "the server has recovered")


def test_the_refusals_of_a_gate_count_in_the_views_and_an_old_latency_does_not() -> None:
    with servers(1) as [(node, _)]:
        until(lambda: ask(node, {"limit": "api"})[0] == 200, "the limit admits")
        ask(node, {"limit": "api", "outcomes": [{"outcome": "ok", "latency_ms": 900}] * 20}, "/v1/report")
        with full_gate(node, "api"):
            until(lambda: "1 limit refuses" in node.cli("top"), "top counts the limit")
            assert re.search(r"^n1 +none +[1-9]", node.cli("buckets", "api"), re.MULTILINE)
        until(lambda: "nothing refused" in node.cli("top"), "the refusals are over")
        until(lambda: ceiling(node)["latency_ms"] is None, "the latency is no longer shown")


def test_a_missing_service_is_shown_and_logged_and_refuses_nobody() -> None:
    with cluster(1, limits=LIMITS) as (node,):
        until(lambda: "limit api: this node's ceiling follows only reports: this node has no --watch app" in log_of(node), "it is logged")
        assert re.search(r"^api +ceiling of n1: none +this node has no --watch app$", node.cli("limits"), re.MULTILINE)
        assert set(reasons(node, {"limit": "api"})) == {None}


def test_a_restarted_node_finds_its_ceiling_again() -> None:
    with servers(1) as [(node, server)]:
        declared = node.cli("limit", "get", "api")
        assert "per: node" in declared
        server.trouble = "memory"
        follows(node, "memory", "memory at 95%")
        assert node.end() == 0
        node.start()
        node.await_ready()
        assert node.cli("limit", "get", "api") == declared
        follows(node, "memory", "memory at 95%")
