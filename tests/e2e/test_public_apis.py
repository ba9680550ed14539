"""The public APIs of the clients' READMEs bill their customers what they serve, also through a browser, and their middlewares take
the same options."""

import concurrent.futures
import contextlib
import csv
import http.client
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from lib import java_programs
from lib.browser import CHROMIUM, browser
from lib.frameworks import INSTALLED, REASON
from lib.held_service import HeldService, answers, would_admit
from lib.nodes import HOST, LIBRARIES, PATIENCE, cluster, free_ports, until
from lib.shown_commands import parts, shown_file
from lib.skips import skip_part

ROOT = pathlib.Path(__file__).resolve().parents[2]
QUOTA = 60
LIMITS = f"""limits:
  - {{name: pace, per: key, rate: 1/d, burst: 1000000}}
  - {{name: calls, per: key, window: year, burst: {QUOTA}, mode: strict}}
  - {{name: busy, per: key, in_flight: 2}}
"""
PYTHON = [('Limit("calls", customer)', ('Limit("calls", customer, cost=lambda request: 5, used=lambda request: 2, '
           'priority=lambda request: request.headers.get("priority"))'))]
NODE = [("{name: 'calls', key: customer}", "{name: 'calls', key: customer, cost: () => 5, used: async () => 2, priority: (request) => request.headers.priority}"),
        ("limits, skip:", "limits, refusal: (request, {reason}) => ({why: reason}), skip:"), ("7421')", "7421', {timeoutMs: 60000})")]
# The README, the example's file, and the changes that give it a settled cost, a body for refusals and patience.
APPS = {
    "fastapi": ("python", "fast_shop.py", [*PYTHON, ('7421")', '7421", timeout_ms=60000)'),
                                           ("skip=", 'refusal=lambda request, told: {"why": told.reason}, skip=')]),
    "django": ("python", "django_shop.py", [*PYTHON, ('7421")', '7421", timeout_ms=60000)'),
                                            ('"skip":', '"refusal": lambda request, told: {"why": told.reason}, "skip":')]),
    "express": ("node", "shop.mjs", NODE),
    "fastify": ("node", "fastify_shop.mjs", NODE),
    "go": ("go", "api.go", [
        ('"calls", Key: customer', ('"calls", Key: customer, Reserve: true, Cost: func(*http.Request) float64 { return 5 }, '
         'Priority: func(r *http.Request) string { return r.Header.Get("Priority") }')),
        ('fmt.Fprintln(w, "hello")', 'brigadehttp.SetUsed(r, "calls", 2); fmt.Fprintln(w, "hello")'),
        ("Skip:", 'Refusal: func(_ *http.Request, told brigade.Decisions) any { return map[string]string{"why": told.Reason} }, Skip:'),
        ("brigade.Options{}", "brigade.Options{TimeoutMs: 60000}")]),
    "spring": ("java", "pom.xml", [
        ("calls, key: user", 'calls, key: user, cost: 5, reserve: true, priority: "header:Priority"'),
        ("  filter:", "  timeout-ms: 60000\n  filter:\n    x-ratelimit: true\n    proxies: 1"), ("[/health]", "[/health, /static/**]"),
        ("busy, key: user", "busy, key: user, skip: [/quick]"),
        ("\nbrigade:", "\nserver.forward-headers-strategy: ${STRATEGY:framework}\nbrigade:"),
        ("String hello() {", """java.util.concurrent.Callable<String> later(jakarta.servlet.http.HttpServletRequest request) {
            return () -> hello(request);
        }

        @org.springframework.context.annotation.Bean
        brigade.servlet.Refusal refusal() {
            return (request, response, told) -> {
                response.setContentType("application/json");
                response.getWriter().write("{\\"why\\": \\"" + told.reason() + "\\"}");
            };
        }

        @GetMapping("/blocking")
        String hello(jakarta.servlet.http.HttpServletRequest request) {
            brigade.servlet.RateLimitFilter.setUsed(request, "calls", 2);""")]),
}
JETTY = ("starter-webmvc</artifactId>", """starter-webmvc</artifactId>
    <exclusions><exclusion><groupId>*</groupId><artifactId>spring-boot-starter-tomcat</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-jetty</artifactId>""")
VARIANTS = {
    "flask": ("python", "flask_shop.py", [('limit="web"', 'limit="calls"'), ('7421")', '7421", timeout_ms=60000)')]),
    "jetty": ("java", "pom.xml", [*APPS["spring"][2], JETTY, ("proxies: 1", "proxies: ${PROXIES:1}")]),
}
# What makes sk_NAME the API key of the customer NAME.
CUSTOMERS = {"python": ("CUSTOMERS.get(", '(lambda key: (key or "").partition("sk_")[2])('),
             "node": ("customers.get(", "((key) => key?.split('sk_')[1])("),
             "go": ('customers[r.Header.Get("X-Api-Key")]',
                    'func() (name string) { fmt.Sscanf(r.Header.Get("X-Api-Key"), "sk_%s", &name); return }()'),
             "java": ("CUSTOMERS.get(", ('((java.util.function.UnaryOperator<String>) key -> key.startsWith("sk_") ? key.substring(3) : null)'
                                         ".apply("))}
# What makes each client refuse when no node decides.
REFUSING = {"python": ("=60000", '=60000, undecided="refuse"'), "node": (": 60000", ": 60000, undecided: 'refuse'"),
            "go": (": 60000", ": 60000, Undecided: brigade.Refuse"), "java": (": 60000", ": 60000\n  undecided: refuse")}


@pytest.fixture(scope="module")
def site() -> Iterator[pathlib.Path]:
    """A folder outside the checkout, with the installed clients. The frameworks are only linked: they have 12,000 files."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name).resolve()
        assert not folder.is_relative_to(ROOT), "TMPDIR must be outside the checkout"
        for libraries in ("python", "node_modules"):
            (folder / libraries).mkdir()
            for library in (LIBRARIES / libraries).glob("*"):
                (folder / libraries / library.name).symlink_to(library)
        if INSTALLED["java"]:
            subprocess.run([ROOT / "scripts/java_client", folder], check=True)
            subprocess.run(["mvn", "-B", "-q", "org.apache.maven.plugins:maven-install-plugin:3.2.0:install-file",
                            f"-Dfile={next(folder.glob('*.jar'))}"], cwd=folder, check=True,
                           env={**os.environ, **java_programs.own_repository(folder)})
        shutil.copytree(ROOT / "clients/go", folder / "go")
        subprocess.run([ROOT / "scripts/client_packages", folder], check=True)
        subprocess.run(["python3", "-m", "pip", "install", "--quiet", "--no-index", "--target", folder / "python",
                        *folder.glob("*.whl")], check=True)
        subprocess.run(["tar", "-xf", *folder.glob("*.tgz"), "-C", folder], check=True)  # npm would ask its registry about the frameworks
        (folder / "package").rename(folder / "node_modules/brigade-client")
        yield folder


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Any]]:
    with cluster(3, limits=LIMITS) as three:
        yield three


@pytest.fixture(scope="module")
def origin() -> str:
    """Of a web page that calls the APIs."""
    return f"http://{HeldService().address}"


@contextlib.contextmanager
def running_example(name: str, site: pathlib.Path, nodes: list[Any], origin: str = "https://app.example") -> Iterator[int]:
    """Its port. It runs in a folder of its own below `site`."""
    language, file, changes = (APPS | VARIANTS)[name]
    if not INSTALLED[language]:
        pytest.skip(REASON)
    readme, (port,) = (ROOT / f"clients/{language}/README.md").read_text(), free_ports(1)
    addresses = ",".join(f"{HOST}:{node.redis[1]}" for node in nodes)
    changes = [*changes, REFUSING[language], CUSTOMERS[language], ("https://app.example", origin),
               ("10.0.0.1:7421,10.0.0.2:7421,10.0.0.3:7421", addresses)]
    shown = parts(readme)
    at = next(i for i, (_, text, *_) in enumerate(shown) if shown_file(text) == file)
    command, applied = shown[at + 1][1].removesuffix("&"), set()

    def changed(text: str) -> str:
        text = text.replace("8000", str(port))
        for old, new in changes:
            applied.add(old if old in text else None)
            text = text.replace(old, new)
        return text

    with tempfile.TemporaryDirectory(dir=site) as folder:  # Node looks for libraries in the folders above a program
        home = pathlib.Path(folder)
        (home / "go.mod").write_text("module shop\ngo 1.27\nrequire brigade v0.0.0\nreplace brigade => ../go\n")
        (home / file).write_text(changed(shown[at][1]))
        if language == "java":
            java_programs.write_spring_example(home, changed)
        assert applied >= {old for old, _ in changes}
        command = re.sub("^(python3 -m |(?=uvicorn|flask))", f"{sys.executable} -m ", command.replace("8000", str(port)))
        server = subprocess.Popen(["bash", "-c", f"exec {command}"], cwd=home, start_new_session=True, env={
            **os.environ, "PYTHONPATH": str(site / "python"), "NODE_PATH": "", "GOPROXY": "off",
            "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false", **java_programs.own_repository(site)})
        try:
            until(lambda: server.poll() is not None or answers(port, "/health"), f"{name} is up", 600)  # it may be compiled first
            yield port
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGKILL)
            server.wait()


def visit(port: int, key: str, path: str = "/", method: str = "GET", **more: str) -> tuple[int, Any, bytes]:
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request(method, path, headers={"X-Api-Key": f"sk_{key}", **more})
        reply = connection.getresponse()
        return reply.status, reply.headers, reply.read()


def decided_visit(*where: Any, **more: str) -> tuple[int, Any, bytes]:
    """Repeats a visit that its node could not decide in time."""
    return until(lambda: (told := visit(*where, **more))[0] != 503 and told, "a visit is decided")


def used(node: Any, key: str) -> float:
    return sum(one["used"] for one in json.loads(node.cli("usage", "calls", "--json"))["keys"] if one["key"] == key)


@pytest.mark.parametrize("name", APPS)
def test_what_is_billed_equals_what_is_served(site: pathlib.Path, nodes: list[Any], origin: str, name: str) -> None:
    with running_example(name, site, nodes, origin) as port, concurrent.futures.ThreadPoolExecutor(8) as pool:
        status, headers, _ = decided_visit(port, name)
        assert status == 200 and re.fullmatch(r'"pace";q=1000000;w=\d+, "calls";q=60;w=\d+, "busy";q=2;qu="concurrent-requests"',
                                              headers["RateLimit-Policy"])
        assert [decided_visit(port, name, priority=unknown)[0] for unknown in ("x", "x" * 200)] == [429, 429]
        served = 1 + sum(status == 200 for status, _, _ in pool.map(lambda _: visit(port, name), range(100)))
        until(lambda: used(nodes[0], name) == 2 * served and would_admit(nodes[1], "busy", name), "all is settled")
        while (refused := decided_visit(port, name))[0] == 200 or refused[1]["Brigade-Reason"] == "no_slot":
            served += refused[0] == 200
        until(lambda: used(nodes[0], name) == 2 * served, "all is settled")
        status, headers, body = refused
        assert (status, headers["Brigade-Limit"], headers["Brigade-Reason"], json.loads(body)) == (429, "calls", "empty", {"why": "empty"})
        assert int(headers["Retry-After"]) > 0 and '"calls";r=' in headers["RateLimit"] and "json" in headers["Content-Type"]
        for path, is_skipped in (("/health?a=1", True), ("/healthy", False)):
            assert ("RateLimit" not in decided_visit(port, name, path)[1]) == is_skipped
        if name == "spring":
            assert (headers["X-RateLimit-Limit"], headers["X-RateLimit-Reset"]) == (str(QUOTA), headers["Retry-After"])
            assert "RateLimit" not in visit(port, name, "/static/a")[1]
            assert re.findall(r'"(\w+)"', decided_visit(port, "quick", "/quick")[1]["RateLimit"]) == ["pace", "calls"]
            a_visitor_cannot_choose_the_address(port)
        a_web_page_can_use_the_api(nodes, name, port, origin)
        no_call_is_billed_twice(nodes, name, port)


def test_a_web_page_can_use_flask(site: pathlib.Path, nodes: list[Any], origin: str) -> None:
    with running_example("flask", site, nodes, origin) as port:
        a_web_page_can_use_the_api(nodes, "flask", port, origin, cost=1)


def a_web_page_can_use_the_api(nodes: list[Any], name: str, port: int, origin: str, cost: int = 2) -> None:
    """It is on another origin, so each call has a preflight. An imitated one gets nothing."""
    key, statuses = f"{name}.page", []
    assert b"hello" not in visit(port, key, method="OPTIONS", **{"Origin": origin, "Access-Control-Request-Method": "GET"})[2]
    if CHROMIUM is None:
        skip_part("calls from a web page", "chromium is not installed")
        return

    def is_refused() -> bool:
        status, headers = page.fetch(f"http://{HOST}:{port}/?call={len(statuses)}", {"X-Api-Key": f"sk_{key}"})
        statuses.append(status)
        return status == 429 and int(headers["retry-after"]) > 60 and '"calls";r=' in headers["ratelimit"]

    with browser() as page:
        page.open(origin + "/status/200")
        until(lambda: page.run("origin") == origin, "the page is open")
        assert page.fetch(f"http://{HOST}:{port}/", {"X-Api-Key": "guessed"})[0] == 401
        until(is_refused, "the page reads a refusal")
    until(lambda: used(nodes[0], key) == cost * statuses.count(200) > 0, "only the calls are billed")
    assert not re.search(r'"-"|sk_|guessed', nodes[0].cli("usage", "calls", "--json"))


def a_visitor_cannot_choose_the_address(port: int) -> None:
    """Each visit is another customer's: one that finds its customer's slots taken is refused, and costs its address nothing."""
    forged = [decided_visit(port, f"forger-{port}-{number}", **{"X-Forwarded-For": f"198.51.100.{number}, 203.0.113.7"})
              for number in (1, 2)]
    assert [(status, headers["Brigade-Reason"]) for status, headers, _ in forged] == [(200, None)] * 2
    first, second = (int(re.findall(r'"pace";r=(\d+)', headers["RateLimit"])[0]) for _, headers, _ in forged)
    assert second == first - 1  # earlier crashes may have taken tokens from every key


def test_jetty_needs_the_number_of_proxies(site: pathlib.Path, nodes: list[Any], monkeypatch: Any, capfd: Any) -> None:
    monkeypatch.setenv("STRATEGY", "native")
    with running_example("jetty", site, nodes) as port:
        a_visitor_cannot_choose_the_address(port)
    monkeypatch.setenv("PROXIES", "0")
    with running_example("jetty", site, nodes) as port:
        assert not answers(port, "/health") and "the number of your proxies" in capfd.readouterr().out


def test_spring_does_not_count_proxies_that_its_server_has_removed(site: pathlib.Path, nodes: list[Any], monkeypatch: Any, capfd: Any) -> None:
    monkeypatch.setenv("STRATEGY", "native")
    with running_example("spring", site, nodes) as port:
        assert not answers(port, "/health") and "would trust what visitors write" in capfd.readouterr().out


def no_call_is_billed_twice(nodes: list[Any], name: str, port: int) -> None:
    """Each call has a key of its own. One that a crash keeps from being settled costs its reservation of 5."""
    keys, statuses, ended = (f"{name}-{number}" for number in itertools.count()), {}, threading.Event()
    leaders = [shard["leader"] for shard in nodes[0].get("/v1/shards")["shards"]]
    victim = max(nodes, key=lambda node: leaders.count(node.name))

    def call(lock: threading.Lock) -> None:
        while not ended.wait(0.01):
            with lock:
                key = next(keys)
            statuses[key] = visit(port, key, "/blocking" if name == "spring" else "/")[0]

    def serves_more() -> None:
        served = list(statuses.values()).count(200)
        until(lambda: list(statuses.values()).count(200) > served + 50, "calls are served")

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        lock = threading.Lock()
        callers = [pool.submit(call, lock) for _ in range(8)]
        try:
            serves_more()
            victim.end(signal.SIGKILL)
            serves_more()
        finally:
            ended.set()
    for caller in callers:
        caller.result()
    victim.start()
    victim.await_ready()
    listed = until(lambda: (told := nodes[0].run("usage", "calls", "--csv"))[0] == 0 and told[1], "all shards list their use")
    billed = {row["key"]: float(row["used"]) for row in csv.DictReader(listed.splitlines())}
    allowed = {200: (2, 5), 503: (0, 5), 429: (0,)}
    assert not {key: (status, billed.get(key, 0)) for key, status in statuses.items() if billed.get(key, 0) not in allowed[status]}
