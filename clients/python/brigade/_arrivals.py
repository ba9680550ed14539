"""What a middleware tells a ceiling about a request: its route, its visitor, and how long it has waited at this server."""

import contextvars
import os
import re
import socket
import ssl
import struct
import sys
import time
from collections.abc import Collection, Mapping
from typing import Any, NamedTuple

ENTERED = "brigade.entered"  # in a request's environ or scope: time.monotonic() before the application's first middleware
UNMATCHED = "*"  # the route of all requests that the router does not know
ROUTE_MAX = 188  # bytes, which leaves room for the process
VISITOR_MAX = 55  # bytes, as of an IPv6 address with its port
SEGMENT_MAX = 24  # bytes of a path's segment that is not taken for an id
YEAR = 365 * 86400
STAMP = re.compile(r"(?:t=)?([0-9]{1,20}(?:\.[0-9]{1,9})?)")
NO_ADDRESS = re.compile(r"[^\w.:\[\]]", re.ASCII)
TCP_INFO = struct.Struct("44xI4xI")  # Linux: tcpi_last_data_sent and tcpi_last_data_recv


class Wait(NamedTuple):
    """In seconds."""
    queued: float = 0.0
    stamped: float | None = None  # since X-Request-Start, by another machine's clock


class Arrival(NamedTuple):
    limits: Collection[object]  # whose outcomes the middleware reports
    route: bytes
    wait: Wait

    def words(self) -> list[object]:
        words: list[object] = ["ROUTE", self.route, "QUEUED", max(0, round(1000 * self.wait.queued))]
        return words if self.wait.stamped is None else [*words, "STAMPED", round(1000 * self.wait.stamped)]


# Set while a middleware acquires. An argument would not get through an application's own acquire().
ARRIVAL: contextvars.ContextVar[Arrival | None] = contextvars.ContextVar("brigade.arrival", default=None)


def route_word(route: object, addresses: str = "") -> bytes:
    name = str(route).encode(errors="replace")[:ROUTE_MAX].decode(errors="ignore") or UNMATCHED
    return f"{name}#{os.getpid()}@{visitor_of(addresses)}".encode()


def visitor_of(addresses: str) -> str:
    """Only the last counts, because a visitor can forge the others."""
    return NO_ADDRESS.split(addresses[-VISITOR_MAX:])[-1]


def wsgi_addresses(environ: Mapping[str, Any]) -> str:
    return str(environ.get("HTTP_X_FORWARDED_FOR") or environ.get("REMOTE_ADDR", ""))


def asgi_addresses(scope: Mapping[str, Any]) -> str:
    for name, value in reversed(list(scope.get("headers", ()))):
        if name == b"x-forwarded-for":
            return str(value, "latin-1")
    return str((scope.get("client") or ("",))[0])


def guessed_route(method: str, path: str) -> str:
    return f"{method} " + "/".join("*" if len(segment.encode(errors="replace")) > SEGMENT_MAX or re.search("[0-9]", segment) else segment
                                   for segment in path.split("/", 4)[:4])


def since_stamp(header: str, spent: float = 0.0) -> float | None:
    """`spent`: the time in earlier middlewares. A repeated header has a comma. At most one unit gives a date within a year."""
    found, now = STAMP.fullmatch(header.strip()), time.time() - spent
    ages = (now - float(found[1]) / unit for unit in (1, 1e3, 1e6, 1e9)) if found else ()
    return next((age for age in ages if abs(age) <= YEAR), None)


def since_received(connection: Any, at_least: float = 0.0) -> float | None:
    """For how long the kernel has had the request. A pipelined one counts from the answer before it.
    With TLS it is unknown: the request is sent only once the server has had time for the handshake.
    `at_least` is an estimate, which counts as far back as the connection's opening or its last answer."""
    if sys.platform != "linux" or isinstance(connection, ssl.SSLSocket):
        return None
    try:
        sent_ms, received_ms = TCP_INFO.unpack(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_INFO.size))
    except (AttributeError, OSError, ValueError, struct.error):  # no socket, a Unix socket, or a closed one
        return None
    return float(min(sent_ms / 1000, max(received_ms / 1000, at_least)))


def since_entered(request: Mapping[str, Any]) -> float:
    now = time.monotonic()
    return now - float(request.get(ENTERED, now))


def wsgi_wait(environ: Mapping[str, Any]) -> Wait:
    received, spent = since_received(environ.get("gunicorn.socket")), since_entered(environ)
    return Wait(0.0, since_stamp(environ.get("HTTP_X_REQUEST_START", ""), spent)) if received is None else Wait(received - spent)
