'use strict';
// Turns a visitor's address into the key that /v1/check uses for it (docs/proxies.md).
const {isIPv6, isIPv4} = require('node:net');

const VISITOR_PREFIX = 64n; // one visitor usually has every address of such an IPv6 network

/**
 * An IPv4 address, also one inside an IPv6 address, or the IPv6 address's /64. A port is dropped. Other text is returned as it
 * is, and undefined as the empty key.
 * @param {string | null | undefined} address
 * @returns {string}
 */
function addressKey(address) {
  const text = String(address ?? '');
  const found = /^\[([^\]]*)\]|^([^:]*):[^:]*$/.exec(text);
  const host = found ? found[1] ?? found[2] : text;
  if (isIPv4(host)) return host;
  const [bare] = host.split('%', 1);
  if (!isIPv6(bare)) return text;
  const bits = bitsOf(bare);
  const inner = ipv4In(bits);
  if (inner !== undefined) return [24n, 16n, 8n, 0n].map((shift) => (inner >> shift) & 0xffn).join('.');
  if (bits >> 80n === 0x64_ff9b_0001n) return textOf(bits); // local NAT64: its operator chooses where the IPv4 address is
  const hostBits = 128n - VISITOR_PREFIX;
  return `${textOf((bits >> hostBits) << hostBits)}/${VISITOR_PREFIX}`;
}

/**
 * A number whose lowest 32 bits are the IPv4 address that this IPv6 address carries.
 * @param {bigint} bits
 */
function ipv4In(bits) {
  const compatible = bits >= 1n << 24n && bits < 1n << 32n;
  if (compatible || [0xffffn, 0xffff_0000n, 0x64_ff9bn << 64n].includes(bits >> 32n)) return bits; // mapped, translated, NAT64
  if (bits >> 96n === 0x2001_0000n) return ~bits; // Teredo
  return bits >> 112n === 0x2002n ? bits >> 80n : undefined; // 6to4
}

/**
 * A URL writes its host in hex only, as RFC 5952 asks.
 * @param {string} address
 */
function canonical(address) {
  return new URL(`http://[${address}]`).hostname.slice(1, -1);
}

/** @param {string} address */
function bitsOf(address) {
  const [head, tail = []] = canonical(address).split('::').map((part) => (part ? part.split(':') : []));
  const groups = [...head, ...Array(8 - head.length - tail.length).fill('0'), ...tail];
  return BigInt(`0x${groups.map((group) => group.padStart(4, '0')).join('')}`);
}

/** @param {bigint} bits */
function textOf(bits) {
  return canonical(bits.toString(16).padStart(32, '0').replace(/.{4}(?=.)/g, '$&:'));
}

module.exports = {addressKey};
