'use strict';
// The high 64 bits of the seeded XXH3-128 hash (xxHash 0.8), by which the nodes assign a key to a shard.

const LENGTH_MAX = 128; // bytes; XXH3 has other algorithms for longer input, and no client routes such keys

const PRIME32_2 = 0x85ebca77n;
const PRIME1 = 0x9e3779b185ebca87n;
const PRIME2 = 0xc2b2ae3d27d4eb4fn;
const PRIME3 = 0x165667b19e3779f9n;
const PRIME4 = 0x85ebca77c2b2ae63n;
const SECRET = new DataView(Uint8Array.from(Buffer.from(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
  'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364', 'hex')).buffer);
// Holds the key that is being hashed. It has room for one more character, so that a key that is too long shows.
const bytes = Buffer.alloc(LENGTH_MAX + 4);
const input = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
const scratch = new DataView(new ArrayBuffer(8));

/** @type {(value: bigint) => bigint} */
const wrap = (value) => BigInt.asUintN(64, value);
/** @type {(view: DataView, at: number) => bigint} */
const word = (view, at) => view.getBigUint64(at, true);

/**
 * Returns undefined for a key of more than LENGTH_MAX bytes. Requires: the key is not empty.
 * @param {string | Buffer} key
 * @param {bigint} seed
 * @returns {bigint | undefined}
 */
function high64(key, seed) {
  const size = typeof key === 'string' ? bytes.write(key) : key.copy(bytes);
  if (size > LENGTH_MAX) return undefined;
  if (size > 16) return hash17To128(size, seed);
  if (size > 8) return hash9To16(size, seed);
  return size > 3 ? hash4To8(size, seed) : hash1To3(size, seed);
}

/** @param {bigint} sum */
function avalanche(sum) {
  const value = wrap(sum);
  const mixed = wrap((value ^ (value >> 37n)) * 0x165667919e3779f9n);
  return mixed ^ (mixed >> 32n);
}

/** @param {bigint} value */
function swap(value) {
  scratch.setBigUint64(0, value);
  return word(scratch, 0);
}

/** @type {(size: number, seed: bigint) => bigint} */
function hash1To3(size, seed) {
  const packed = (bytes[size - 1] << 24) | (size << 16) | (bytes[0] << 8) | bytes[size >> 1];
  const flip = BigInt((SECRET.getUint32(8, true) ^ SECRET.getUint32(12, true)) >>> 0);
  let value = BigInt(((packed << 13) | (packed >>> 19)) >>> 0) ^ wrap(flip - seed);
  value = wrap((value ^ (value >> 33n)) * PRIME2);
  value = wrap((value ^ (value >> 29n)) * PRIME3);
  return value ^ (value >> 32n);
}

/** @type {(size: number, seed: bigint) => bigint} */
function hash4To8(size, seed) {
  const packed = BigInt(input.getUint32(0, true)) | (BigInt(input.getUint32(size - 4, true)) << 32n);
  const flip = wrap((word(SECRET, 16) ^ word(SECRET, 24)) + (seed ^ swap(seed & 0xffffffffn)));
  const product = (packed ^ flip) * (PRIME1 + BigInt(4 * size));
  return avalanche((product >> 64n) + 2n * product);
}

/** @type {(size: number, seed: bigint) => bigint} */
function hash9To16(size, seed) {
  const last = word(input, size - 8);
  const product = wrap(word(input, 0) ^ last ^ ((word(SECRET, 32) ^ word(SECRET, 40)) - seed)) * PRIME1;
  const keyed = wrap(last ^ ((word(SECRET, 48) ^ word(SECRET, 56)) + seed));
  const high = wrap((product >> 64n) + keyed + (keyed & 0xffffffffn) * (PRIME32_2 - 1n));
  const low = wrap(product + (BigInt(size - 1) << 54n)) ^ swap(high);
  return avalanche(((low * PRIME2) >> 64n) + wrap(high * PRIME2));
}

/** @type {(size: number, seed: bigint) => bigint} */
function hash17To128(size, seed) {
  let low = wrap(BigInt(size) * PRIME1);
  let high = 0n;
  for (let i = (size - 1) >> 5; i >= 0; i--) { // mixes 16 bytes from either end into the two sums
    const back = size - 16 * (i + 1);
    low = mix(low, 16 * i, back, 32 * i, seed);
    high = mix(high, back, 16 * i, 32 * i + 16, seed);
  }
  return wrap(-avalanche(BigInt.asUintN(64, low * PRIME1 + high * PRIME4 + (BigInt(size) - seed) * PRIME2)));
}

/** @type {(sum: bigint, block: number, other: number, secret: number, seed: bigint) => bigint} */
function mix(sum, block, other, secret, seed) {
  const product = BigInt.asUintN(64, word(input, block) ^ (word(SECRET, secret) + seed)) *
    BigInt.asUintN(64, word(input, block + 8) ^ (word(SECRET, secret + 8) - seed));
  return BigInt.asUintN(64, (sum + (wrap(product) ^ (product >> 64n))) ^ (word(input, other) + word(input, other + 8)));
}

module.exports = {high64};
