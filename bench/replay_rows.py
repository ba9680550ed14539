"""Row 41: recorded traffic at five unevenly loaded nodes, beside one central bucket. BRIGADE_TRACES names its folder."""
import argparse
import json
import os
import pathlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from keyed_rows import alone
from measure import CannotRun, Line, NotHere, told
from servers import HOST, Bench, Node, program

# The file, how many times as fast it is replayed, and the limit. Each replay takes about a minute.
TRACES: dict[str, tuple[str, int, dict[str, str | int]]] = {
    "LLM, 378,000/s": ("azure-llm-conversation.csv", 60, {"name": "llm", "rate": "378000/s", "burst": 378_000}),
    "web, 400/s": ("nasa-http-day.csv", 720, {"name": "web", "rate": "400/s", "burst": 400}),
    "web, 1/s per client": ("nasa-http-day.csv", 720, {"name": "client", "per": "key", "rate": "1/s", "burst": 20}),
}
UP_S, DOWN_S = 12, 10


def replay(options: argparse.Namespace, node: Node, title: str, faults: str) -> list[Line]:
    file, speed, limit = TRACES[title]
    requests = pathlib.Path(os.environ["BRIGADE_TRACES"], "requests", file).read_text().splitlines(keepends=True)
    done = subprocess.run([program("brigade"), "replay", "-", "--limit", str(limit["name"]), "--speed", str(speed), "--assign",
                           "skew:1.2", "--json", "--node", f"{HOST}:{node.http}"],
                          input="".join(requests[:options.scaled(len(requests))]), capture_output=True, text=True, check=False)
    if done.returncode != 0:  # also if the limit was exceeded
        raise CannotRun(f"the replay of {title} failed: {done.stderr or done.stdout}")
    seen, what = json.loads(done.stdout), f"{title}, {faults}"
    ours, static = (100 * seen[name] / seen["central_admitted"] for name in ("admitted", "static_admitted"))
    return [told(41, f"{what}: utilisation, beside a static split", ours, static, "%", None),
            alone(41, f"{what}: p50", seen["p50_us"] / 1000, "ms"), alone(41, f"{what}: p99", seen["p99_us"] / 1000, "ms"),
            alone(41, f"{what}: undecided", seen["requests"]["errors"], "")]


def row_41(options: argparse.Namespace) -> list[Line]:
    """The traces run side by side. The nodes that crash are the second and the third by their load."""
    if "BRIGADE_TRACES" not in os.environ:
        raise NotHere("BRIGADE_TRACES is not set")
    lines = []
    for faults, victims in (("no faults", ()), ("crashes", (1, 2))):
        with ThreadPoolExecutor(len(TRACES)) as pool, Bench(options.disk) as bench:
            nodes = bench.cluster(5)
            nodes[0].apply([limit for _, _, limit in TRACES.values()])
            replays = [pool.submit(replay, options, nodes[0], title, faults) for title in TRACES]
            for victim in victims:
                time.sleep(UP_S / options.scale)
                nodes[victim].kill()
                time.sleep(DOWN_S / options.scale)
                nodes[victim].start()
            lines += [line for one in replays for line in one.result()]
    return lines
