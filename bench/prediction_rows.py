"""Row 35: periodic jobs in three regions, with and without `bucket.predict`."""
import argparse
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

from measure import Line, less
from redis_rows import Client
from region_rows import ONE_WAY_MS, far_nodes
from servers import Bench, Node

RATE = 200
PERIOD_S = 24
JOB_S = 2
JOB_RATE = 140
LEARNING = 3  # periods
MEASURED = 3
CONNECTIONS = 35  # of each job, so that it keeps its pace while requests wait
LENDING = {"with loans": True, "with `lend.enabled: false`": False}


def slowed(node: Node, limit: str, first: float) -> list[bool]:
    """Sends one connection's part of the jobs. Tells of each measured request whether it was refused or waited for a far loan."""
    client, results = Client(node.redis), []
    for period in range(LEARNING + MEASURED):
        for number in range(JOB_S * JOB_RATE // CONNECTIONS):
            time.sleep(max(0, first + period * PERIOD_S + number * CONNECTIONS / JOB_RATE - time.monotonic()))
            begun = time.monotonic()
            admitted = client.ask("BRIGADE.ACQUIRE", limit)[0] == b"1"
            if period >= LEARNING:
                results.append(not admitted or time.monotonic() - begun > ONE_WAY_MS / 1000)
    return results


def row_35(options: argparse.Namespace) -> list[Line]:
    """Each region in turn has a job. Each limit is declared with and without `predict`, and both get the same requests."""
    names = {(title, predict): f"limit{i}-{predict}" for i, title in enumerate(LENDING) for predict in (True, False)}
    with Bench(options.disk) as bench, ThreadPoolExecutor(3 * CONNECTIONS * len(names)) as pool:
        nodes = far_nodes(bench)
        nodes[0].apply([{"name": name, "rate": f"{RATE}/s", "burst": RATE, "lend": {"enabled": LENDING[title]}, "bucket": {"predict": predict}}
                        for (title, predict), name in names.items()])
        begin = time.monotonic() + 5
        runs = {which: [pool.submit(slowed, node, name, begin + turn * PERIOD_S / len(nodes) + connection / JOB_RATE)
                        for turn, node in enumerate(nodes) for connection in range(CONNECTIONS)] for which, name in names.items()}
        percent = {which: 100 * statistics.mean(one for run in all_runs for one in run.result()) for which, all_runs in runs.items()}
    return [less(35, f"requests of periodic jobs that are refused or wait, {title}: with `predict` and without",
                 percent[title, True], percent[title, False], "%", 0.5) for title in LENDING]
