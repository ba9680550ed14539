"""Turns a visitor's address into the key that /v1/check uses for it (docs/proxies.md)."""

import ipaddress
import re

VISITOR_PREFIX = 64  # one visitor usually has every address of such an IPv6 network


def address_key(address: object) -> str:
    """An IPv4 address, also one inside an IPv6 address, or the IPv6 address's /64. A port is dropped. Other text is returned
    as it is, and None as the empty key."""
    text = "" if address is None else str(address)
    found = re.match(r"\[([^\]]*)\]|([^:]*):[^:]*\Z", text)
    host = (found[1] or found[2] or "") if found else text
    try:
        parsed = ipaddress.ip_address(host.partition("%")[0] if ":" in host else host)
    except ValueError:
        return text
    if parsed.version == 4:
        return str(parsed)
    bits = int(parsed)
    if (inner := _ipv4_in(bits)) is not None:
        return str(ipaddress.IPv4Address(inner & 0xFFFF_FFFF))
    if bits >> 80 == 0x64_FF9B_0001:  # local NAT64: its operator chooses where the IPv4 address is
        return str(parsed)
    return str(ipaddress.IPv6Network((bits, VISITOR_PREFIX), strict=False))


def _ipv4_in(bits: int) -> int | None:
    """A number whose lowest 32 bits are the IPv4 address that this IPv6 address carries."""
    if bits >> 32 in (0xFFFF, 0xFFFF_0000, 0x64_FF9B << 64) or 1 << 24 <= bits < 1 << 32:  # mapped, translated, NAT64, compatible
        return bits
    if bits >> 96 == 0x2001_0000:  # Teredo
        return ~bits
    return bits >> 80 if bits >> 112 == 0x2002 else None  # 6to4
