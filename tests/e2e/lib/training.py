"""Mixed traffic of all protocols and kinds of limit, from which scripts/profile takes its counts: python3 -m lib.training

It differs from the benchmarks on purpose: in its limits, its keys, and its mix."""

import collections
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import random
import socket
import tempfile
from collections.abc import Iterator
from typing import IO, Any

from lib.nodes import HOST, PATIENCE, Node, ask, free_ports, running, until
from lib.protobuf import field

LIMITS = """limits:
  - {name: site, rate: 5000/s, burst: 9000, priorities: {batch: 0.5}}
  - {name: visitor, per: key, rate: 20/s, burst: 40}
  - {name: search, per: key, rate: 900/h, burst: 30}
  - {name: login, per: key, rate: 5/m, burst: 5, ban: {after: 20, within: 1m, for: 1s}}
  - {name: weekly, per: key, mode: shared, window: week, burst: 50000}
  - {name: orders, per: key, mode: strict, rate: 50/s, burst: 200}
  - {name: bill, per: key, mode: strict, window: month, burst: 9000000}
  - {name: exports, per: key, in_flight: 3}
  - {name: partner, rate: 2000/s, burst: 20, spread: false, queue: {max_wait: 1s}}
  - {name: database, rate: 9000/s, adapt: {min: 100/s}}
  - {name: servers, adapt: {per: node}}
"""
RULES = pathlib.Path(__file__).resolve().parents[3] / "deploy/envoy/rules"
# With their weights. {key} and {id} differ from request to request.
COMMANDS = {
    "BRIGADE.ACQUIRE site": 4,
    "BRIGADE.ACQUIRE site COST 3 PRIORITY batch REASON": 1,
    "BRIGADE.ACQUIRE visitor KEY {key}": 8,
    "BRIGADE.ACQUIRE search KEY {key} REASON CALL {id}": 8,
    "BRIGADE.ACQUIRE login KEY {key}": 2,
    "BRIGADE.ACQUIRE weekly KEY {key}": 6,
    "BRIGADE.ACQUIRE weekly KEY {key} COST 20 RESERVE": 1,
    "BRIGADE.ACQUIRE orders KEY {key} ID {id}": 2,
    "BRIGADE.ACQUIRE exports KEY {key} SLOT {id}": 1,
    "BRIGADE.ACQUIRE partner WAIT 100": 1,
    "BRIGADE.ACQUIRE database": 1,
    "BRIGADE.ACQUIRE servers ROUTE /items@192.0.2.1 QUEUED 0 STAMPED 1": 2,
    "BRIGADE.ACQUIREALL visitor KEY {key} AND search KEY {key} AND weekly KEY {key}": 6,
    "BRIGADE.ACQUIREALL site AND visitor KEY {key} EACH": 1,
    "BRIGADE.ACQUIREALL visitor KEY {key} AND bill KEY {key} EACH SLOT {id} CALL {id}": 4,
    "BRIGADE.PEEK search KEY {key}": 1,
    "CL.THROTTLE {key} 15 30 10": 3,
}


def key_of(dice: random.Random) -> str:
    """A few customers send half of the requests."""
    return f"customer-{dice.randrange(dice.choice((50, 200_000)))}"


def reply_of(file: IO[bytes]) -> Any:
    line = file.readline()
    assert line and not line.startswith(b"-ERR"), line  # a busy machine may cause other errors
    if line.startswith(b"*"):
        return [reply_of(file) for _ in range(int(line[1:]))]
    return (file.readline() if line.startswith(b"$") and int(line[1:]) >= 0 else line[1:]).strip().decode()


def follow_up(command: list[str], reply: Any) -> list[list[str]]:
    if command[0] != "BRIGADE.ACQUIRE" or reply[0] != "1":
        return []
    if command[1] in ("database", "servers"):
        return [["BRIGADE.REPORT", command[1], "ok", "3"]]
    return [] if reply[4] == "-1" else [["BRIGADE.SETTLE", reply[4], "1"]]


def by_redis(nodes: list[Node], rounds: int, dice: random.Random) -> int:
    with contextlib.ExitStack() as stack:
        files = [stack.enter_context(socket.create_connection(node.redis, PATIENCE)).makefile("rwb") for node in nodes * 10]
        due: dict[Any, list[list[str]]] = {file: [] for file in files}
        answered = 0
        for _ in range(rounds):
            busy = dice.sample(files, dice.choice((1, 5, len(files))))
            for file in busy:
                drawn = dice.choices(list(COMMANDS), list(COMMANDS.values()), k=dice.choice((1, 1, 1, 1, 9)))
                due[file] += [one.format(key=key_of(dice), id=dice.randbytes(12).hex()).split() for one in drawn]
                file.write("".join(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in due[file]).encode())
                file.flush()
            for file in busy:
                answered += len(due[file])
                due[file] = [more for command in due[file] for more in follow_up(command, reply_of(file))]
        return answered


def by_http(node: Node, rounds: int, dice: random.Random) -> int:
    def send(method: str, path: str, body: object = None, **headers: str) -> None:
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        reply = connection.getresponse()
        text = reply.read()
        assert reply.status in (200, 429, 503), (path, reply.status, text)

    with contextlib.closing(http.client.HTTPConnection(node.http, timeout=PATIENCE)) as connection:
        for i in range(rounds):
            key, limit = key_of(dice), dice.choice(("visitor", "search", "weekly", "orders"))
            send("POST", "/v1/acquire", {"limit": limit, "key": key})
            send("GET", f"/v1/check/{dice.choice((limit, 'visitor,search,weekly'))}&by=Customer", Customer=key)
            if i % 4 == 0:
                send("POST", "/v1/acquire", {"all": [{"limit": "visitor", "key": key}, {"limit": "bill", "key": key, "cost": 2}]})
            if i % 500 == 0:
                send("GET", "/metrics")
    return rounds


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + bytes((kind, flags)) + stream.to_bytes(4, "big") + payload


def by_grpc(port: int, rounds: int, dice: random.Random) -> int:
    data, headers, settings, window, ends = 0, 1, 4, 8, 1
    fields = {":method": "POST", ":scheme": "http", ":authority": "brigade",
              ":path": "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit", "content-type": "application/grpc"}
    head = b"".join(bytes((0, len(name))) + name.encode() + bytes((len(value),)) + value.encode() for name, value in fields.items())
    with socket.create_connection((HOST, port), PATIENCE) as connection, connection.makefile("rb") as file:
        answered = 0
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings, 0, 0, b"") + frame(window, 0, 0, (1 << 30).to_bytes(4, "big")))
        for stream in range(1, 2 * rounds, 2):
            entries = dice.sample([("route", "all"), ("client", key_of(dice))], dice.randint(1, 2))
            call = field(1, "edge") + b"".join(field(2, field(1, field(1, name) + field(2, value))) for name, value in entries)
            connection.sendall(frame(headers, 4, stream, head) + frame(data, ends, stream, len(call).to_bytes(5, "big") + call))
            while len(start := file.read(9)) == 9:
                file.read(int.from_bytes(start[:3], "big"))
                answered += start[3] == data
                if start[3] == settings and not start[4]:
                    connection.sendall(frame(settings, 1, 0, b""))
                if start[3] == headers and start[4] & ends:
                    break
    return answered


@contextlib.contextmanager
def serving() -> Iterator[tuple[list[Node], list[int]]]:
    with tempfile.TemporaryDirectory() as folder:
        peers, redis, web, envoy = (free_ports(3) for _ in range(4))
        seeds = ",".join(f"{HOST}:{port}" for port in peers)
        nodes = [Node(folder, f"n{i}", seeds, (peers[i], redis[i], web[i]), "--envoy", f"{HOST}:{envoy[i]}", "--envoy-config", str(RULES)) for i in range(3)]
        with running(nodes):
            nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
            for node in nodes:
                until(lambda node=node: ask(node, {"limit": "servers"})[0] == 200, f"{node.name} knows the limits")
            yield nodes, envoy


def train(rounds: int) -> collections.Counter[str]:
    """Returns how much each protocol was answered."""
    answered = collections.Counter[str]()
    with serving() as (nodes, envoy), concurrent.futures.ThreadPoolExecutor() as pool:
        answered["redis"] = by_redis(nodes, rounds, random.Random(0))
        answered["http"] = sum(pool.map(lambda i: by_http(nodes[i], rounds, random.Random(i)), range(3)))
        answered["grpc"] = sum(pool.map(lambda i: by_grpc(envoy[i], rounds, random.Random(i)), range(3)))
    return answered


if __name__ == "__main__":
    print(dict(train(3000)))
