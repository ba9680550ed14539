"""`brigade notices --post` gets past a notice that is rejected, loses none, and reaches receivers as they are deployed."""

import base64
import contextlib
import http.server
import pathlib
import select
import socket
import ssl
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from lib.nodes import HOST, PATIENCE, Node, cluster, until
from lib.webhooks import Sender, accepted, receiver


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, "--shards", "1") as (started,):
        yield started


@pytest.fixture
def sender(node: Node, tmp_path: pathlib.Path) -> Sender:
    return Sender(node, tmp_path)


@pytest.fixture
def tls(tmp_path: pathlib.Path) -> ssl.SSLContext:
    """Its certificate is the file `root`."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=root",
                    "-addext", f"subjectAltName=IP:{HOST},DNS:billing.test", "-keyout", "key", "-out", "root"], cwd=tmp_path, capture_output=True, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "root", tmp_path / "key")
    return context


@contextlib.contextmanager
def tunnels(port: int, password: str) -> Iterator[tuple[str, list[str]]]:
    """A proxy's address, and the hosts that it was asked for. Every tunnel leads to `port`."""
    asked: list[str] = []

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_CONNECT(self) -> None:
            asked.append(self.path)
            if self.headers["Proxy-Authorization"] != "Basic " + base64.b64encode(password.encode()).decode():
                self.send_error(407)
                return
            self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
            with socket.create_connection((HOST, port)) as server, contextlib.suppress(OSError):
                other = {server: self.connection, self.connection: server}
                while (ready := select.select(list(other), [], [], PATIENCE)[0]) and (data := ready[0].recv(65536)):
                    other[ready[0]].sendall(data)

    with http.server.ThreadingHTTPServer((HOST, 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"{HOST}:{proxy.server_port}", asked
        finally:
            proxy.shutdown()


def test_rejected_notices_are_set_aside_and_the_others_arrive(sender: Sender) -> None:
    statuses = {f"gone{number}": status for number, status in enumerate([400, 401, 403, 404, 410, 422] * 3)}
    late = iter([404, 404])
    sender.notify("first", *statuses, "late", "last")
    with receiver(lambda posted: next(late, 204) if posted.key == "late" else statuses.get(posted.key, 204)) as (port, seen):
        code, said = sender.run(port)
        assert code == 1 and said.count(f"set aside in {sender.rejected}") == len(statuses)
        assert sorted(sender.set_aside()) == sorted(statuses) and sender.rejected.stat().st_mode & 0o077 == 0
        assert accepted(seen) == ["first", "last", "late"]
        count = len(seen)
        assert sender.run(port) == (0, "") and len(seen) == count
        assert len(sender.cursor.read_text().splitlines()) == 1


def test_a_revoked_token_drops_nothing_and_repeats_nothing(sender: Sender) -> None:
    keys = [f"k{number}" for number in range(30)]
    sender.notify(*keys)
    with receiver(lambda posted: 204 if posted.key in keys[:5] else 403) as (port, seen):
        code, said = sender.run(port)
        assert code == 2 and "answered 403" in said and "25 notices" in said
        assert len(seen) == len(keys) + 5, "the held notices share their tries"
    with receiver(lambda _: 204) as (port, seen):
        assert sender.run(port) == (0, "")
        assert accepted(seen) == keys[5:] and sender.set_aside() == []


def test_a_follower_goes_on_behind_held_notices_and_a_crash_repeats_none(sender: Sender) -> None:
    statuses = {"deleted": 404, "crashes": 500}
    with receiver(lambda posted: statuses.get(posted.key, 204)) as (port, seen):
        sender.notify("crashes")
        with sender.following(port):
            until(lambda: seen, "the first notice is posted")
            sender.notify("deleted", "a", "b")
            until(lambda: len(sender.cursor.read_text().splitlines()) == 4 if sender.cursor.exists() else False, "three notices are finished")
        assert sender.set_aside() == ["deleted"] and accepted(seen) == ["a", "b"]
        statuses.clear()
        assert sender.run(port) == (0, "")
        assert accepted(seen) == ["a", "b", "crashes"]


@pytest.mark.parametrize("headers", [{"Retry-After": "2"}, {"Date": "Wed, 21 Oct 2015 07:28:00 GMT", "retry-after": "Wed, 21 Oct 2015 07:28:02 GMT"}])
def test_retry_after_is_heeded(sender: Sender, headers: dict[str, str]) -> None:
    replies = iter([(429, headers), 204, (503, {"Retry-After": "3600"})])
    sender.notify("a", "b")
    with receiver(lambda _: next(replies)) as (port, seen):
        code, said = sender.run(port)
        assert code == 2 and "asks to wait 3600 s" in said
        assert [one.key for one in seen] == ["a", "a", "b"] and seen[1].at - seen[0].at >= 2


def test_a_rejected_notice_that_asks_for_a_long_wait_stops_no_other(sender: Sender) -> None:
    sender.notify("unpaid", "b")
    with receiver(lambda posted: (402, {"Retry-After": "3600"}) if posted.key == "unpaid" else 204) as (port, seen):
        assert sender.run(port)[0] == 2
        assert [one.key for one in seen] == ["unpaid", "b"] and sender.set_aside() == []


def test_no_secret_of_the_url_is_shown(sender: Sender) -> None:
    replies = iter([(308, {"Location": "https://billing.test/hook?code=hidden"}), 204])
    sender.notify("a")
    assert "hidden" not in sender.run("https://ann:hidden@billing.test:none/hook?code=hidden")[1]
    with receiver(lambda _: next(replies)) as (port, _):
        code, said = sender.run(f"http://{HOST}:{port}/hook?code=hidden")
        assert code == 0 and "https://billing.test/hook" in said and "hidden" not in said


def test_a_redirect_is_shown_and_not_followed(sender: Sender) -> None:
    replies = iter([(307, {"Location": "/hook/"}), 204])
    sender.notify("a")
    with receiver(lambda _: next(replies)) as (port, seen):
        code, said = sender.run(port)
        assert code == 0 and "307 with Location /hook/" in said and [one.path for one in seen] == ["/hook", "/hook"]


def test_headers(sender: Sender, tmp_path: pathlib.Path) -> None:
    (tmp_path / "headers").write_text("# of the gateway\r\nX-Api-Key: a:b, c\r\n\r\nuser-agent: mine\r\n", encoding="utf-16")
    (tmp_path / "token").write_text("secret\r\n", encoding="utf-8-sig")
    token = ("--post-token-file", tmp_path / "token")
    with receiver(lambda _: 204) as (port, seen):
        sender.notify("a")
        assert sender.run(port, *token) == (0, "")
        assert seen[0].headers["User-Agent"].startswith("brigade/") and seen[0].headers["Authorization"] == "Bearer secret"
        sender.notify("b")
        for wrong in ("hidden", "A: hidden\r\nB: c", "A B: hidden", "A:", "Content-Length: 1", "authorization: hidden", f"@{tmp_path}/none"):
            code, said = sender.run(port, *token, "--post-header", wrong)
            assert code == 2 and "--post-header" in said and "hidden" not in said
        assert sender.run(port, "--post-header", f"@{tmp_path}/headers", "--post-header", "X-Team:billing") == (0, "")
        assert [seen[1].headers.get_all(name) for name in ("X-Api-Key", "User-Agent", "X-Team")] == [["a:b, c"], ["mine"], ["billing"]]


def test_https_goes_through_the_proxy(sender: Sender, tls: ssl.SSLContext, tmp_path: pathlib.Path) -> None:
    trust = ("--post-ca", tmp_path / "root")
    with receiver(lambda _: 204, tls) as (port, seen), tunnels(port, "ann:p@ss") as (proxy, asked):
        sender.notify("a")
        code, said = sender.run("https://billing.test/hook", *trust, HTTPS_PROXY=f"ann:hidden@{proxy}")
        assert code == 2 and f"the proxy {proxy} answered 407" in said and "hidden" not in said
        assert sender.run("https://billing.test/hook", *trust, https_proxy=f"http://ann:p%40ss@{proxy}/") == (0, "")
        assert set(asked) == {"billing.test:443"} and seen[0].headers["Host"] == "billing.test" and "Proxy-Authorization" not in seen[0].headers
        asked.clear()
        sender.notify("b")
        assert sender.run(f"https://{HOST}:{port}/hook", *trust, HTTPS_PROXY=proxy, NO_PROXY="a.test, 127.0.0.0/8") == (0, "")
        assert accepted(seen) == ["a", "b"] and asked == []


def test_http_goes_through_the_proxy(sender: Sender) -> None:
    sender.notify("a")
    with receiver(lambda _: 204) as (port, seen):
        assert sender.run("http://billing.test/hook?a=1", http_proxy=f"{HOST}:{port}") == (0, "")
        assert [one.path for one in seen] == ["http://billing.test/hook?a=1"]


def test_an_untrusted_certificate_names_the_flag(sender: Sender, tls: ssl.SSLContext, tmp_path: pathlib.Path) -> None:
    sender.notify("a")
    with receiver(lambda _: 204, tls) as (port, seen):
        code, said = sender.run(f"https://{HOST}:{port}/")
        assert code == 2 and "--post-ca" in said and seen == []
        assert sender.run(f"https://{HOST}:{port}/", SSL_CERT_FILE=str(tmp_path / "root")) == (0, "")


@pytest.mark.parametrize("bundle", ["ssl/certs/ca-certificates.crt", "pki/tls/certs/ca-bundle.crt", "ssl/ca-bundle.pem", "ssl/cert.pem"])
def test_the_roots_of_other_systems_are_found(sender: Sender, tls: ssl.SSLContext, tmp_path: pathlib.Path, bundle: str) -> None:
    if subprocess.run(["unshare", "-rm", "true"], check=False).returncode:
        pytest.skip("no mount namespace can be made")
    (tmp_path / "etc" / bundle).parent.mkdir(parents=True)
    (tmp_path / "etc" / bundle).write_text((tmp_path / "root").read_text())
    other_system: Any = ("unshare", "-rm", "sh", "-c", 'mount -t tmpfs none /usr/lib/ssl; mount --bind "$0" /etc && exec "$@"', tmp_path / "etc")
    sender.notify("a")
    with receiver(lambda _: 204, tls) as (port, seen):
        assert sender.run(f"https://{HOST}:{port}/", within=other_system)[0] == 0 and accepted(seen) == ["a"]
