"""What nodes send each other (src/net/frame.h, handshake.h)."""

import struct

import xxhash


def frame(kind: int, payload: bytes) -> bytes:
    checksum = xxhash.xxh3_128(payload, seed=kind << 32 | len(payload)).intdigest() & (1 << 64) - 1
    return struct.pack("<IIQ", len(payload), kind, checksum) + payload


def greeting(purpose: int, cluster: tuple[int, int] | None, node: int, name: bytes, newest: int = 99, boot: int = 7) -> bytes:
    fields = struct.pack("<HHBBQQQQQHH", 1, newest, purpose, bool(cluster), *cluster or (0, 0), node, boot, 7, len(name), 0)
    return frame(1, b"BRGD" + fields + name)
