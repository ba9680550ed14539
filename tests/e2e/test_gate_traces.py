"""The gate of every language keeps the order of gate_traces.yaml, and that of a plain model in random traces."""

import dataclasses
import math
import os
import pathlib
import random
import re
import subprocess
import sys

import pytest
import yaml
from lib import java_programs, language_drivers
from lib.language_drivers import ROOT

HERE = pathlib.Path(__file__).resolve().parent
PLAYERS = HERE / "gate_players"
TRACES = yaml.safe_load((HERE / "gate_traces.yaml").read_text())

Trace = list[tuple[str, str]]  # steps, and what each admits and refuses


@pytest.fixture(scope="module", params=["python", "node", "go", "java"])
def player(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> list[object]:
    if not language_drivers.is_installed(request.param):
        pytest.skip(f"{request.param} is not installed")
    folder = tmp_path_factory.mktemp("player")
    if request.param == "go":
        offline = {**os.environ, "GOPROXY": "off", "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"}
        subprocess.run(["go", "build", "-o", folder / "play", "."], cwd=PLAYERS, env=offline, check=True)
    if request.param == "java":
        subprocess.run(["javac", "-sourcepath", ROOT / "clients/java/src/main/java", "-d", folder, PLAYERS / "Play.java"], check=True)
    return {"python": [sys.executable, "-B", PLAYERS / "play.py"], "node": ["node", PLAYERS / "play.js"], "go": [folder / "play"],
            "java": ["java", *java_programs.QUICK, "-cp", folder, "brigade.Play"]}[request.param]


def played(player: list[object], trace: Trace) -> Trace:
    steps = [step for step, _ in trace]
    done = subprocess.run(player, input="\n".join(steps) + "\n", stdout=subprocess.PIPE, text=True, check=True,
                          env={**os.environ, "PYTHONPATH": str(ROOT / "clients/python")})
    return list(zip(steps, done.stdout.splitlines(), strict=True))


def spelled_out(short: list[str | dict[str, str]]) -> Trace:
    trace = [("gate db 1 4", ""), ("gate cache 1 4", "")]
    for one in short:
        step, woken = next(iter(one.items())) if isinstance(one, dict) else (one, "")
        if found := re.fullmatch(r"(([a-z]+)\d)(b?)(?:@(\w+))?( low)?", step):
            request, customer, again, gate, low = found.groups()
            trace += [] if again else [(f"request {request} {customer} {int(bool(low))} {int(customer == 'job')}", "")]
            step = f"join {request}{again} {request} {gate or 'db'}"
        trace.append(("room db" if step == "room" else step, woken))
    return trace


@pytest.mark.parametrize("name", TRACES)
def test_a_trace_of_the_table(player: list[object], name: str) -> None:
    trace = spelled_out(TRACES[name])
    assert played(player, trace) == trace


@dataclasses.dataclass(eq=False)
class Checkout:
    name: str
    customer: str
    rank: int
    until: float
    line_since: int  # when its customer began to wait in its class
    is_admitted: bool = False


def random_trace(seed: int, places: int = 3, most: int = 12) -> Trace:
    """Each request has one checkout. The model sorts all waiters at every step."""
    def in_order() -> list[Checkout]:
        return sorted((one for one in present if not one.is_admitted),
                      key=lambda one: (one.rank, one.until < math.inf and (sum(other.customer == one.customer for other in present), one.line_since)))

    dice, present, now, stands_since = random.Random(seed), list[Checkout](), 0.0, 0.0
    trace = [(f"gate db {places} {most}", "")]
    for number in range(3000):
        refused, draw = [], dice.random() + 0.15 * math.sin(number / 100)  # the queue grows and empties
        if draw < 0.45 or not present:
            customer, rank = dice.choice(["ann", "ann", "ann", "bob", "bob", f"c{number}"]), dice.choice([-1, 0, 0, 0, 0, 1, 1, 2])
            stands_since = stands_since if in_order() else now
            since = next((one.line_since for one in in_order() if (one.customer, one.rank) == (customer, rank)), number)
            present.append(Checkout(f"t{number}", customer, rank, math.inf if rank < 0 else now + (1 if now - stands_since > 3 else 3), since))
            trace.append((f"request r{number} {customer} {max(rank, 0)} {int(rank < 0)}", ""))
            step, refused = f"join t{number} r{number} db", in_order()[-1:] if len(in_order()) > most else []
        elif draw < 0.8:
            present.remove(gone := dice.choice([one for one in present if one.is_admitted or dice.random() < 0.05]))
            step = f"leave {gone.name}"
        elif draw < 0.83:
            step, refused = "room db", in_order()[-1:]
        else:
            now += dice.choice([0.125, 0.25, 0.5])
            step, refused = f"time {now}", [one for one in present if not one.is_admitted and one.until <= now]
        refused = [one for one in refused if one.until < math.inf]
        present = [one for one in present if one not in refused]
        admitted = in_order()[:places - sum(one.is_admitted for one in present)]
        for one in admitted:
            one.is_admitted = True
        trace.append((step, " ".join([*(f"+{one.name}" for one in admitted), *(f"-{one.name}" for one in refused)])))
    return trace


@pytest.mark.parametrize("seed", range(3))
def test_a_random_trace(player: list[object], seed: int) -> None:
    trace = random_trace(seed)
    assert min(sum(sign in woken for _, woken in trace) for sign in "+-") > 100
    assert played(player, trace) == trace
