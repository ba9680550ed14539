"""Row 45: workers share a provider's sliding window, through examples/ai_api or a Redis script, while nodes restart and crash."""
import argparse
import collections
import json
import pathlib
import signal
import statistics
import subprocess
import sys
import time
import urllib.request

from keyed_rows import alone
from measure import Line, above
from servers import HOST, ROOT, Bench, Node, Server, await_true, program

sys.path.append(str(ROOT / "tests/e2e"))

from lib.mock_partner import EXAMPLE, MINUTE, REQUESTS, TOKENS, Partner, serving

ROW = 45
LENGTH = 61  # seconds of the example's windows
SECONDS = 3 * LENGTH  # calls come in waves of that period
WARM_UP = MINUTE  # the provider's window fills; its 429s count, but not its tokens
LATENCY = (2, 30)
MAX_TOKENS = (2000, 4000, 5000, 6000)
SAMPLES = 2000  # of the provider's window


def declare(nodes: list[Node]) -> None:
    subprocess.run([program("brigade"), "limit", "apply", EXAMPLE / "limits.yaml", "--node", f"{HOST}:{nodes[0].http}"],
                   stdout=subprocess.DEVNULL, check=True)


def start_workers(bench: Bench, nodes: list[Node], partner: Partner, sizes: tuple[int, ...] = MAX_TOKENS,
                  redis_port: int | None = None) -> list[Server]:
    worker = ["env", f"PYTHONPATH={EXAMPLE}:{ROOT / 'clients/python'}", f"PROVIDER_URL={partner.url}",
              "LIMITER_NODES=" + ",".join(f"{HOST}:{node.redis}" for node in nodes), sys.executable, str(ROOT / "bench/partner_worker.py")]
    redis = [str(number) for number in (redis_port, REQUESTS, TOKENS, LENGTH)] if redis_port else []
    workers = [bench.start(Server(bench.folder, f"{partner.server_port}-{size}", [*worker, str(size), *redis])) for size in sizes]
    await_true(lambda: all(one.alive() and pathlib.Path(one.log).read_text() for one in workers), "a worker did not start")
    return workers


def release(workers: list[Server]) -> None:
    """Workers make their first calls together, when all have started."""
    for worker in workers:
        worker.process.send_signal(signal.SIGUSR1)


def disturb(nodes: list[Node], seconds: float, scarce: str) -> None:
    """Restarts each node in turn, and then kills the owner of the scarce limit. The rest of the time shows whether that has caused 429s."""
    begun = time.monotonic()

    def sleep_until(part: float) -> None:
        time.sleep(max(0, begun + part * seconds - time.monotonic()))

    def start_again(node: Node) -> None:
        node.start()
        await_true(node.ready, f"{node.name} was not ready again")

    for number, node in enumerate(nodes):
        sleep_until(0.1 + number / 20)
        node.stop()
        start_again(node)
    sleep_until(0.45)
    victim = owner(nodes, scarce)
    victim.kill()
    sleep_until(0.55)
    start_again(victim)
    sleep_until(1)


def owner(nodes: list[Node], limit: str, query: str = "") -> Node:
    with urllib.request.urlopen(f"http://{HOST}:{nodes[0].http}/v1/explain/{limit}{query}", timeout=60) as reply:
        leader = json.load(reply)["decided_by"]["leader"]
    return next(node for node in nodes if node.name == leader)


def team_lines(case: str, partner: Partner, workers: list[Server], begun: float, ended: float) -> list[Line]:
    times = [begun + (ended - begun) * number / SAMPLES for number in range(SAMPLES)]
    counted = statistics.fmean(map(partner.counted, times))
    used = statistics.fmean(sum(call.used for call in partner.served if call.counted(now)) for now in times)
    calls = collections.Counter(call.held for call in partner.served if begun <= call.at < ended)
    failed = sum(pathlib.Path(worker.log).read_text().count("failed:") for worker in workers)
    refused = len(partner.refused)
    lines = [above(ROW, f"{case}: window in use", 100 * counted / TOKENS, "%", 95),
             alone(ROW, f"{case}: real tokens in the window", 100 * used / TOKENS, "%"),
             Line(ROW, f"{case}: answered 429", refused, None, "", refused, "0", refused == 0),
             alone(ROW, f"{case}: calls served", len(partner.served), ""),
             alone(ROW, f"{case}: calls that failed", failed, ""),
             alone(ROW, f"{case}: largest calls, against smallest",
                   100 * calls[MAX_TOKENS[-1]] / max(1, calls[MAX_TOKENS[0]]), "%")]
    return lines if case == "Brigade" else [alone(ROW, line.what, line.ours, line.unit) for line in lines]


def row_45(options: argparse.Namespace) -> list[Line]:
    """Both teams run at once, each with its own provider."""
    with serving(LATENCY) as first, serving(LATENCY) as second, Bench() as bench:
        nodes = bench.cluster(3)
        declare(nodes)
        teams = [("Brigade", first, start_workers(bench, nodes, first)),
                 ("Redis script", second, start_workers(bench, nodes, second, redis_port=bench.redis().port))]
        workers = [worker for _, _, team in teams for worker in team]
        release(workers)
        await_true(lambda: all(worker.alive() for worker in workers) and first.served and second.served, "no call reached a provider")
        time.sleep(options.scaled(WARM_UP))
        begun = time.monotonic()
        disturb(nodes, options.scaled(SECONDS), "provider-tokens")
        ended = time.monotonic()
        for worker in workers:
            worker.alive()
            worker.stop()
        return [line for team in teams for line in team_lines(*team, begun, ended)]
