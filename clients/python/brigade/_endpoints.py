"""Reads the addresses of nodes."""

import dataclasses
import functools
import ipaddress
import re
import ssl
import urllib.parse
from collections.abc import Iterable

USUAL_PORT = 7421
PLAIN = re.compile(r"(?P<host>\[[\w:.%-]+\]|[\w:.%-]+):(?P<port>\d+)")
URL = re.compile(r"redis(?P<sealed>s)?://(?:[^:]*:(?P<password>(?:[^%]|%[0-9a-f]{2})*)@)?"
                 r"(?P<host>\[[\w:.%-]+\]|[\w.-]+)(?::(?P<port>\d+))?(?:/0?)?", re.IGNORECASE)


@dataclasses.dataclass(frozen=True)
class Endpoint:
    address: str  # HOST:PORT
    host: str
    port: int
    token: str | bytes | None = dataclasses.field(repr=False)
    tls: ssl.SSLContext | None


def endpoints(addresses: str | Iterable[str], kind: str, token: str | None, tls: ssl.SSLContext | None) -> list[Endpoint]:
    """An error names a bad address only by its place, because any part of it may belong to a password."""
    found, system_trust = [], functools.cache(ssl.create_default_context)
    for place, text in enumerate(addresses.split(",") if isinstance(addresses, str) else addresses, 1):
        match = PLAIN.fullmatch(text.strip()) or URL.fullmatch(text.strip())
        parts = match.groupdict("") if match else {"host": "", "port": ""}
        host, port = parts["host"].replace("%25", "%") if "password" in parts else parts["host"], parts["port"] or USUAL_PORT
        if not (_is_host(host.strip("[]")) and 0 < int(port) < 65536):
            raise ValueError(f"{kind} {place}: expected HOST:PORT, such as 10.0.0.1:7421, or redis[s]://[:TOKEN@]HOST[:PORT]")
        found.append(Endpoint(f"{host}:{port}", host.strip("[]"), int(port), token or urllib.parse.unquote_to_bytes(parts.get("password", "")),
                              tls or (system_trust() if parts.get("sealed") else None)))
    return found


def _is_host(host: str) -> bool:
    try:
        return bool(ipaddress.IPv6Address(host) if ":" in host or "%" in host else host.encode("idna"))
    except ValueError:
        return False
