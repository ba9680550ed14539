package brigade;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/** The high 64 bits of the seeded XXH3-128 hash (xxHash 0.8), by which the nodes assign a key to a shard. */
final class Xxh3 {
    /** XXH3 has other algorithms for more bytes, and no client routes such keys. */
    static final int BYTES_MAX = 128;

    private static final long PRIME32_2 = 0x85EBCA77L;
    private static final long PRIME1 = 0x9E3779B185EBCA87L;
    private static final long PRIME2 = 0xC2B2AE3D27D4EB4FL;
    private static final long PRIME3 = 0x165667B19E3779F9L;
    private static final long PRIME4 = 0x85EBCA77C2B2AE63L;
    private static final String SECRET = new String(HexFormat.of().parseHex(
            "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221"
            + "b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8"
            + "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364"), StandardCharsets.ISO_8859_1);

    private Xxh3() {
    }

    /** Requires a word of 1 to {@link #BYTES_MAX} bytes. */
    static long high(String key, long seed) {
        if (key.length() > 8) {
            return key.length() > 16 ? of17To128(key, seed) : of9To16(key, seed);
        }
        return key.length() > 3 ? of4To8(key, seed) : of1To3(key, seed);
    }

    private static long of1To3(String key, long seed) {
        int size = key.length();
        int packed = key.charAt(size - 1) << 24 | size << 16 | key.charAt(0) << 8 | key.charAt(size >> 1);
        long value = Integer.toUnsignedLong(Integer.rotateLeft(packed, 13)) ^ ((read32(SECRET, 8) ^ read32(SECRET, 12)) - seed);
        value = (value ^ value >>> 33) * PRIME2;
        value = (value ^ value >>> 29) * PRIME3;
        return value ^ value >>> 32;
    }

    private static long of4To8(String key, long seed) {
        long spread = seed ^ (long) Integer.reverseBytes((int) seed) << 32;
        long value = (read32(key, 0) | read32(key, key.length() - 4) << 32) ^ ((read64(SECRET, 16) ^ read64(SECRET, 24)) + spread);
        long factor = PRIME1 + 4L * key.length();
        return avalanche(Math.unsignedMultiplyHigh(value, factor) + 2 * value * factor);
    }

    private static long of9To16(String key, long seed) {
        long last = read64(key, key.length() - 8);
        long value = read64(key, 0) ^ last ^ ((read64(SECRET, 32) ^ read64(SECRET, 40)) - seed);
        last ^= (read64(SECRET, 48) ^ read64(SECRET, 56)) + seed;
        long high = Math.unsignedMultiplyHigh(value, PRIME1) + last + (last & 0xFFFFFFFFL) * (PRIME32_2 - 1);
        long low = value * PRIME1 + ((key.length() - 1L) << 54);
        return avalanche(Math.unsignedMultiplyHigh(low ^ Long.reverseBytes(high), PRIME2) + high * PRIME2);
    }

    private static long of17To128(String key, long seed) {
        int size = key.length();
        long low = size * PRIME1;
        long high = 0;
        for (int i = (size - 1) / 32; i >= 0; i--) { // mixes 16 bytes from either end into the two sums
            int front = 16 * i;
            int back = size - 16 * (i + 1);
            low = (low + mix(key, front, 32 * i, seed)) ^ (read64(key, back) + read64(key, back + 8));
            high = (high + mix(key, back, 32 * i + 16, seed)) ^ (read64(key, front) + read64(key, front + 8));
        }
        return -avalanche(low * PRIME1 + high * PRIME4 + (size - seed) * PRIME2);
    }

    private static long mix(String key, int at, int secretAt, long seed) {
        long left = read64(key, at) ^ (read64(SECRET, secretAt) + seed);
        long right = read64(key, at + 8) ^ (read64(SECRET, secretAt + 8) - seed);
        return Math.unsignedMultiplyHigh(left, right) ^ left * right;
    }

    private static long avalanche(long value) {
        long mixed = (value ^ value >>> 37) * 0x165667919E3779F9L;
        return mixed ^ mixed >>> 32;
    }

    private static long read32(String word, int at) {
        return word.charAt(at) | word.charAt(at + 1) << 8 | word.charAt(at + 2) << 16 | (long) word.charAt(at + 3) << 24;
    }

    private static long read64(String word, int at) {
        return read32(word, at) | read32(word, at + 4) << 32;
    }
}
