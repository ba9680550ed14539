"""Notices on real nodes: once for each threshold, kept through crashes and backups, and delivered at least once."""

import concurrent.futures
import contextlib
import http.server
import json
import os
import pathlib
import signal
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from lib.nodes import BRIGADE, HOST, PATIENCE, ask, cluster, until

LIMITS = """limits:
  - {name: calls, per: key, mode: shared, window: year, burst: 100, overage: 50, notify_at: [80%, 100%, 150%]}
  - {name: exact, per: key, window: year, burst: 100, overage: 50, notify_at: [80%, 100%, 150%], mode: strict}
  - {name: hidden, per: key, window: year, burst: 100, notify_at: 100%, keep_keys: false}
"""


def notices(node: Any, *words: str) -> list[dict[str, Any]]:
    return [one for line in node.cli("notices", "--json", *words).splitlines() for one in json.loads(line)["notices"]]


def reached(node: Any, *words: str) -> list[tuple[str, int]]:
    return [(one["key"], one["percent"]) for one in notices(node, *words)]


@contextlib.contextmanager
def receiver(failures: int) -> Iterator[tuple[str, list[tuple[str, Any]]]]:
    """Its URL, and the token and body of what it has accepted. It answers 500 so often first."""
    accepted: list[tuple[str, Any]] = []
    statuses = iter([500] * failures)

    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body, status = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), next(statuses, 204)
            if status == 204:
                accepted.append((self.headers["Authorization"], body))
            self.send_response(status)
            self.end_headers()

    with http.server.HTTPServer((HOST, 0), Hook) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://{HOST}:{server.server_port}/hook?a=1", accepted
        server.shutdown()


def test_each_threshold_gives_one_notice(tmp_path: pathlib.Path) -> None:
    cursor = ("--cursor-file", str(tmp_path / "cursor"))
    with cluster(3, "--shards", "4", limits=LIMITS) as (first, second, _):
        for limit in ("calls", "exact"):
            first.cli("acquire", limit, "--key", "ann", "--cost", "79")
            assert reached(second, *cursor) == []
            held = ask(first, {"limit": limit, "key": "ann", "cost": 5, "reserve": True})[2]["reservation"]
            second.cli("settle", held, "0")
            second.cli("acquire", limit, "--key", "ann", "--cost", "1")
            assert reached(first, *cursor) == [("ann", 80)]
            first.cli("acquire", limit, "--key", "ann", "--cost", "70")
            assert reached(second, *cursor) == [("ann", 100), ("ann", 150)]
        for cost, code, wanted in ((60, 0, []), (60, 1, []), (35, 0, []), (6, 1, [(None, 100)]), (6, 1, [(None, 100)])):
            assert first.run("acquire", "hidden", "--key", "secret", "--cost", str(cost))[0] == code
            assert reached(second, "hidden") == wanted
        assert "100% reached, 95 of 100 used" in first.cli("notices", "hidden")
        for words, error in ((("nosuch",), "nosuch"), (("--after", "1-2"), "after"), (("--post", "http://a"), "--cursor-file"),
                             (("--post", "", *cursor), "--post"), (("--post", "ftp://a", *cursor), "URL"),
                             (("--cursor-file", str(tmp_path / "no/file")), "--cursor-file")):
            code, _, said = first.run("notices", *words)
            assert code != 0 and error in said
        before = notices(first, "exact")
        assert len(reached(first, *cursor)) == 1
        first.cli("backup", str(tmp_path / "backup"))
    for shards, again in (("4", 0), ("3", 7)):
        with cluster(1, "--shards", shards) as (node,):
            node.cli("restore", str(tmp_path / "backup"))
            assert notices(node, "exact") == before
            assert len(reached(node, *cursor)) == again
            node.cli("acquire", "calls", "--key", f"new{shards}", "--cost", "80")
            assert reached(node, *cursor) == [(f"new{shards}", 80)]


@pytest.mark.parametrize("limit", ["calls", "exact"])
def test_a_follower_delivers_every_notice_through_a_crash(limit: str, tmp_path: pathlib.Path) -> None:
    keys = [f"k{number}" for number in range(24)]
    (tmp_path / "token").write_text("secret\n")
    with cluster(3, limits=LIMITS) as (first, second, _), receiver(failures=2) as (url, accepted):
        def use_up(key: str) -> None:
            until(lambda: ask(second, {"limit": limit, "key": key, "cost": 5})[0] == 429, f"{key} is used up")

        follower = subprocess.Popen([BRIGADE, "notices", "--follow", "--post", url, "--post-token-file", tmp_path / "token",
                                     "--cursor-file", tmp_path / "cursor"], env={**os.environ, "BRIGADE_NODE": first.http})
        try:
            with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
                users = [pool.submit(use_up, key) for key in keys]
                until(lambda: first.get("/v1/notices")["notices"], "a key has reached a threshold")
                first.end(signal.SIGKILL)
                first.start()
                for user in users:
                    user.result()
            until(lambda: second.run("notices")[0] == 0, "every shard has a leader")
            listed = notices(second)
            assert sorted((one["key"], one["percent"]) for one in listed if one["percent"] <= 100) == sorted(
                (key, percent) for key in keys for percent in (80, 100))
            until(lambda: {one["id"] for _, one in accepted} == {one["id"] for one in listed}, "all are delivered")
            assert {token for token, _ in accepted} == {"Bearer secret"}
        finally:
            follower.terminate()
            follower.wait(PATIENCE)


def test_a_reader_that_fell_behind_is_told(tmp_path: pathlib.Path) -> None:
    cursor = ("--cursor-file", str(tmp_path / "cursor"))
    thresholds = ", ".join(f"{percent}%" for percent in range(1, 9))
    with cluster(1, "--shards", "1", limits=f"limits: [{{name: a, per: key, window: year, burst: 100, notify_at: [{thresholds}]}}]") as (node,):
        assert reached(node, *cursor) == []
        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            assert set(pool.map(lambda key: ask(node, {"limit": "a", "key": str(key), "cost": 50})[0], range(2100))) == {200}
        code, printed, said = node.run("notices", *cursor)
        assert code == 1 and "dropped before they were read" in said and len(printed.splitlines()) == 16_384
        assert reached(node, *cursor) == []
