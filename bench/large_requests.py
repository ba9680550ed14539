"""Requests of the largest size that each port allows, made of long lists of small things, for row 29."""
import ctypes
import http.client
import itertools
import json
import socket
import struct
from collections.abc import Callable, Iterable, Iterator

from measure import CannotRun
from servers import HOST

KIB, MIB = 1 << 10, 1 << 20
PATIENCE = 120.0
LIMITS = [{"name": "api", "per": "key", "rate": "1000/s", "burst": 1000},
          {"name": "partner", "rate": "1000/s", "burst": 1000, "adapt": {"min": "1/s"}}]
RULES = "domain: d\ndescriptors: [{key: k, rate_limit: {unit: second, requests_per_unit: 1000000}}]\n"
RATE_LIMIT = b"/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"
QUOTAS = b"/envoy.service.rate_limit_quota.v3.RateLimitQuotaService/StreamRateLimitQuotas"

# Sends one request to a port, and returns when it is answered.
Request = Callable[[int], None]
Cases = Iterator[tuple[str, Request]]


def filled(size: int, head: str, items: Iterable[str], tail: str, separator: str = ",") -> bytes:
    """As many items between the head and the tail as fit into `size` bytes."""
    room, kept = size - len(head) - len(tail), []
    for item in items:
        room -= len(item) + len(separator)
        if room < 0:
            break
        kept.append(item)
    return (head + separator.join(kept) + tail).encode()


def numbered(form: str) -> Iterator[str]:
    return (form % number for number in itertools.count())


def by_http(method: str, path: str, body: bytes, status: int) -> Request:
    def send(port: int) -> None:
        for _ in range(3):  # a node that the machine stalls during a decision answers 503
            connection = http.client.HTTPConnection(HOST, port, timeout=PATIENCE)
            connection.request(method, path, body)
            reply = connection.getresponse()
            text = reply.read()
            connection.close()
            if reply.status != http.client.SERVICE_UNAVAILABLE:
                break
        if reply.status != status:
            raise CannotRun(f"{method} {path}: expected {status}, got {reply.status} {text[:200]!r}")
    return send


def until_closed(data: bytes) -> Request:
    def send(port: int) -> None:
        with socket.create_connection((HOST, port), timeout=PATIENCE) as connection:
            connection.sendall(data)
            while connection.recv(MIB):
                pass
    return send


def http_cases() -> Cases:
    same = itertools.repeat
    yield "objects", by_http("POST", "/v1/acquire", filled(MIB, '{"all":[', same("{}"), "]}"), 400)
    yield "fields", by_http("POST", "/v1/settle", filled(MIB, "{", numbered('"field-of-a-request-%06d":1'), "}"), 400)
    yield "a duration", by_http("POST", "/v1/acquire", filled(MIB, '{"limit":"api","wait_ms":"', same("0s"), '"}', ""), 400)
    outcomes = {"limit": "partner", "outcomes": [{"outcome": "ok", "latency_ms": 1}] * 4096}
    yield "outcomes", by_http("POST", "/v1/report", json.dumps(outcomes).encode(), 200)
    batch = {"all": [{"limit": "api", "key": f"{number}".ljust(32_000, "k")} for number in range(32)]}
    yield "long keys", by_http("POST", "/v1/acquire", json.dumps(batch).encode(), 200)
    yield "headers", until_closed(b"GET /v1/check/api&by=" + b"x," * 8000 + b"x HTTP/1.0\r\n" + b"a:\n" * (MIB // 3) + b"\r\n")


def limits_file_cases(size: int) -> Cases:
    ranges = [{"range": f"10.0.{number >> 8}.{number & 255}", "rate": 0} for number in range(min(25_000, size // 40))]
    one = {"per": "key", "rate": "1/s", "burst": 1, "match": ranges}
    yield "patterns", by_http("PUT", "/v1/limits/patterns", json.dumps(one).encode(), 200)
    keys = ",".join(f'"10.0.{number >> 8}.{number & 255}":"p"' for number in range(size // 512))
    limit = '{"name":"l%d","per":"key","rate":"1/s","burst":1,"plans":{"p":{"rate":"2/s","burst":2}},"keys":{' + keys + "}}"
    yield "keys", by_http("PUT", "/v1/limits", filled(size, '{"limits":[', numbered(limit), "]}"), 200)
    fields = ",".join(f"a-field-that-no-limit-has-{number}" for number in range(60))
    aliases = "x-l: &l {" + fields + "}\nlimits: [" + ",".join(["*l"] * 700) + "]"
    yield "aliases", by_http("PUT", "/v1/limits", aliases.encode(), 400)


def redis_cases() -> Cases:
    def command(*words: bytes) -> Request:
        parts = b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
        return until_closed(b"*%d\r\n%sQUIT\r\n" % (len(words), parts))

    yield "outcomes", command(b"BRIGADE.REPORT", b"partner", *[b"ok", b"1".zfill(48)] * 4096)
    yield "sections", command(b"INFO", *[b"s" * 24] * 8193)
    yield "a long key", command(b"BRIGADE.ACQUIRE", b"api", b"KEY", b"k" * (64 * KIB))


def json_cases() -> Cases:
    def ask(entries: list[dict[str, str]], count: int) -> bytes:
        return json.dumps({"domain": "d", "descriptors": [{"entries": entries}] * count}).encode()

    yield "objects", by_http("POST", "/json", b'{"descriptors":[' + b",".join([b"{}"] * 18_000) + b"]}", 429)
    yield "entries", by_http("POST", "/json", ask([{"key": "k", "value": "v" * 480}] * 8, 1024), 200)
    yield "long keys", by_http("POST", "/json", ask([{"key": "k", "value": "v" * 4140}], 1000), 200)
    invalid = ask([{"key": "k", "value": "?"}], 1).replace(b"?", b"\xff" * (4 * MIB - 100))
    yield "bytes that are not UTF-8", by_http("POST", "/json", invalid, 429)


def field(tag: int, data: bytes) -> bytes:
    """A length-delimited field of protobuf."""
    head, size = bytes([tag << 3 | 2]), len(data)
    while size > 127:
        head, size = head + bytes([size & 127 | 128]), size >> 7
    return head + bytes([size]) + data


def by_grpc(method: bytes, message: bytes) -> Request:
    """One call on a connection of its own (RFC 9113). Headers are literals that are not indexed."""
    data_frame, headers_frame, reset_frame, settings_frame, window_frame, end_stream, end_headers = 0, 1, 3, 4, 8, 1, 4

    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return struct.pack(">IBBI", len(payload), kind, flags, stream)[1:] + payload

    headers = b"".join(bytes([0, len(name)]) + name + bytes([len(value)]) + value for name, value in (
        (b":method", b"POST"), (b":scheme", b"http"), (b":authority", b"bench"), (b":path", method),
        (b"content-type", b"application/grpc")))
    opening = (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings_frame, 0, 0, struct.pack(">HI", 4, 1 << 30))
               + frame(window_frame, 0, 0, struct.pack(">I", 1 << 30)) + frame(headers_frame, end_headers, 1, headers))
    body = struct.pack(">BI", 0, len(message)) + message

    def send(port: int) -> None:
        with socket.create_connection((HOST, port), timeout=PATIENCE) as connection, connection.makefile("rb") as frames:
            connection.sendall(opening)
            windows, sent = [65_535, 65_535], 0  # of the connection and of the stream
            while True:
                while size := min(*windows, 16 * KIB, len(body) - sent):
                    sent += size
                    windows = [window - size for window in windows]
                    connection.sendall(frame(data_frame, end_stream * (sent == len(body)), 1, body[sent - size:sent]))
                if len(head := frames.read(9)) < 9:
                    raise CannotRun(f"the connection ended during {method.decode()}")
                length, kind, flags, stream = struct.unpack(">IBBI", b"\0" + head)
                payload = frames.read(length)
                if kind == window_frame:
                    windows[stream] += int.from_bytes(payload)
                elif kind == reset_frame or (kind == headers_frame and flags & end_stream):
                    return
    return send


def grpc_cases() -> Cases:
    def entry(key: bytes, value: bytes) -> bytes:
        return field(1, field(1, key) + field(2, value))

    domain = field(1, b"d")
    yield "entries", by_grpc(RATE_LIMIT, domain + field(2, entry(b"k", b"v" * 495) * 8) * 1024)
    yield "long keys", by_grpc(RATE_LIMIT, domain + field(2, entry(b"k", b"v" * 4170)) * 1000)
    yield "durations", by_grpc(RATE_LIMIT, domain + field(2, entry(b"brigade.duration", b"0s" * 10) * 8) * 1024)
    yield "a repeated field", by_grpc(RATE_LIMIT, field(1, b"") * (2 * MIB))
    yield "quota entries", by_grpc(QUOTAS, domain + field(2, field(1, field(1, b"") * (MIB // 2 - 8))))
    yield "quota buckets", by_grpc(QUOTAS, domain + field(2, field(1, entry(b"k", b"v")) + b"\x18\1") * (MIB // 16))


def peer_cases() -> Cases:
    """Questions of a node that is no member yet (src/net/frame.h, handshake.h)."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_128bits_withSeed
    xxh3.restype = ctypes.c_uint64  # the low half, which is returned in the first register
    xxh3.argtypes = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64]

    def frame(kind: int, payload: bytes) -> bytes:
        checksum = xxh3(payload, len(payload), kind << 32 | len(payload))
        return struct.pack("<IIQ", len(payload), kind, checksum) + payload

    def question(message: bytes) -> Request:
        hello = b"BRGD" + struct.pack("<HHBBQQQQQHH", 2, 1000, 3, 0, 0, 0, 1, 1, 1, 1, 0) + b"x"
        return until_closed(frame(1, hello) + frame(4, b"F" + message))

    words = 2 * MIB // 8 - 2
    yield "plain words", question(struct.pack("<II", 0, words) + bytes(8 * words))
    yield "packed words", question(b"\x60\xff\x7f" + b"\0\xff" * 0x7FFF)
