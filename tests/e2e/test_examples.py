"""The programs of examples/ run in their real servers, and ask a real node."""

import contextlib
import hashlib
import http.client
import itertools
import json
import os
import signal
import socket
import sqlite3
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Self

import pytest
from lib.decisions import peek
from lib.nodes import HOST, LIBRARIES, PATIENCE, Node, cluster, free_ports, until

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [f"{LIBRARIES}/python", f"{ROOT}/clients/python"]
from brigade import address_key  # noqa: E402
from websockets.exceptions import InvalidStatus  # noqa: E402
from websockets.sync.client import ClientConnection, connect  # noqa: E402

LIMITS = (ROOT / "examples/limits.yaml").read_text()
NODES = '"127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421"'
ADDRESSES = (f"127.0.1.{number}" for number in itertools.count(1))
PYTHON = f"{sys.executable} -m"
SERVERS = {
    "database_plans.py": f"{PYTHON} flask --app database_plans run --port PORT",
    "websocket_chat.py": f"{PYTHON} uvicorn websocket_chat:app --port PORT",
    "traced_client.py": f"{PYTHON} uvicorn traced_site:app --port PORT",
    "config.ru": f"puma --threads 1:1 --bind tcp://{HOST}:PORT config.ru",  # one thread, so that requests share a connection
    "index.php": f"php -d display_errors=1 -S {HOST}:PORT index.php",
}
STOCK = ["config.ru", "index.php"]
# These print the key for the variable REMOTE_ADDR.
PRINT_KEY = {
    "config.ru": ["ruby", "-rrack", "-e", "Rack::Builder.parse_file('config.ru'); puts RateLimit.allocate.send(:visitor, ENV)"],
    "index.php": ["php", "-r", "require 'index.php'; echo visitor();"],
}


class Site:
    """A copy of an example that asks the node at this port. If it is patient, a busy machine cannot make it fail open."""

    def __init__(self, folder: Path, name: str, node_port: int, is_patient: bool = True) -> None:
        self.folder, self.name, self.log, [self.port] = folder, name, folder / "log", free_ports(1)
        text = (ROOT / "examples" / name).read_text()
        if name in STOCK:
            assert "7421" in text and " 0.1" in text
            text = text.replace("7421", str(node_port)).replace(" 0.1", f" {PATIENCE if is_patient else 0.1}")
        else:
            assert NODES in text
            text = text.replace(NODES, f'"{HOST}:{node_port}"' + f", timeout_ms={1000 * PATIENCE}" * is_patient)
        (folder / name).write_text(text)

    def __enter__(self) -> Self:
        path = f"{LIBRARIES}/python:{ROOT}/clients/python:{ROOT}/tests/e2e/python_programs"
        with open(self.log, "w") as log:
            self.server = subprocess.Popen(SERVERS[self.name].replace("PORT", str(self.port)).split(), cwd=self.folder, stdout=log,
                                           stderr=log, env={**os.environ, "PYTHONPATH": path, "PYTHONDONTWRITEBYTECODE": "1"})
        try:
            until(self.listens, f"{self.name} listens")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.server.kill()
        self.server.wait()
        print(self.log.read_text())

    def listens(self) -> bool:
        assert self.server.poll() is None
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0

    def get(self, address: str = HOST, path: str = "/", **headers: str) -> Any:
        with contextlib.closing(http.client.HTTPConnection(HOST, self.port, PATIENCE, (address, 0))) as connection:
            connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
            reply: Any = connection.getresponse()
            reply.text = reply.read().decode()
            return reply

    def chat(self, token: str) -> ClientConnection:
        return connect(f"ws://{HOST}:{self.port}/chat", additional_headers={"Authorization": f"Bearer {token}"}, proxy=None,
                       open_timeout=PATIENCE)

    def spans(self) -> list[dict[str, Any]]:
        return json.loads(self.get(path="/spans").text)


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, "--shards", "1", limits=LIMITS) as [one]:
        until(lambda: peek(one, "visitors", "first")[0], "the limits are served")
        yield one


@contextlib.contextmanager
def paused(node: Node) -> Iterator[None]:
    node.process.send_signal(signal.SIGSTOP)
    os.waitpid(node.process.pid, os.WUNTRACED)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


@pytest.fixture(scope="module", params=["stopped", "silent", "without limits"])
def useless_port(request: pytest.FixtureRequest) -> Iterator[int]:
    """The Redis port of a node that decides nothing."""
    with cluster(1, "--shards", "1") as [one]:
        if request.param == "stopped":
            one.end()
        with paused(one) if request.param == "silent" else contextlib.nullcontext():
            yield one.redis[1]


def set_customer(folder: Path, number: int, plan: str | None, api_key: str) -> None:
    with contextlib.closing(sqlite3.connect(folder / "shop.db")) as database, database:
        database.execute("CREATE TABLE IF NOT EXISTS customers (id INTEGER PRIMARY KEY, plan TEXT, api_key_sha256 TEXT UNIQUE)")
        database.execute("REPLACE INTO customers VALUES (?, ?, ?)", [number, plan, hashlib.sha256(api_key.encode()).hexdigest()])


def say(chat: ClientConnection, text: str) -> Any:
    chat.send(text)
    return json.loads(chat.recv(PATIENCE))


def test_the_database_chooses_the_plan(node: Node, tmp_path: Path) -> None:
    def statuses(api_key: str, count: int) -> list[int]:
        return [site.get(x_api_key=api_key).status for _ in range(count)]

    with Site(tmp_path, "database_plans.py", node.redis[1]) as site:
        for number, (plan, admitted) in enumerate([("free", 2), ("pro", 5), ("unheard of", 2), (None, 2)], 1):
            set_customer(tmp_path, number, plan, f"key{number}")
            assert statuses(f"key{number}", admitted + 1) == [200] * admitted + [429]
        set_customer(tmp_path, 1, "free", "new key")
        assert statuses("key1", 1) + statuses("", 1) + statuses("new key", 1) == [401, 401, 429]
        set_customer(tmp_path, 1, "pro", "new key")
        assert statuses("new key", 5) == [200] * 5
        refusal = site.get(x_api_key="new key")
        assert refusal.headers["Brigade-Limit"] == "pro" and 600 < int(refusal.headers["Retry-After"]) < 730


def test_plans_fail_open(useless_port: int, tmp_path: Path) -> None:
    set_customer(tmp_path, 1, "free", "key")
    with Site(tmp_path, "database_plans.py", useless_port, is_patient=False) as site:
        assert [site.get(x_api_key="key").text for _ in range(3)] == ["hello\n"] * 3


def test_a_user_has_two_sockets_which_share_three_messages(node: Node, tmp_path: Path) -> None:
    def refusal(token: str) -> Any:
        with pytest.raises(InvalidStatus) as raised, site.chat(token):
            pass
        return raised.value.response

    with Site(tmp_path, "websocket_chat.py", node.redis[1]) as site:
        assert refusal("wrong").status_code == 403
        with site.chat("s3cret") as first, site.chat("s3cret") as second, site.chat("hunter2") as other:
            third = refusal("s3cret")
            assert third.status_code == 429 and int(third.headers["Retry-After"]) >= 1
            assert [say(chat, "hi") for chat in (first, second, first, other)] == [{"echo": "hi"}] * 4
            for chat in (first, second, first):  # a refusal leaves the socket open
                assert 1_000_000 < say(chat, "hi")["retry_after_ms"] < 1_210_000
        until(lambda: peek(node, "sockets", "ann") == (True, 2), "the slots are free")
        with site.chat("s3cret") as again:
            assert say(again, "hi")["error"] == "too many messages"
    assert "Traceback" not in site.log.read_text()


def test_sockets_fail_open(useless_port: int, tmp_path: Path) -> None:
    with Site(tmp_path, "websocket_chat.py", useless_port, is_patient=False) as site, site.chat("s3cret") as chat:
        assert [say(chat, "hi") for _ in range(4)] == [{"echo": "hi"}] * 4


def test_the_decision_is_a_span_below_that_of_its_request(node: Node, tmp_path: Path) -> None:
    address = next(ADDRESSES)
    with Site(tmp_path, "traced_client.py", node.redis[1]) as site:
        assert [site.get(address).status for _ in range(3)] == [200, 200, 429]
        requests = until(lambda: (found := [one for one in site.spans() if one["kind"] == "SpanKind.SERVER"])[2:] and found, "they end")
        spans = [one for one in site.spans() if one["name"] == "brigade.acquire_all"]
    assert {one["parent_id"] for one in spans} == {one["context"]["span_id"] for one in requests}
    assert [one["status"]["status_code"] for one in spans] == ["UNSET"] * 3
    admitted = {"brigade.limits": ["visitors"], "brigade.decided": True, "brigade.admitted": True}
    assert 1_600_000 < spans[2]["attributes"].pop("brigade.retry_after_ms") < 1_810_000
    assert [one["attributes"] for one in spans] == [
        admitted, admitted, {**admitted, "brigade.admitted": False, "brigade.refused_by": "visitors", "brigade.reason": "empty"}]


def test_a_request_without_a_decision_passes_and_its_span_is_an_error(useless_port: int, tmp_path: Path) -> None:
    with Site(tmp_path, "traced_client.py", useless_port, is_patient=False) as site:
        assert site.get().status == 200
        assert [one["status"]["status_code"] for one in site.spans() if one["name"] == "brigade.acquire_all"] == ["ERROR"]


@pytest.mark.parametrize("name", STOCK)
def test_a_stock_client_limits_each_address(name: str, node: Node, tmp_path: Path) -> None:
    address, other, blocked = itertools.islice(ADDRESSES, 3)
    node.cli("override", "set", "visitors", "--key", blocked, "--block", "--reason", "test")
    until(lambda: not peek(node, "visitors", blocked)[0], "the block holds")
    with Site(tmp_path, name, node.redis[1]) as site:
        replies = [site.get(address, x_forwarded_for=f"192.0.2.{number}") for number in range(3)] + [site.get(other)]
        hello = (200, "hello\n")
        assert [(one.status, one.text) for one in replies] == [hello, hello, (429, "too many requests\n"), hello]
        assert 1600 < int(replies[2].headers["Retry-After"]) < 1810
        for_good = site.get(blocked)
        assert for_good.status == 429 and "Retry-After" not in for_good.headers


@pytest.mark.parametrize("name", STOCK)
def test_a_stock_client_has_the_keys_of_the_client_packages(name: str, tmp_path: Path) -> None:
    Site(tmp_path, name, free_ports(1)[0])
    keys = {address: address_key(address) for address in ("192.0.2.8", "::ffff:192.0.2.8", "2001:db8:7:7:1:2:3:4", "2001:db8::1")}
    for address, key in {**keys, "unix:": "-"}.items():
        printed = subprocess.check_output(PRINT_KEY[name], cwd=tmp_path, env={**os.environ, "REMOTE_ADDR": address}, text=True)
        assert printed.split()[-1] == key


@pytest.mark.parametrize("name", STOCK)
def test_a_stock_client_fails_open_and_logs_it(name: str, useless_port: int, tmp_path: Path) -> None:
    with Site(tmp_path, name, useless_port, is_patient=False) as site:
        assert [site.get().text for _ in range(3)] == ["hello\n"] * 3
    assert site.log.read_text().count("request not limited: ") == 3


@pytest.mark.parametrize("name", STOCK)
def test_a_late_refusal_does_not_reach_the_next_visitor(name: str, tmp_path: Path) -> None:
    spent, *others = itertools.islice(ADDRESSES, 4)
    with cluster(1, "--shards", "1", limits=LIMITS) as [node], Site(tmp_path, name, node.redis[1], is_patient=False) as site:
        until(lambda: site.get(spent).status == 429, "the visitor is refused")
        with paused(node):
            assert site.get(spent).text == "hello\n"
        peek(node, "visitors", spent)
        assert [site.get(address).text for address in others] == ["hello\n"] * 3
        until(lambda: site.get(spent).status == 429, "the limit holds again")
        node.end(signal.SIGKILL)
        assert site.get(spent).text == "hello\n"
        node.start()
        until(lambda: site.get(spent).status == 429, "the limit holds after a restart")
