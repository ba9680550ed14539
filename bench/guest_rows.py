"""Row 48: what real guests cost beside three storage nodes, and how soon a new one decides."""
import argparse
import contextlib
import time

from measure import CannotRun, Line, below, cpu_seconds, median, resident_bytes
from redis_rows import Client
from servers import HOST, Bench, Node, await_true, free_ports

ROW = 48
GUESTS = 50
SETTLE_S, IDLE_S = 20, 40
LIMITS = [{"name": "api", "rate": "10000/s", "burst": 10000, "adapt": {"per": "node"}},
          {"name": "users", "per": "key", "rate": "100/s", "burst": 100},
          {"name": "bill", "per": "key", "window": "month", "burst": 1000000, "mode": "strict"}]


def admits_in_every_limit(node: Node) -> bool:
    node.alive()
    with contextlib.suppress(OSError, CannotRun):
        client = Client(node.redis)
        with client.socket, client.file:
            return all(client.ask("BRIGADE.ACQUIRE", limit["name"], *(["KEY", node.name] if "per" in limit else []))[0] == b"1"
                       for limit in LIMITS)
    return False


def start_guest(bench: Bench, name: str, seeds: str) -> tuple[Node, float]:
    """Also returns the seconds from the start of its process until it has admitted a request of each limit."""
    begun = time.monotonic()
    guest = bench.start(Node(bench.folder, name, seeds, free_ports(3), "--guest"))
    await_true(lambda: admits_in_every_limit(guest), f"{name} admitted nothing")
    return guest, time.monotonic() - begun


def row_48(options: argparse.Namespace) -> list[Line]:
    with Bench() as cluster, Bench() as fleet:
        lasting = cluster.cluster(3)
        lasting[0].apply(LIMITS)
        await_true(lambda: all(map(admits_in_every_limit, lasting)), "the lasting nodes admitted nothing")
        seeds = ",".join(f"{HOST}:{node.peer}" for node in lasting)
        starts = dict(start_guest(fleet, f"g{number}", seeds) for number in range(options.scaled(GUESTS)))
        time.sleep(options.scaled(SETTLE_S))
        before, begun = {node: cpu_seconds(node.pid) for node in [*lasting, *starts]}, time.monotonic()
        time.sleep(options.scaled(IDLE_S))
        cpu = {node: 100 * (cpu_seconds(node.pid) - then) / (time.monotonic() - begun) for node, then in before.items()}
        memory = {node: resident_bytes(node.pid) / 2**20 for node in before}
    lines = []
    for what, values, unit, most in (("from a guest's start to its first decisions", list(starts.values()), "s", 2),
                                     ("CPU of an idle guest", [cpu[node] for node in starts], "% of a core", 1),
                                     ("memory of an idle guest", [memory[node] for node in starts], "MiB", 32),
                                     ("CPU of an idle storage node", [cpu[node] for node in lasting], "% of a core", None),
                                     ("memory of an idle storage node", [memory[node] for node in lasting], "MiB", None)):
        for name, value in ((f"{what}: median", median(values)), (f"{what}: worst", max(values))):
            lines.append(below(ROW, name, value, unit, most) if most else Line(ROW, name, value, None, unit, 1, "-", True))
    return lines
