"""Tests the limits of shop.py against a node of its own: python3 -m pytest test_shop.py"""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from brigade import Client
from shop import create_app


@pytest.fixture
def client(tmp_path: Path) -> Iterator[Client]:
    command = ["brigade", "node", "--data", str(tmp_path / "node"), "--shards", "1",
               "--peer", "127.0.0.1:0", "--redis", "127.0.0.1:0", "--http", "127.0.0.1:0"]
    env = {"PATH": os.environ["PATH"]}  # without the BRIGADE_ settings of your real cluster
    with subprocess.Popen(command, env=env, stderr=subprocess.PIPE, text=True) as node:
        try:
            assert node.stderr
            line = next(line for line in node.stderr if line.startswith("ready "))
            ready = dict(word.split("=") for word in line.split()[1:])
            subprocess.run(["brigade", "limit", "apply", "limits.yaml", "--node", ready["http"]], env=env, check=True)
            with Client(ready["redis"], timeout_ms=10_000, undecided="refuse") as client:
                yield client
        finally:
            node.kill()


def test_the_third_export_is_refused(client: Client) -> None:
    visitor = create_app(client).test_client()
    assert [visitor.get("/export").status_code for _ in range(3)] == [200, 200, 429]
    assert visitor.get("/").status_code == 200
