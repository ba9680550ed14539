"""Row 45: twenty processes run examples/partner.py, while its nodes restart and crash."""
import argparse
import collections
import json
import pathlib
import re
import subprocess
import sys
import time
import urllib.request

from keyed_rows import alone
from measure import Line, above
from servers import HOST, ROOT, Bench, Node, Server, await_true, program

sys.path.append(str(ROOT / "tests/e2e"))

from lib.mock_partner import MINUTE, REQUESTS, TOKENS, Partner, page_files, serving

ROW = 45
SECONDS = 180
WARM_UP = 5  # seconds in which the first burst goes; its 429s count, but not its tokens
LATENCY = (2, 30)
MAX_TOKENS = (2000, 4000, 5000, 6000)
EQUAL_WORKERS = 5
GUIDE, COPIED = "the page's limits", "the quota as rate and burst"
# Makes ten calls at a time, and prints a line for each call that has failed.
WORKER = """
import sys, threading, time
from partner import complete
def work():
    while True:
        try:
            complete(sys.argv[1], int(sys.argv[2]))
        except RuntimeError as error:
            print("failed:", error, flush=True)
            time.sleep(1)
for _ in range(9):
    threading.Thread(target=work, daemon=True).start()
work()
"""


def copied_quota(files: dict[str, str]) -> dict[str, str]:
    """The page's files with other names for the limits, and with the partner's quota as their rate and burst."""
    quotas = iter((REQUESTS, TOKENS))
    limits = re.sub(r"rate: \S+ (burst: \d+|window: sliding)", lambda _: "rate: {0}/m, burst: {0}".format(next(quotas)), files["partner.yaml"])
    return {name: text.replace("partner-", "copied-") for name, text in {**files, "partner.yaml": limits}.items()}


def start_workers(bench: Bench, nodes: list[Node], partner: Partner, files: dict[str, str],
                  sizes: tuple[int, ...] = MAX_TOKENS) -> list[Server]:
    folder = pathlib.Path(bench.folder, str(partner.server_port))
    folder.mkdir()
    for name, text in files.items():
        (folder / name).write_text(text)
    subprocess.run([program("brigade"), "limit", "apply", folder / "partner.yaml", "--node", f"{HOST}:{nodes[0].http}"],
                   capture_output=True, check=True)
    python = ["env", f"PYTHONPATH={folder}:{ROOT / 'clients/python'}", f"PARTNER_URL={partner.url}",
              "LIMITER_NODES=" + ",".join(f"{HOST}:{node.redis}" for node in nodes), sys.executable]
    return [bench.start(Server(str(folder), f"{size}-{number}", [*python, "-c", WORKER, f"{size}-{number}", str(size)]))
            for size in sizes for number in range(EQUAL_WORKERS)]


def disturb(nodes: list[Node], seconds: float, scarce: str = "partner-tokens") -> None:
    """Restarts each node in turn, and later kills the one that leads the shard of the scarce limit."""
    begun = time.monotonic()

    def sleep_until(part: float) -> None:
        time.sleep(max(0, begun + part * seconds - time.monotonic()))

    for number, node in enumerate(nodes):
        sleep_until(0.2 + number / 20)
        node.stop()
        node.start()
        await_true(node.ready, f"{node.name} was not ready again")
    sleep_until(0.6)
    victim = owner(nodes, scarce)
    victim.kill()
    sleep_until(0.7)
    victim.start()
    await_true(victim.ready, f"{victim.name} was not ready again")
    sleep_until(1)


def owner(nodes: list[Node], limit: str, query: str = "") -> Node:
    with urllib.request.urlopen(f"http://{HOST}:{nodes[0].http}/v1/explain/{limit}{query}", timeout=60) as reply:
        leader = json.load(reply)["decided_by"]["leader"]
    return next(node for node in nodes if node.name == leader)


def team_lines(case: str, partner: Partner, workers: list[Server], begun: float, ended: float) -> list[Line]:
    calls = [call for call in partner.served if begun <= call.at < ended]
    counts = collections.Counter(call.prompt for call in calls)
    equals = [[counts[f"{size}-{number}"] for number in range(EQUAL_WORKERS)] for size in MAX_TOKENS]
    used = 100 * sum(call.tokens for call in calls) / (TOKENS * (ended - begun) / MINUTE)
    evenness = 100 * min(min(group) / max(1, *group) for group in equals)
    failed = sum(pathlib.Path(worker.log).read_text().count("failed:") for worker in workers)
    refused = len(partner.refused)
    lines = [alone(ROW, f"{case}: calls served", len(partner.served), ""),
             Line(ROW, f"{case}: answered 429", refused, None, "", refused, "0", refused == 0),
             alone(ROW, f"{case}: calls that failed", failed, ""),
             above(ROW, f"{case}: token quota used", used, "%", 85),
             *(alone(ROW, f"{case}: fullest {window} minute", 100 * partner.fullest(window) / TOKENS, "%")
               for window in ("fixed", "sliding")),
             alone(ROW, f"{case}: fewest calls of equal workers, against the most", evenness, "%")]
    return lines if case == GUIDE else [alone(ROW, line.what, line.ours, line.unit) for line in lines]


def row_45(options: argparse.Namespace) -> list[Line]:
    """A second team has the same program and nodes, but its own partner and limits."""
    with serving(LATENCY) as first, serving(LATENCY) as second, Bench() as bench:
        nodes = bench.cluster(3)
        teams = [(case, partner, start_workers(bench, nodes, partner, files))
                 for case, partner, files in ((GUIDE, first, page_files()), (COPIED, second, copied_quota(page_files())))]
        await_true(lambda: all(worker.alive() for _, _, workers in teams for worker in workers) and first.served and second.served,
                   "no call reached the partner")
        time.sleep(WARM_UP)
        begun = time.monotonic()
        disturb(nodes, options.scaled(SECONDS))
        ended = time.monotonic()
        for worker in (worker for _, _, workers in teams for worker in workers):
            worker.alive()
            worker.stop()
        return [line for team in teams for line in team_lines(*team, begun, ended)]
