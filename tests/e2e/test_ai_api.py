"""examples/ai_api does what docs/ai-api.md says, with uvicorn, three real nodes and a mock provider."""

import contextlib
import csv
import dataclasses
import http.client
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator

import pytest
from lib.decisions import peek
from lib.mock_partner import EXAMPLE, ROOT, Partner, serving
from lib.nodes import BRIGADE, HOST, LIBRARIES, PATIENCE, Node, cluster, free_ports, until
from lib.shown_commands import missing_line, parts

PAGE = ROOT / "docs/ai-api.md"
USED = 100  # tokens of each reply, of which the first piece has half


@dataclasses.dataclass
class Api:
    nodes: list[Node]
    partner: Partner
    folder: pathlib.Path
    port: int
    server: subprocess.Popen[bytes] = dataclasses.field(init=False)

    def environment(self) -> dict[str, str]:
        return {**os.environ, "PYTHONPATH": f"{LIBRARIES}/python:{ROOT}/clients/python", "PYTHONDONTWRITEBYTECODE": "1",
                "LIMITER_NODES": ",".join(f"{HOST}:{node.ports['redis']}" for node in self.nodes),
                "PROVIDER_URL": self.partner.url, "BRIGADE_NODE": self.nodes[0].http}

    @contextlib.contextmanager
    def running(self, command: str = "uvicorn app:app --port 8000") -> Iterator[None]:
        def listens() -> bool:
            assert self.server.poll() is None
            with socket.socket() as probe:
                return probe.connect_ex((HOST, self.port)) == 0

        words = command.replace("8000", str(self.port)).split()
        with subprocess.Popen([sys.executable, "-m", *words], cwd=self.folder, env=self.environment()) as self.server:
            try:
                until(listens, "the application listens")
                yield
            finally:
                self.server.kill()

    @contextlib.contextmanager
    def begin(self, secret: str, max_tokens: object) -> Iterator[http.client.HTTPResponse]:
        with contextlib.closing(http.client.HTTPConnection(HOST, self.port, PATIENCE)) as connection:
            connection.request("POST", "/complete", json.dumps({"prompt": "", "max_tokens": max_tokens}),
                               {"X-Api-Key": secret, "Content-Type": "application/json"})
            with connection.getresponse() as response:
                yield response

    def post(self, secret: str, max_tokens: object) -> http.client.HTTPResponse:
        with self.begin(secret, max_tokens) as response:
            body = response.read()
            assert response.status != 200 or body == b"Hello."
            return response

    def await_left(self, limit: str, key: str, tokens: int) -> None:
        until(lambda: peek(self.nodes[0], limit, key)[1] == tokens, f"{key} has {tokens} left of {limit}")

    def bills(self) -> dict[str, int]:
        lines = csv.DictReader(self.nodes[0].run("usage", "bill", "--period", "current", "--csv")[1].splitlines())
        return {line["key"]: int(line["used"]) for line in lines if line["used"] != "0"}

    def await_bills(self, **wanted: int) -> None:
        until(lambda: self.bills() == wanted, f"the bills are {wanted}")


@pytest.fixture
def unstarted(tmp_path: pathlib.Path) -> Iterator[Api]:
    """The copy of the example is patient, so that a busy machine cannot make it fail open."""
    folder = pathlib.Path(shutil.copytree(EXAMPLE, tmp_path / "example"))
    text, client = (folder / "app.py").read_text(), 'AsyncClient(os.environ["LIMITER_NODES"]'
    assert client in text
    (folder / "app.py").write_text(text.replace(client, f"{client}, timeout_ms={1000 * PATIENCE}"))
    with cluster(3, "--shards", "2") as nodes, serving() as partner:
        partner.reply_tokens = lambda _: USED
        yield Api(nodes, partner, folder, *free_ports(1))


@pytest.fixture
def api(unstarted: Api) -> Iterator[Api]:
    for node in unstarted.nodes:
        node.cli("limit", "apply", str(EXAMPLE / "limits.yaml"))
    with unstarted.running():
        yield unstarted


def test_the_commands_print_what_the_page_shows(unstarted: Api) -> None:
    api = unstarted
    with contextlib.ExitStack() as stack:
        for _, shown, wanted in (part for part in parts(PAGE.read_text()) if part[0] == "$"):
            if shown.endswith("&"):
                stack.enter_context(api.running(shown.removesuffix("&")))
                continue
            if shown.startswith("brigade usage"):  # the settlement follows the response
                api.await_bills(acme=api.partner.served[0].used)
            first, _, rest = shown.replace("localhost:8000", f"{HOST}:{api.port}").partition(" ")
            program = {"brigade": BRIGADE, "python3": sys.executable, "curl": "curl"}[first]
            done = subprocess.run(["bash", "-c", f"{program} {rest}"], cwd=api.folder, env=api.environment(),
                                  capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
            assert done.returncode == 0 and missing_line(wanted, done.stdout) is None, done
    assert len(api.partner.served) == 2


def test_keys_share_their_organisations_limits_and_bill(api: Api) -> None:
    api.partner.may_end.clear()
    with api.begin("sk_web", 16_000) as stream:
        refusal = api.post("sk_jobs", 16_000)
        assert (refusal.status, refusal.headers["Brigade-Limit"]) == (429, "tokens")
        assert (stream.headers["X-RateLimit-Limit-tokens"], stream.headers["X-RateLimit-Remaining-tokens"]) == ("20000", "4000")
        assert "bill" not in stream.headers["RateLimit"]
        api.partner.may_end.set()
        assert stream.read() == b"Hello."
    assert [api.post(secret, 16_000).status for secret in ("sk_jobs", "sk_web", "sk_globex")] == [200] * 3

    too_large, small = api.post("sk_ci", 6000), api.post("sk_ci", 1000)
    assert [too_large.headers[name] for name in ("Brigade-Limit", "Brigade-Reason", "Retry-After")] == ["key-tokens", "too_costly", None]
    assert (small.headers["X-RateLimit-Limit-tokens"], small.headers["X-RateLimit-Remaining-requests"]) == ("5000", "56")

    assert [api.post("wrong", 10).status, api.post("sk_web", -1).status, api.post("sk_web", "many").status] == [401, 422, 422]
    api.await_bills(acme=4 * USED, globex=USED)
    api.await_left("tokens", "acme", 20_000 - 4 * USED)
    api.await_left("key-tokens", "live-1", 150_000 - 2 * USED)


def test_a_call_costs_what_it_has_used_however_it_ends(api: Api) -> None:
    assert api.post("sk_globex", 10).status == 200  # far above its estimate
    api.await_bills(globex=USED)

    api.partner.sudden_waits += [0.001] * 5
    assert api.post("sk_web", 4000).status == 503
    api.await_left("tokens", "acme", 20_000)
    api.await_left("requests", "acme", 59)

    api.partner.may_end.clear()
    with api.begin("sk_web", 10) as stream:  # a report above the estimate counts while the stream runs
        assert stream.read(3) == b"Hel"
        api.await_left("tokens", "acme", 20_000 - USED // 2)
        api.partner.may_end.set()
        assert stream.read() == b"lo."
    api.await_bills(acme=USED, globex=USED)


def test_a_customer_who_disconnects_pays_for_what_was_streamed(api: Api) -> None:
    api.partner.may_end.clear()
    with api.begin("sk_web", 4000) as stream:
        assert stream.read(3) == b"Hel"
    api.partner.may_end.set()
    # The handler may report the second piece before it notices that the customer has left.
    until(lambda: api.bills() in ({"acme": USED // 2}, {"acme": USED}), "the last report is billed")


def test_the_providers_stream_ends_when_the_customer_disconnects(api: Api) -> None:
    api.partner.is_endless = True
    with api.begin("sk_web", 4000) as stream:
        assert stream.read(3) == b"Hel"
    until(lambda: api.partner.hang_ups == 1, "the application hangs up")
    api.await_bills(acme=USED // 2)
