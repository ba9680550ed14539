"""All clients understand redis:// and rediss://, refuse other addresses at the start, and print no password."""

import pathlib
import subprocess
import urllib.parse
from collections.abc import Iterator

import pytest
from lib import language_drivers
from lib.decisions import peek
from lib.language_drivers import Driver
from lib.nodes import BRIGADE, HOST, PATIENCE, Node, cluster, free_ports, until
from test_outdated_nodes import token_of, write_users

PATIENT_MS = int(1000 * PATIENCE)
PASSWORD = "".join(f"%{byte:02x}" for byte in token_of("shop").encode())
BAD = ["", "localhost", "localhost:0", "localhost:65536", "local host:1", "http://localhost:1", ":hunter@localhost:1", "user:hunter:1",
       "redis://:hunter", "redis://hunter@localhost", "redis://:hunter,2@localhost", "redis://:hunter%@localhost", "redis://:hunter@localhost/1",
       "redis://localhost?password=hunter", "localhost:1,password=hunter"]


@pytest.fixture(scope="module", params=language_drivers.DRIVERS)
def language(request: pytest.FixtureRequest) -> str:
    if not language_drivers.is_installed(request.param):
        pytest.skip(f"{request.param} is not installed")
    language_drivers.build()
    return str(request.param)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    made = tmp_path_factory.mktemp("secrets")
    subprocess.run([BRIGADE, "keys", "new", made / "keys"], stdout=subprocess.DEVNULL, check=True)
    (made / "ca.pem").write_bytes(subprocess.check_output([BRIGADE, "keys", "ca", made / "keys"]))
    write_users(made / "users", ["operate", "decide"], {"shop": {}})
    return made


@pytest.fixture(scope="module")
def node(folder: pathlib.Path) -> Iterator[Node]:
    with cluster(1, "--shards", "1", "--keys", folder / "keys", "--tls", "optional", "--users", folder / "users",
                 limits="limits: [{name: web, rate: 1000/s, burst: 1000}]") as (started,):
        until(lambda: peek(started, "web")[0], "the limit is served")
        yield started


def start(language: str, log: pathlib.Path) -> Driver:
    with log.open("w") as file:
        return language_drivers.start(language, file)


def test_a_url_has_the_token(language: str, node: Node, tmp_path: pathlib.Path) -> None:
    client, address = start(language, tmp_path / "log"), f"{HOST}:{node.redis[1]}"
    closed = f"redis://:hunter@{HOST}:{free_ports(1)[0]}"
    for options in ({"nodes": f" REDIS://{address}/"}, {"nodes": f"redis://default:{PASSWORD}@{address}/0"},
                    {"nodes": [closed], "fallback": f"redis://:{PASSWORD}@{address}"},
                    {"nodes": f"redis://:hunter@{address}", "token": urllib.parse.unquote(PASSWORD)}):
        client.do("open", timeout_ms=PATIENT_MS, **options)
        assert client.do("acquire", limit="web")["node"] == address
    client.do("open", nodes=f"redis://:hunter@{address}", timeout_ms=PATIENT_MS)
    assert client.do("acquire", limit="web")["request_error"] == "WRONGPASS"
    client.do("open", nodes=closed)
    assert not client.do("peek", limit="web")["decided"]
    client.end()
    log = (tmp_path / "log").read_text()
    assert "no node decided" in log and "hunter" not in log


def test_rediss_checks_the_certificate(language: str, node: Node, folder: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for is_trusted in (False, True):
        for name in ("SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS") * is_trusted:
            monkeypatch.setenv(name, str(folder / "ca.pem"))
        if is_trusted and language == "java":
            subprocess.run(["keytool", "-importcert", "-noprompt", "-file", "ca.pem", "-keystore", "trusted", "-storepass", "public"],
                           cwd=folder, check=True)
            monkeypatch.setenv("JAVA_TOOL_OPTIONS", f"-Djavax.net.ssl.trustStore={folder}/trusted -Djavax.net.ssl.trustStorePassword=public")
        client = language_drivers.start(language)
        for own in (None, str(folder / "ca.pem")):
            client.do("open", nodes=f"rediss://{HOST}:{node.redis[1]}", timeout_ms=PATIENT_MS, tls_ca=own)
            assert client.do("peek", limit="web")["decided"] == bool(is_trusted or own)
        client.end()


def test_the_fallback_alone_can_have_tls(language: str, node: Node, folder: pathlib.Path) -> None:
    """No client trusts the fallback's certificate without the option."""
    with cluster(1, "--shards", "1", limits="limits: [{name: web, rate: 1000/s}]") as (plain,):
        own, fallback, client = f"{HOST}:{plain.redis[1]}", f"{HOST}:{node.redis[1]}", language_drivers.start(language)
        until(lambda: peek(plain, "web")[0], "the limit is served")
        client.do("open", nodes=own, fallback=f"rediss://{fallback}", fallback_ca=str(folder / "ca.pem"), timeout_ms=PATIENT_MS)
        assert client.do("peek", limit="web")["node"] == own
    assert client.do("peek", limit="web")["node"] == fallback
    client.end()


def test_only_a_bad_address_is_refused(language: str, tmp_path: pathlib.Path) -> None:
    """Creating a client opens no connection."""
    client = start(language, tmp_path / "log")
    client.do("open", nodes="my_node.test.:1, bücher.test:1,[::1]:01,[fe80::1%lo]:1,redis:1,redis://localhost,rediss://[::1]/0")
    if language not in ("go", "java"):
        client.do("open", nodes="::1:1")
    client.end()
    for address in BAD:
        client = start(language, tmp_path / "log")
        with pytest.raises(AssertionError, match="ended with"):
            client.do("open", nodes=address)
        client.end()
        log = (tmp_path / "log").read_text()
        assert "expected HOST:PORT" in log and "hunter" not in log, address
