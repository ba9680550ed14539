"""The public APIs of the clients' READMEs bill what they serve, and their middlewares take the same options."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

import pytest
from held_service import answers, would_admit
from nodes import HOST, LIBRARIES, PATIENCE, cluster, free_ports, until
from shown_commands import parts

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
}


@pytest.fixture(scope="module")
def nodes() -> Iterator[list[Any]]:
    if not all(map(shutil.which, ("node", "go"))) or not (LIBRARIES / "node_modules/fastify").exists():
        pytest.skip("needs node, go, and the libraries of tests/e2e/client_documents --install")
    with cluster(3, limits=LIMITS) as three:
        yield three


@contextlib.contextmanager
def running_example(name: str, nodes: list[Any]) -> Iterator[int]:
    """Its port. It runs in a folder of its own, with a copy of its client package."""
    language, file, changes = APPS[name]
    shown = parts((ROOT / f"clients/{language}/README.md").read_text())
    at = next(i for i, (_, text, *_) in enumerate(shown) if re.match(rf"(#|//) {file}\n", text))
    text, command, (port,) = shown[at][1], shown[at + 1][1].removesuffix("&"), free_ports(1)
    for old, new in [*changes, ("10.0.0.1:7421,10.0.0.2:7421,10.0.0.3:7421", ",".join(f"{HOST}:{node.redis[1]}" for node in nodes))]:
        assert old in text, old
        text = text.replace(old, new)
    with tempfile.TemporaryDirectory(dir=LIBRARIES) as folder:  # Node looks for libraries in the folders above a program
        home = pathlib.Path(folder)
        shutil.copytree(ROOT / f"clients/{language}", home / "node_modules/brigade-client")
        (home / "go.mod").write_text("module shop\ngo 1.19\nrequire brigade v0.0.0\nreplace brigade => ./node_modules/brigade-client\n")
        (home / file).write_text(text.replace("8000", str(port)))
        command = re.sub("^(python3 -m |(?=uvicorn))", f"{sys.executable} -m ", command.replace("8000", str(port)))
        server = subprocess.Popen(["bash", "-c", f"exec {command}"], cwd=home, start_new_session=True, env={
            **os.environ, "PYTHONPATH": f"{home}/node_modules/brigade-client:{LIBRARIES}/python", "GOPROXY": "off",
            "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"})
        try:
            until(lambda: server.poll() is not None or answers(port, "/health"), f"{name} is up")
            yield port
        finally:
            os.killpg(server.pid, signal.SIGKILL)
            server.wait()


def visit(port: int, key: str, path: str = "/", method: str = "GET", **more: str) -> tuple[int, Any, bytes]:
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE)) as connection:
        connection.request(method, path, headers={"X-Api-Key": key, **more})
        reply = connection.getresponse()
        return reply.status, reply.headers, reply.read()


def used(node: Any, key: str) -> float:
    return sum(one["used"] for one in json.loads(node.cli("usage", "calls", "--json"))["keys"] if one["key"] == key)


@pytest.mark.parametrize("name", APPS)
def test_what_is_billed_equals_what_is_served(nodes: list[Any], name: str) -> None:
    with running_example(name, nodes) as port, concurrent.futures.ThreadPoolExecutor(8) as pool:
        status, headers, _ = visit(port, name)
        assert status == 200 and re.fullmatch(r'"pace";q=1000000;w=\d+, "calls";q=60;w=\d+, "busy";q=2;qu="concurrent-requests"',
                                              headers["RateLimit-Policy"])
        assert [visit(port, name, priority=unknown)[0] for unknown in ("x", "x" * 200)] == [429, 429]
        served = 1 + sum(status == 200 for status, _, _ in pool.map(lambda _: visit(port, name), range(100)))
        until(lambda: used(nodes[0], name) == 2 * served and would_admit(nodes[1], "busy", name), "all is settled")
        while (refused := visit(port, name))[0] == 200 or refused[1]["Brigade-Reason"] == "no_slot":
            served += refused[0] == 200
        until(lambda: used(nodes[0], name) == 2 * served, "all is settled")
        status, headers, body = refused
        assert (status, headers["Brigade-Limit"], headers["Brigade-Reason"], json.loads(body)) == (429, "calls", "empty", {"why": "empty"})
        assert int(headers["Retry-After"]) > 0 and '"calls";r=' in headers["RateLimit"] and "json" in headers["Content-Type"]
        for path, method, is_skipped in (("/health?a=1", "GET", True), ("/", "OPTIONS", name not in ("django", "go")), ("/healthy", "GET", False)):
            assert ("RateLimit" not in visit(port, name, path, method)[1]) == is_skipped
