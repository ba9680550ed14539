"""Turns a visitor's address into the key that /v1/check uses for it (docs/reference/proxies.md)."""

import ipaddress
import re
from collections.abc import Iterable

VISITOR_PREFIX = 64  # one visitor usually has every address of such an IPv6 network

Address = ipaddress.IPv4Address | ipaddress.IPv6Address


def address_key(address: object, forwarded_for: str | Iterable[str] | None = None, *, proxies: int | str | Iterable[str] = 0,
                ipv4_prefix: int = 32, ipv6_prefix: int = VISITOR_PREFIX) -> str:
    """The visitor's network: that of an IPv4 address, also one inside an IPv6 address, or else of the IPv6 address. A port is
    dropped. Other text is returned as it is, and None as the empty key.

    `address` is the peer of the request's socket, and `forwarded_for` its X-Forwarded-For, as one text or as its lines.
    `proxies`: how many proxies of yours stand before the application, or their address ranges."""
    if not (1 <= ipv4_prefix <= 32 and 1 <= ipv6_prefix <= 128):
        raise ValueError("expected an ipv4_prefix from 1 to 32, and an ipv6_prefix from 1 to 128")
    text = "" if address is None else str(address)
    parsed = (_parse(_forwarded(text, forwarded_for, proxies)) if proxies else None) or _parse(text)
    if parsed is None:
        return text
    bits = int(parsed)
    if (inner := bits if parsed.version == 4 else _ipv4_in(bits)) is not None:
        return str(ipaddress.IPv4Network((inner & 0xFFFF_FFFF, ipv4_prefix), strict=False)).removesuffix("/32")
    if bits >> 80 == 0x64_FF9B_0001:  # local NAT64: its operator chooses where the IPv4 address is
        return str(parsed)
    return str(ipaddress.IPv6Network((bits, ipv6_prefix), strict=False)).removesuffix("/128")


def _parse(text: str) -> Address | None:
    found = re.match(r"\[([^\]]*)\]|([^:]*):[^:]*\Z", text)
    host = (found[1] or found[2] or "") if found else text
    try:
        parsed = ipaddress.ip_address(host.partition("%")[0] if ":" in host else host)
    except ValueError:
        return None
    return getattr(parsed, "ipv4_mapped", None) or parsed


def _forwarded(peer: str, forwarded_for: str | Iterable[str] | None, proxies: int | str | Iterable[str]) -> str:
    """The last hop that is no trusted proxy, or else the first."""
    lines = forwarded_for if isinstance(forwarded_for, str) else ",".join(forwarded_for or ())
    hops = [*(hop.strip() for hop in lines.split(",")), peer] if lines else [peer]
    if isinstance(proxies, int):
        return hops[max(0, len(hops) - 1 - max(0, proxies))]
    ranges = [ipaddress.ip_network(one.strip()) for one in (proxies.split(",") if isinstance(proxies, str) else proxies)]
    for hop in reversed(hops):
        if (parsed := _parse(hop)) is None or not any(parsed in one for one in ranges):
            return hop
    return hops[0]


def _ipv4_in(bits: int) -> int | None:
    """A number whose lowest 32 bits are the IPv4 address that this IPv6 address carries."""
    if bits >> 32 in (0xFFFF_0000, 0x64_FF9B << 64) or 1 << 24 <= bits < 1 << 32:  # translated, NAT64, compatible
        return bits
    if bits >> 96 == 0x2001_0000:  # Teredo
        return ~bits
    return bits >> 80 if bits >> 112 == 0x2002 else None  # 6to4
