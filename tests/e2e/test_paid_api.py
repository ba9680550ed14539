"""docs/billing.md does what it shows on three nodes, and its export is exact across a month's end and a crash."""

import concurrent.futures
import contextlib
import csv
import itertools
import os
import pathlib
import re
import signal
import subprocess
import threading
from typing import Any

import pytest
from lib.nodes import BRIGADE, PATIENCE, ask, cluster, until
from lib.shifted_clock import ShiftedClock, can_shift, unix_time
from lib.shown_commands import RESERVATION, missing_line, parts, shown_file

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/billing.md"
MIDNIGHT = unix_time("2027-02-01T00:00:00")
CLOCK_LAG = 2  # seconds: a node reads its wall clock once a second
CUSTOMERS = [f"customer{number}" for number in range(12)]


def follow(text: str, nodes: list[Any], folder: pathlib.Path) -> None:
    """Runs the page's commands, each at another node."""
    reservation = ""
    for (kind, shown, *wanted), node in zip(parts(text), itertools.cycle(nodes)):
        if kind == "$":
            command = re.sub(RESERVATION, reservation, shown).replace("localhost:7422", node.http).replace("brigade", BRIGADE, 1)
            if "notices.cursor" in command:  # it fails while a shard is between leaders
                command = f"until rm -f notices.cursor && told=$({command}); do sleep 0.1; done; echo \"$told\""
            done = subprocess.run(["bash", "-c", command], cwd=folder, env={**os.environ, "BRIGADE_NODE": node.http},
                                  capture_output=True, text=True, timeout=PATIENCE, check=False)
            listed = "".join(line for line in done.stdout.splitlines(keepends=True) if '"customer' not in line)
            assert done.returncode == 0 and missing_line(wanted[0], listed) is None, done
            reservation = next(iter(re.findall(r", reservation (\S+)", done.stdout)), reservation)
        elif name := shown_file(shown):
            (folder / name).write_text(shown)


def serve(key: str, nodes: list[Any], clock: ShiftedClock, stop: threading.Event, served: list[tuple[float, float]]) -> None:
    """Repeats each request until it is decided, and notes between which times it was admitted."""
    turns = itertools.cycle(nodes)
    while not stop.is_set():
        begun, body = clock.now(), {"limit": "calls", "key": key, "id": str(len(served))}

        def is_admitted(body: dict[str, str] = body) -> bool:
            with contextlib.suppress(OSError, ValueError):
                status, _, answer = ask(next(turns), body)
                assert status in (200, 503), answer
                return bool(status == 200)
            return False

        until(is_admitted, f"{key} is served")
        served.append((begun, clock.now()))
        stop.wait(0.01)


def bill(node: Any, period: str) -> dict[str, dict[str, str]]:
    return {line["key"]: line for line in csv.DictReader(node.cli("usage", "calls", "--period", period, "--csv").splitlines())}


def end_the_month(nodes: list[Any], clock: ShiftedClock) -> dict[str, list[tuple[float, float]]]:
    """Serves CUSTOMERS across midnight, and kills the node that leads most shards just before it."""
    served: dict[str, list[tuple[float, float]]] = {key: [] for key in CUSTOMERS}
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(CUSTOMERS)) as pool:
        servers = [pool.submit(serve, key, nodes, clock, stop, served[key]) for key in CUSTOMERS]
        try:
            until(lambda: all(len(times) > 20 for times in served.values()), "all are served in January")
            leaders = [shard["leader"] for shard in nodes[0].get("/v1/shards")["shards"]]
            victim = max(nodes, key=lambda node: leaders.count(node.name))
            clock.set("2027-01-31T23:59:57")
            until(lambda: clock.now() > MIDNIGHT - 0.5, "the month is about to end")
            victim.end(signal.SIGKILL)
            until(lambda: all(times[-1][0] > MIDNIGHT + CLOCK_LAG + 1 for times in served.values()), "all are served in February")
            victim.start()
            victim.await_ready()
        finally:
            stop.set()
        for server in servers:
            server.result()
    return served


def test_the_page_runs_from_signup_to_the_export(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    if not can_shift(BRIGADE):
        pytest.skip("the clock of a static program cannot be shifted")
    clock = ShiftedClock(tmp_path, "2027-01-17T12:00:00")
    for name, value in clock.environment.items():
        monkeypatch.setenv(name, value)
    january, _, rest = PAGE.read_text().partition("On 1 February")
    first_export, _, second_export = rest.partition("On 17 February")
    assert [len(parts(text)) for text in (first_export, second_export)] == [1, 1] and len(parts(january)) > 12
    with cluster(3) as nodes:
        follow(january, nodes, tmp_path)
        for number, key in enumerate(CUSTOMERS):
            nodes[0].cli("plan", "set", key, "business", *(["--time-zone", "UTC"] if number % 2 else []))
        served = end_the_month(nodes, clock)
        follow(first_export, nodes, tmp_path)
        before, after = bill(nodes[1], "previous"), bill(nodes[2], "current")
        assert set(before) == {"globex", *CUSTOMERS}
        for key, times in served.items():
            used = [int(lines[key]["used"]) for lines in (before, after)]
            assert sum(used) == len(times), key
            assert used[0] >= sum(ended < MIDNIGHT - CLOCK_LAG for _, ended in times) > 0
            assert used[1] >= sum(begun > MIDNIGHT + CLOCK_LAG for begun, _ in times) > 0
            assert [before[key][name] for name in ("period_ends", "error")] == ["2027-02-01T00:00:00Z", "0"]
        clock.set("2027-02-17T12:00:00")
        # Each shard's leader dates a change of the calendar by its own clock.
        until(lambda: clock.now() > unix_time("2027-02-17T12:00:00") + CLOCK_LAG + 1, "every node has read the clock")
        for node in nodes:
            until(lambda node=node: "acme" in node.run("usage", "calls", "--period", "previous", "--csv")[1], "Acme's month has ended")
        follow(second_export, nodes, tmp_path)
        nodes[0].cli("limit", "apply", "-", "--yes", stdin=(tmp_path / "limits.yaml").read_text().replace("window: month", "window: month\n    starts_on: 9"))
        assert set(bill(nodes[1], "previous")) == {"acme"}, "January must not be billed again under other dates"
