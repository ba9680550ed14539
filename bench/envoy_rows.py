"""Envoy's rate limit calls. Row 17: beside envoyproxy/ratelimit with Redis; CPU time of the servers is what counts: the
generator and they share the machine. Row 18: how many come too late for Envoy, beside a gRPC server that decides nothing.
Row 20: how long a change of one rule among many holds up the answers."""
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import struct
import subprocess
import time
import urllib.request
from statistics import mean

from measure import NotHere, alternate, below, cpu_seconds, less, median, more, told
from servers import HOST, ROOT, Bench, CannotRun, Server, await_true, free_ports, tool

CONNECTIONS = 10  # one for each thread of an Envoy
BUSY, CALM = 32, 1  # calls at once on each
CLIENTS = 50  # of a real Envoy
RULES = """domain: edge
descriptors:
  - {key: client, rate_limit: {unit: hour, requests_per_unit: 4000000000}}
  - {key: route, value: all, rate_limit: {unit: second, requests_per_unit: 6000}}
  - {key: route, rate_limit: {unit: second, requests_per_unit: 6000}}
"""
MANY_RULES = 3000
PATIENCE_US = 20_000  # Envoy's, by default
OFFERED = 6600  # calls per second, 1.1 times what `route` allows
RATE_LIMIT = "envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"
HEALTH = "grpc.health.v1.Health/Check"


def framed(request):
    return b"\0" + struct.pack(">I", len(request)) + request


def message(key=b"client", value=b"203.0.113.7"):
    """A RateLimitRequest of one descriptor, framed as gRPC does."""
    part = lambda number, data: bytes([number << 3 | 2, len(data)]) + data
    return framed(part(1, b"edge") + part(2, part(1, part(1, key) + part(2, value))))


def limits(port):
    """Whether the HTTP port of either service answers by the rules."""
    ask = json.dumps({"domain": "edge", "descriptors": [{"entries": [{"key": "client", "value": "b"}]}]}).encode()
    with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{HOST}:{port}/json", data=ask, timeout=2) as reply:
        return "currentLimit" in json.load(reply)["statuses"][0]
    return False


def reference(bench):
    """Its gRPC port and processes. They have no statistics to send: nobody would listen."""
    program = (os.environ.get("BRIGADE_RATELIMIT") or shutil.which("envoy-ratelimit")
               or shutil.which(ROOT / "build/tools/bin/envoy-ratelimit"))
    if program is None:
        raise NotHere("no envoyproxy/ratelimit: BRIGADE_RATELIMIT, or `envoy-ratelimit` in the path")
    redis = bench.redis()
    port, http, debug = free_ports(3)
    variables = {"HOST": HOST, "PORT": http, "GRPC_HOST": HOST, "GRPC_PORT": port, "DEBUG_HOST": HOST, "DEBUG_PORT": debug,
                 "RUNTIME_ROOT": bench.folder, "RUNTIME_SUBDIRECTORY": "rules", "REDIS_SOCKET_TYPE": "tcp",
                 "REDIS_URL": f"{HOST}:{redis.port}", "DISABLE_STATS": "true"}
    server = bench.start(Server(bench.folder, "ratelimit", ["env", *(f"{name}={value}" for name, value in variables.items()), program]))
    await_true(lambda: server.alive() and limits(http), "envoyproxy/ratelimit did not answer")
    return port, [server.pid, redis.pid]


def load(*arguments):
    """What h2load says; every request was answered with 200."""
    done = subprocess.run([tool("h2load", "nghttp2-client"), *map(str, arguments)], capture_output=True, text=True, timeout=300)
    good = re.search(r"(\d+) total, .* (\d+) succeeded", done.stdout)
    if not good or good.group(1) != good.group(2):
        raise CannotRun(f"h2load: {done.stdout[-400:]}{done.stderr[-200:]}")
    return done.stdout


def calls(port, method, body, streams=BUSY):
    """What h2load needs to know of calls by gRPC."""
    return ["-c", CONNECTIONS, "-m", streams, "-d", body, "-H", "content-type: application/grpc", "-H", "te: trailers",
            f"http://{HOST}:{port}/{method}"]


def per_cpu_second(pids, requests, *arguments):
    before = sum(map(cpu_seconds, pids))
    load("-n", requests, *arguments)
    used = sum(map(cpu_seconds, pids)) - before
    if used == 0:
        raise CannotRun(f"{requests} requests took no CPU time that could be measured")
    return requests / used


def times_us(log):
    """How long the requests of a log of h2load took."""
    return [int(line.split("\t")[2]) for line in log.read_text().splitlines()]


def p99_us(bench, requests, *arguments):
    log = pathlib.Path(bench.folder, "times")
    log.unlink(missing_ok=True)
    load("-n", requests, "--log-file", log, *arguments)
    return sorted(times_us(log))[requests * 99 // 100]


def envoy_program():
    program = (os.environ.get("BRIGADE_ENVOY") or shutil.which("envoy")
               or shutil.which(ROOT / "build/tools/bin/envoy"))
    if program is None:
        raise NotHere("no Envoy: BRIGADE_ENVOY, `envoy` in the path, or scripts/setup envoy")
    return program


def real_envoy(bench, service):
    """The URL of an Envoy that asks the rate limit service at this port about each request."""
    program = envoy_program()
    front, upstream = free_ports(2)
    text = (ROOT / "bench/envoy.yaml").read_text()
    for name, port in (("FRONT", front), ("UPSTREAM", upstream), ("SERVICE", service)):
        text = text.replace(name, str(port))
    config = pathlib.Path(bench.folder, f"envoy{front}.yaml")
    config.write_text(text)
    server = bench.start(Server(bench.folder, f"envoy{front}", [program, "-c", str(config), "--concurrency", "1",
                                                              "--disable-hot-restart", "-l", "error"]))
    url = f"http://{HOST}:{front}/"
    await_true(lambda: server.alive() and passes(url), "Envoy let no request through")
    return url


def passes(url):
    with contextlib.suppress(OSError), urllib.request.urlopen(url, timeout=2):
        return True
    return False


def rules(bench):
    config = pathlib.Path(bench.folder, "rules", "config")
    config.mkdir(parents=True)
    (config / "edge.yaml").write_text(RULES)
    return str(config)


def row_17(options):
    with Bench() as bench:
        config = rules(bench)
        body = pathlib.Path(bench.folder, "request")
        body.write_bytes(message())
        theirs_at, theirs_pids = reference(bench)
        ours_at, = free_ports(1)
        node, = bench.cluster(1, "--envoy", f"{HOST}:{ours_at}", "--envoy-config", config)
        await_true(lambda: limits(ours_at), "the node has no rules")

        def compare(line, what, unit, target, measure):
            """`measure` is given a port, and the processes that answer there."""
            ours, theirs = lambda: measure(ours_at, [node.pid]), lambda: measure(theirs_at, theirs_pids)
            ours(), theirs()
            a, b = alternate(options.runs, ours, theirs)
            return line(17, f"Envoy's calls{what}, beside envoyproxy/ratelimit with Redis", median(a), median(b), unit, target)

        asks = {port: real_envoy(bench, port) for port in (ours_at, theirs_at)}
        direct = f" directly, {CONNECTIONS} connections with {BUSY} at once"
        count = options.scaled(30_000)
        return [compare(more, f" per CPU second, from a real Envoy with {CLIENTS} clients", "1/s", 10, lambda port, pids:
                        per_cpu_second(pids, count, "--h1", "-c", CLIENTS, asks[port])),
                compare(more, f" per CPU second,{direct}", "1/s", 10, lambda port, pids:
                        per_cpu_second(pids, 3 * count, *calls(port, RATE_LIMIT, body))),
                compare(told, f" per CPU second, directly, {CONNECTIONS} connections with one at a time", "1/s", None, lambda port, pids:
                        per_cpu_second(pids, count, *calls(port, RATE_LIMIT, body, CALM))),
                compare(less, f", 99 % within,{direct}", "us", 0.2, lambda port, pids:
                        p99_us(bench, count, *calls(port, RATE_LIMIT, body)))]


def late(bench, ports, method, request, seconds):
    """Of the calls that come evenly to these ports, the part in percent that is answered later than Envoy waits."""
    body = pathlib.Path(bench.folder, "call")
    body.write_bytes(request)

    def ask(number):
        log = pathlib.Path(bench.folder, f"times{number}")
        log.unlink(missing_ok=True)
        each = OFFERED // len(ports) // CONNECTIONS
        load("-n", each * CONNECTIONS * seconds, "--rps", each, "--log-file", log, *calls(ports[number], method, body))
        return [took > PATIENCE_US for took in times_us(log)]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        too_late = sum(pool.map(ask, range(len(ports))), [])
    return 100 * sum(too_late) / len(too_late)


def row_18(options):
    """Three nodes at 1.1 times a limit's rate. Beside them a node of its own says that it is well."""
    with Bench() as bench, Bench() as alone:
        ours, bare = free_ports(3), free_ports(1) * 3
        config = rules(bench)
        bench.cluster(3, "--envoy-config", config, own=lambda number: ("--envoy", f"{HOST}:{ours[number]}"))
        alone.cluster(1, "--envoy-config", config, "--envoy", f"{HOST}:{bare[0]}")
        await_true(lambda: all(map(limits, ours)), "a node has no rules")
        lines = []
        for kind, value in (("a limit that nodes share", b"all"), ("one key", b"/search")):
            decided = lambda: late(bench, ours, RATE_LIMIT, message(b"route", value), max(1, options.scaled(10)))
            said = lambda: late(bench, bare, HEALTH, framed(b""), max(1, options.scaled(10)))
            decided(), said()
            a, b = alternate(options.runs, decided, said)
            lines.append(below(18, f"Envoy's calls for {kind} that take 20 ms, more than of bare gRPC answers: mean {mean(a):.4f} % "
                                   f"and {mean(b):.4f} %", max(0, mean(a) - mean(b)), "% of calls", 0.01))
    return lines


def many_rules(first):
    return "domain: edge\ndescriptors:\n" + "".join(
        f"- {{key: route, value: r{i}, descriptors: [{{key: client, rate_limit: {{unit: second, requests_per_unit: {count}}}}}]}}\n"
        for i, count in enumerate([first] + [1000] * (MANY_RULES - 1)))


def longest_answer_ms(port, count):
    """Asks for the first rule every millisecond, until it has had this count for two seconds."""
    entries = [{"key": "route", "value": "r0"}, {"key": "client", "value": "a"}]
    body = json.dumps({"domain": "edge", "descriptors": [{"entries": entries}]}).encode()
    longest, changed, end = 0, False, time.monotonic() + 60
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)) as connection:
        while (begun := time.monotonic()) < end:
            connection.request("POST", "/json", body)
            answer = connection.getresponse().read().decode()
            longest = max(longest, time.monotonic() - begun)
            if not changed and f'"requestsPerUnit":{count},' in answer:
                changed, end = True, time.monotonic() + 2
            time.sleep(0.001)
    if not changed:
        raise CannotRun("the changed rule did not come into force")
    return 1000 * longest


def row_20(options):
    lines = []
    for nodes in (1, 3):
        with Bench() as bench:
            config, new = pathlib.Path(bench.folder, "rules"), pathlib.Path(bench.folder, "new.yaml")
            config.mkdir()
            (config / "edge.yaml").write_text(many_rules(2000))
            ports = free_ports(nodes)
            bench.cluster(nodes, "--envoy-config", str(config), own=lambda number: ("--envoy", f"{HOST}:{ports[number]}"))
            for port in ports:
                longest_answer_ms(port, 2000)
            longest = []
            for count in range(2001, 2001 + options.runs):
                new.write_text(many_rules(count))
                new.rename(config / "edge.yaml")
                longest.append(longest_answer_ms(ports[0], count))
            lines.append(below(20, f"the longest answer while one of {MANY_RULES} rules changes, nodes: {nodes}", median(longest),
                               "ms", PATIENCE_US / 1000))
    return lines
