'use strict';
// Turns a visitor's address into the key that /v1/check uses for it (docs/reference/proxies.md).
const {isIPv6, isIPv4} = require('node:net');

const VISITOR_PREFIX = 64; // one visitor usually has every address of such an IPv6 network

/** @typedef {{bits: bigint, width: number}} Address */

/**
 * The visitor's network: that of an IPv4 address, also one inside an IPv6 address, or else of the IPv6 address. A port is
 * dropped. Other text is returned as it is, and undefined as the empty key.
 * @param {string | null | undefined} address the peer of the request's socket
 * @param {import('./client').Visitors} [settings]
 * @returns {string}
 */
function addressKey(address, {forwardedFor, proxies = 0, ipv4Prefix = 32, ipv6Prefix = VISITOR_PREFIX} = {}) {
  if (!(ipv4Prefix >= 1 && ipv4Prefix <= 32 && ipv6Prefix >= 1 && ipv6Prefix <= 128)) {
    throw new RangeError('expected an ipv4Prefix from 1 to 32, and an ipv6Prefix from 1 to 128');
  }
  const text = String(address ?? '');
  const parsed = (proxies ? parse(forwarded(text, forwardedFor, proxies)) : undefined) ?? parse(text);
  if (!parsed) return text;
  const {bits} = parsed;
  const inner = parsed.width === 32 ? bits : ipv4In(bits);
  if (inner !== undefined) {
    const network = masked({bits: inner & 0xffff_ffffn, width: 32}, ipv4Prefix);
    return [24n, 16n, 8n, 0n].map((shift) => (network >> shift) & 0xffn).join('.') + (ipv4Prefix < 32 ? `/${ipv4Prefix}` : '');
  }
  if (bits >> 80n === 0x64_ff9b_0001n) return textOf(bits); // local NAT64: its operator chooses where the IPv4 address is
  return textOf(masked(parsed, ipv6Prefix)) + (ipv6Prefix < 128 ? `/${ipv6Prefix}` : '');
}

/**
 * @param {string} text
 * @returns {Address | undefined}
 */
function parse(text) {
  const found = /^\[([^\]]*)\]|^([^:]*):[^:]*$/.exec(text);
  const host = found ? found[1] ?? found[2] : text;
  if (isIPv4(host)) return {bits: host.split('.').reduce((bits, byte) => (bits << 8n) | BigInt(byte), 0n), width: 32};
  const [bare] = host.split('%', 1);
  if (!isIPv6(bare)) return undefined;
  const bits = bitsOf(bare);
  return bits >> 32n === 0xffffn ? {bits: bits & 0xffff_ffffn, width: 32} : {bits, width: 128};
}

/**
 * @param {Address} address
 * @param {number} length
 */
function masked({bits, width}, length) {
  return (bits >> BigInt(width - length)) << BigInt(width - length);
}

/**
 * The last hop that is no trusted proxy, or else the first.
 * @param {string} peer
 * @param {string | string[] | undefined} forwardedFor
 * @param {number | string | string[]} proxies
 */
function forwarded(peer, forwardedFor, proxies) {
  const lines = String(forwardedFor ?? '');
  const hops = [...(lines ? lines.split(',').map((hop) => hop.trim()) : []), peer];
  if (typeof proxies === 'number') return hops[Math.max(0, hops.length - 1 - Math.max(0, proxies))];
  const ranges = String(proxies).split(',').map(rangeOf);
  /** @param {Address | undefined} hop */
  const isProxy = (hop) => hop && ranges.some(({first, length}) => first.width === hop.width && masked(hop, length) === first.bits);
  return hops.findLast((hop) => !isProxy(parse(hop))) ?? hops[0];
}

/** @param {string} text */
function rangeOf(text) {
  const [address, bits] = text.trim().split('/');
  const first = parse(address);
  const length = Number(bits ?? first?.width);
  if (!first || !Number.isInteger(length) || length < 0 || length > first.width || masked(first, length) !== first.bits) {
    throw new TypeError(`proxies: expected a number, or ranges such as 10.0.0.0/8: ${text}`);
  }
  return {first, length};
}

/**
 * A number whose lowest 32 bits are the IPv4 address that this IPv6 address carries.
 * @param {bigint} bits
 */
function ipv4In(bits) {
  const compatible = bits >= 1n << 24n && bits < 1n << 32n;
  if (compatible || [0xffff_0000n, 0x64_ff9bn << 64n].includes(bits >> 32n)) return bits; // translated, NAT64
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
