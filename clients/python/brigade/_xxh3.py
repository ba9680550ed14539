"""The high 64 bits of the seeded XXH3-128 hash (xxHash 0.8), by which the nodes assign a key to a shard."""

import struct

LENGTH_MAX = 128  # bytes; hashing a longer key would cost about as much here as routing saves the nodes

_MASK = 2**64 - 1
_PRIME32_2 = 0x85EBCA77
_PRIME1, _PRIME2, _PRIME3, _PRIME4 = 0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9, 0x85EBCA77C2B2AE63
_SECRET = bytes.fromhex("b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221"
                        "b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8"
                        "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364")
_u32, _u64, _two_u64 = (struct.Struct(layout).unpack_from for layout in ("<I", "<Q", "<QQ"))
_ROUND_WORDS = list(struct.iter_unpack("<4Q", _SECRET))
_FLIP_1_TO_3 = _u32(_SECRET, 8)[0] ^ _u32(_SECRET, 12)[0]
_FLIP_4_TO_8, _FLIP_9_LOW, _FLIP_9_HIGH = (_u64(_SECRET, at)[0] ^ _u64(_SECRET, at + 8)[0] for at in (16, 32, 48))


def high64(data: bytes, seed: int) -> int:
    """Requires: 1 <= len(data) <= LENGTH_MAX."""
    size = len(data)
    if size > 16:
        return _hash_17_to_128(data, size, seed)
    if size > 8:
        return _hash_9_to_16(data, size, seed)
    return _hash_4_to_8(data, size, seed) if size > 3 else _hash_1_to_3(data, size, seed)


def _avalanche(value: int) -> int:
    value &= _MASK
    value = (value ^ value >> 37) * 0x165667919E3779F9 & _MASK
    return value ^ value >> 32


def _swap(value: int, size: int) -> int:
    return int.from_bytes(value.to_bytes(size, "little"), "big")


def _hash_1_to_3(data: bytes, size: int, seed: int) -> int:
    word = data[-1] << 24 | size << 16 | data[0] << 8 | data[size >> 1]
    value = (word << 13 | word >> 19) & 0xFFFFFFFF ^ (_FLIP_1_TO_3 - seed) & _MASK
    value = (value ^ value >> 33) * _PRIME2 & _MASK
    value = (value ^ value >> 29) * _PRIME3 & _MASK
    return int(value ^ value >> 32)


def _hash_4_to_8(data: bytes, size: int, seed: int) -> int:
    seed ^= _swap(seed & 0xFFFFFFFF, 4) << 32
    word = _u32(data)[0] | _u32(data, size - 4)[0] << 32
    product = (word ^ (_FLIP_4_TO_8 + seed) & _MASK) * (_PRIME1 + 4 * size)
    return _avalanche((product >> 64) + 2 * product)


def _hash_9_to_16(data: bytes, size: int, seed: int) -> int:
    last = _u64(data, size - 8)[0]
    product = (_u64(data)[0] ^ last ^ (_FLIP_9_LOW - seed) & _MASK) * _PRIME1
    last ^= (_FLIP_9_HIGH + seed) & _MASK
    high = ((product >> 64) + last + (last & 0xFFFFFFFF) * (_PRIME32_2 - 1)) & _MASK
    low = (product + ((size - 1) << 54)) & _MASK ^ _swap(high, 8)
    return _avalanche((low * _PRIME2 >> 64) + high * _PRIME2)


def _hash_17_to_128(data: bytes, size: int, seed: int) -> int:
    """Each round mixes 16 bytes from either end into two sums, of which only the low 64 bits count."""
    low, high = size * _PRIME1, 0
    for i in range((size - 1) // 32, -1, -1):
        (a, b), (c, d) = _two_u64(data, 16 * i), _two_u64(data, size - 16 * (i + 1))
        s0, s1, s2, s3 = _ROUND_WORDS[i]
        one = (a ^ (s0 + seed) & _MASK) * (b ^ (s1 - seed) & _MASK)
        two = (c ^ (s2 + seed) & _MASK) * (d ^ (s3 - seed) & _MASK)
        low, high = (low + (one ^ one >> 64)) ^ (c + d), (high + (two ^ two >> 64)) ^ (a + b)
    return -_avalanche(low * _PRIME1 + high * _PRIME4 + (size - seed) * _PRIME2) & _MASK
