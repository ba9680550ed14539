"""The gate of every language keeps the order of gate_traces.yaml, and that of a plain model in random traces."""

import collections
import dataclasses
import itertools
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
WAIT = 3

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
        if found := re.fullmatch(r"(([a-z]+)\d)([bc]?)(?:@(\w+))?( low)?", step):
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
class Request:
    name: str
    customer: str
    rank: int
    has_begun: bool
    since: float = -math.inf
    has_jumped: bool = False


@dataclasses.dataclass(eq=False)
class Checkout:
    name: str
    request: Request
    until: float = math.inf
    line_since: int = 0  # when its customer began to wait in its class
    first_since: float = math.inf  # when it was put before the others
    is_recent: bool = False
    is_counted: bool = False
    is_admitted: bool = False


class Model:
    """Protocol 16.8, with one list that is searched at every step."""

    def __init__(self, places: int) -> None:
        self.places, self.present, self.clock = places, list[Checkout](), itertools.count()
        self.joined_at = self.overload_ends = -math.inf
        self.bulk_went_last = False
        self.period_began, self.entered, self.pace = 0.0, 0, math.inf

    def holders(self) -> list[Checkout]:
        return [one for one in self.present if one.is_admitted]

    def waiters(self) -> list[Checkout]:
        return [one for one in self.present if not one.is_admitted]

    def newcomers(self) -> list[Checkout]:
        loads = collections.Counter(one.request.customer for one in self.present)
        return sorted((one for one in self.waiters() if not one.request.has_begun),
                      key=lambda one: (one.request.rank, loads[one.request.customer], one.line_since))

    def is_hurried(self, request: Request) -> bool:
        return self.joined_at < self.overload_ends and self.joined_at < request.since + WAIT

    def outranks_newcomers(self, request: Request) -> bool:
        loads = collections.Counter(one.request.customer for one in self.present)
        others = [(one.request.rank, loads[one.request.customer]) for one in self.newcomers()]
        return bool(others) and self.joined_at < request.since + WAIT and (request.rank, loads[request.customer] + 1) < min(others)

    def join(self, new: Checkout, now: float) -> None:
        request, self.joined_at = new.request, now
        if not self.waiters():
            self.period_began, self.entered, self.pace = now, 0, math.inf
        elif now - self.period_began > WAIT:
            self.period_began, self.entered, self.pace = now, 0, self.entered * WAIT / (now - self.period_began)
        if sum(one.is_counted for one in self.waiters()) > self.pace:
            self.overload_ends = now + WAIT
        if not request.has_begun:
            is_short = now < self.overload_ends and 2 * sum(one.is_recent for one in self.holders()) > len(self.holders())
            request.since, new.until = now, now + (WAIT / 3 if is_short else WAIT)
            line = [one for one in self.newcomers() if (one.request.customer, one.request.rank) == (request.customer, request.rank)]
            new.line_since = line[0].line_since if line else next(self.clock)
        elif self.is_hurried(request) or self.outranks_newcomers(request):
            new.first_since = next(self.clock)
        elif any(one.request is request for one in self.holders()) and len(self.holders()) >= self.places and not request.has_jumped:
            new.first_since, request.has_jumped = next(self.clock), True
        new.is_recent = now < request.since + WAIT
        new.is_counted = new.is_recent and all(one.request is not request for one in self.waiters())
        self.present.append(new)

    def serve(self) -> list[str]:
        woken = []
        while self.waiters() and len(self.holders()) < self.places:
            chosen = min(self.waiters(), key=lambda one: one.first_since)
            is_bulk = chosen.request.has_begun and chosen.first_since == math.inf and not chosen.is_counted
            self.bulk_went_last, yields = is_bulk, is_bulk and self.bulk_went_last and self.newcomers()
            if yields or not chosen.request.has_begun:
                self.bulk_went_last = False
                chosen = self.newcomers()[0]
                self.entered, chosen.request.has_begun = self.entered + 1, True
                for one in self.waiters():
                    if one.request is chosen.request and self.is_hurried(one.request):
                        one.first_since = next(self.clock)
            chosen.is_admitted = True
            woken.append(f"+{chosen.name}")
        return woken

    def leave(self, gone: Checkout) -> None:
        self.present.remove(gone)
        if not gone.request.has_begun and self.pace < math.inf and self.joined_at - gone.request.since > WAIT / 3:
            self.overload_ends = self.joined_at + WAIT

    def refuse(self, refused: list[Checkout]) -> list[str]:
        for one in refused:
            self.present.remove(one)
            self.overload_ends = self.joined_at + WAIT
        return [f"-{one.name}" for one in refused]


def random_trace(seed: int, most: int = 16) -> Trace:
    dice, model, now, requests = random.Random(seed), Model(3), 0.0, list[Request]()
    trace = [(f"gate db {model.places} {most}", "")]
    for number in range(4000):
        refused, draw = [], dice.random() + 0.15 * math.sin(number / 100)  # the queue grows and empties
        if draw < 0.4 or not model.present:
            if not requests or dice.random() < 0.6:
                customer, rank = dice.choice(["ann", "ann", "ann", "bob", "bob", f"c{number}"]), dice.choice([-1, 0, 0, 0, 0, 1, 1, 2])
                requests.append(request := Request(f"r{number}", customer, max(rank, 0), has_begun=rank < 0))
                trace.append((f"request {request.name} {customer} {request.rank} {int(request.has_begun)}", ""))
            else:
                request = dice.choice(requests[-4:] + [one.request for one in model.holders()])
            model.join(Checkout(f"t{number}", request), now)
            step, refused = f"join t{number} {request.name} db", model.newcomers()[-1:] if len(model.waiters()) > most else []
        elif draw < 0.8:
            model.leave(gone := dice.choice([one for one in model.present if one.is_admitted or dice.random() < 0.05]))
            step = f"leave {gone.name}"
        elif draw < 0.805:
            step, refused = "room db", model.newcomers()[-1:]
        elif draw < 0.81:
            places, model.places = model.places, dice.randint(2, 4)
            step = f"grow db {model.places - places}"
        else:
            now += dice.choice([0.125, 0.25, 0.5])
            step, refused = f"time {now}", [one for one in model.waiters() if not one.request.has_begun and one.until <= now]
        trace.append((step, " ".join(model.refuse(refused) + model.serve())))
    return trace


@pytest.mark.parametrize("seed", range(3))
def test_a_random_trace(player: list[object], seed: int) -> None:
    trace = random_trace(seed)
    assert min(sum(sign in woken for _, woken in trace) for sign in "+-") > 100
    assert played(player, trace) == trace
