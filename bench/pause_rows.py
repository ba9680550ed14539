"""Row 29: how long one request of the largest allowed size holds up the other clients of a node."""
import argparse
import concurrent.futures
import contextlib
import pathlib
import socket
import sys
import time

import large_requests
from large_requests import MIB, PATIENCE, Cases, Request
from measure import CannotRun, Line, below, median
from servers import HOST, Bench, Node, await_true, free_ports

ROW = 29
TARGET_MS = 50
AFTERWARDS = 0.02  # seconds in which the node may still free what the request took


def longest_pause_ms(node: Node, request: Request, port: int) -> float:
    """The slowest PING of another client, which sends one each millisecond while the request is under way."""
    with socket.create_connection((HOST, node.redis), timeout=PATIENCE) as other, \
            concurrent.futures.ThreadPoolExecutor(1) as sender:
        sent = sender.submit(request, port)
        longest, ends = 0.0, float("inf")
        while (begun := time.monotonic()) < ends:
            other.sendall(b"PING\r\n")
            other.recv(64)
            longest = max(longest, time.monotonic() - begun)
            ends = min(ends, begun + AFTERWARDS) if sent.done() else ends
            time.sleep(0.001)
        sent.result()
    return 1000 * longest


def serves_rules(port: int) -> bool:
    ask = b'{"domain":"d","descriptors":[{"entries":[{"key":"k","value":"ready"}]}]}'
    with contextlib.suppress(OSError, CannotRun):
        large_requests.by_http("POST", "/json", ask, 200)(port)
        return True
    return False


def worst_case(node: Node, what: str, port: int, cases: Cases, runs: int) -> Line:
    pauses = {name: median([longest_pause_ms(node, request, port) for _ in range(runs)]) for name, request in cases}
    print(f"row {ROW}, {what}: " + ", ".join(f"{name} {ms:.1f} ms" for name, ms in pauses.items()), file=sys.stderr)
    worst = max(pauses, key=lambda name: pauses[name])
    line: Line = below(ROW, f"longest pause, {what} ({worst})", pauses[worst], "ms", TARGET_MS)
    return line


def row_29(options: argparse.Namespace) -> list[Line]:
    lines = []
    with Bench() as bench:
        rules = pathlib.Path(bench.folder, "rules")
        rules.mkdir()
        (rules / "d.yaml").write_text(large_requests.RULES)
        envoy, *ports = free_ports(4)
        node = bench.start(Node(bench.folder, "n1", "", ports, "--envoy", f"{HOST}:{envoy}", "--envoy-config", str(rules)))
        await_true(lambda: node.ready() and serves_rules(envoy), "the node was not ready")
        node.apply(large_requests.LIMITS)
        file_size = MIB // 8 if options.smoke else 16 * MIB
        for what, port, cases in (("Redis port", node.redis, large_requests.redis_cases()),
                                  ("Envoy port, gRPC", envoy, large_requests.grpc_cases()),
                                  ("Envoy port, /json", envoy, large_requests.json_cases()),
                                  ("peer port", ports[0], large_requests.peer_cases()),
                                  ("HTTP port", node.http, large_requests.http_cases()),
                                  ("HTTP port, declaring limits", node.http, large_requests.limits_file_cases(file_size))):
            # Limits that are declared again change nothing, so only the first run counts.
            lines.append(worst_case(node, what, port, cases, 1 if "limits" in what else options.runs))
    return lines
