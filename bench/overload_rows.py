"""Row 25: a service whose capacity changes, behind adaptive slots, an adaptive rate, a fixed rate, Envoy's adaptive
concurrency filter, and nothing. The five run at the same time, each with its own copy of the service and the same arrivals."""
import argparse
import concurrent.futures
import pathlib
import socket
import sys
from dataclasses import dataclass, replace

from busy_service import Stage
from envoy_rows import envoy_program
from measure import CannotRun, Line, median
from overload_trial import Route, Scenario, Score, run_trial
from servers import HOST, ROOT, Bench, Server, answers, await_true, free_ports

ROW = 25
LIMITERS = {"slots": "adaptive slots", "rate": "adaptive rate", "fixed": "fixed rate", "none": "no limiter", "envoy": "Envoy"}
LAG_MAX_MS = 300


@dataclass(frozen=True)
class Case:
    scenario: Scenario
    slots_goodput: float
    rate_goodput: float
    slots_p99_ms: float | None = None
    throttled: float | None = None


STEPS = (Stage(10, 16), Stage(12, 8), Stage(12, 16), Stage(12, 32))
QUOTAS = (Stage(10, 64, quota=160), Stage(12, 64, quota=80), Stage(12, 64, quota=160), Stage(12, 64, quota=320))
CASES = {
    "overload": Case(Scenario("workers change, 2.5x demand", 2.5, STEPS), 93, 72, slots_p99_ms=450),
    "steps": Case(Scenario("workers change, 0.8x demand", 0.8, STEPS), 96, 88, slots_p99_ms=450),
    "slower": Case(Scenario("latency triples", 0.7, (Stage(10, 16), Stage(30, 16, delay=0.2)), deadline=1), 94, 94),
    "healthy": Case(Scenario("slow but healthy", 0.7, (Stage(80, 64, work=0.5),), deadline=2.5, warm_up=25), 99, 98),
    "quota": Case(Scenario("unknown quota", 2.5, QUOTAS), 95, 93, throttled=8),
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--services", nargs="+", choices=CASES, default=list(CASES), help=f"the cases of row {ROW}")
    parser.add_argument("--service-runs", type=int, default=1, help=f"runs of each case of row {ROW}")


def limits_for(first: Stage) -> list[dict[str, object]]:
    """The fixed rate is a good guess. The floors and ceilings are a tenth and ten times what the service can do."""
    return [
        {"name": "slots", "in_flight": 10 * first.workers, "adapt": {"min": max(1, first.workers // 10)}},
        {"name": "rate", "rate": f"{10 * first.capacity:.0f}/s", "burst": 10 * first.workers,
         "adapt": {"min": f"{first.capacity / 10:.0f}/s"}},
        {"name": "fixed", "rate": f"{0.95 * first.capacity:.0f}/s", "burst": first.workers},
    ]


def start_envoy(bench: Bench, service_port: int, deadline: float) -> int:
    port: int = free_ports(1)[0]
    text = (ROOT / "bench/envoy_adaptive.yaml").read_text()
    for name, value in {"FRONT": port, "SERVICE": service_port, "TIMEOUT": f"{deadline - 0.01:.3f}s"}.items():
        text = text.replace(name, str(value))
    config = pathlib.Path(bench.folder, "envoy.yaml")
    config.write_text(text)
    server = bench.start(Server(bench.folder, "envoy", [envoy_program(), "-c", str(config), "--concurrency", "1",
                                                        "--disable-hot-restart", "-l", "error"]))
    await_true(lambda: server.alive() and answers(port), "Envoy did not listen")
    return port


def measure(scenario: Scenario, seed: int) -> dict[str, Score]:
    listeners = {name: socket.create_server((HOST, 0)) for name in LIMITERS}
    ports = {name: listener.getsockname()[1] for name, listener in listeners.items()}
    with Bench() as bench, concurrent.futures.ProcessPoolExecutor(len(LIMITERS)) as processes:
        routes = {"none": Route(ports["none"]), "envoy": Route(start_envoy(bench, ports["envoy"], scenario.deadline))}
        nodes = bench.cluster(3)
        nodes[0].apply(limits_for(scenario.stages[0]))
        for name in ("slots", "rate", "fixed"):
            routes[name] = Route(ports[name], name, tuple(f"{HOST}:{node.redis}" for node in nodes))
        running = {name: processes.submit(run_trial, scenario, routes[name], listeners[name], seed) for name in LIMITERS}
        scores = {name: future.result() for name, future in running.items()}
    for listener in listeners.values():
        listener.close()
    # Without a limiter thousands of requests pile up, which also slows their generator.
    lag_ms = max(scores[name].lag_ms for name in ("slots", "rate", "envoy"))
    if lag_ms > LAG_MAX_MS:
        print(f"row {ROW}, {scenario.name}: the machine stalled the clients for {lag_ms:.0f} ms", file=sys.stderr)
    return scores


def lines_of(case: Case, runs: list[dict[str, Score]]) -> list[Line]:
    def line(limiter: str, figure: str, what: str, unit: str, target: float | None) -> Line:
        ours, envoy = (median([getattr(run[name], figure) for run in runs]) for name in (limiter, "envoy"))
        if envoy == 0:
            raise CannotRun(f"{case.scenario.name}: no {what} to compare with from Envoy")
        at_least = figure == "goodput"
        wanted = "-" if target is None else f"{'>=' if at_least else '<='} {target:g} {unit}"
        met = target is None or (ours >= target if at_least else ours <= target)
        return Line(ROW, f"{case.scenario.name}: {what}, {LIMITERS[limiter]}, beside Envoy", ours, envoy, unit, ours / envoy,
                    wanted, met)

    goodputs = {"slots": case.slots_goodput, "rate": case.rate_goodput, "fixed": None, "none": None}
    lines = [line(limiter, "goodput", "goodput", "%", target) for limiter, target in goodputs.items()]
    if case.slots_p99_ms:
        lines.append(line("slots", "p99_ms", "p99", "ms", case.slots_p99_ms))
    if case.throttled:
        lines += [line(limiter, "throttled", "429s", "%", case.throttled) for limiter in ("slots", "rate")]
    return lines


def shortened(scenario: Scenario, times: float) -> Scenario:
    return replace(scenario, warm_up=scenario.warm_up / times,
                   stages=tuple(replace(stage, seconds=stage.seconds / times) for stage in scenario.stages))


def row_25(options: argparse.Namespace) -> list[Line]:
    return [line for case in map(CASES.__getitem__, options.services)
            for line in lines_of(case, [measure(shortened(case.scenario, 8 if options.smoke else 1), seed + 1)
                                        for seed in range(options.service_runs)])]
