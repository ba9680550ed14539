'use strict';
// The token buckets by which a process limits its own calls when no node decides. Does no I/O.
const {Fifo} = require('./fifo');
const {keyName} = require('./keys');

const BUCKETS_MAX = 10_000; // of a limit; the one that was asked least recently is dropped
const RATE = /^(\d+(?:\.\d+)?)(k?)(?: ?\/ ?| per | every )(\d*) ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)$/;
/** @type {Record<string, number>} */
const UNIT_MS = {ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000}; // by the first letter, except for ms
const ROUNDING = 1e-9; // of a token, which sums of fractions may lack

/**
 * @typedef {{limit: string, key: string | Buffer, cost: number}} Part
 * @typedef {{source: 'client', remaining: number}} Mark
 * @typedef {{refusedBy: string, reason: 'empty' | 'too_costly', retryAfterMs: number}} Refusal
 */

class LocalRate {
  /** @type {Map<string, {tokens: number, at: number}>} */
  #buckets = new Map();
  /** @type {Fifo<string>} */
  #asked = new Fifo();

  /**
   * @param {string} limit
   * @param {string} text
   */
  constructor(limit, text) {
    const [, count, thousands, units, unit = ''] = RATE.exec(text) ?? [];
    const tokens = Number(count) * (thousands ? 1000 : 1);
    this.size = Math.max(1, tokens);
    this.tokenMs = Number(units || 1) * (UNIT_MS[unit] ?? UNIT_MS[unit[0]]) / tokens;
    if (!(this.tokenMs > 0 && this.tokenMs < Infinity)) {
      throw new TypeError(`localRates: limit ${limit}: expected a rate above 0, such as '100/m' or '5/10s': ${text}`);
    }
  }

  /**
   * @param {Part['key']} key
   * @param {number} now
   */
  refilled(key, now) {
    const name = keyName(key);
    const bucket = this.#buckets.get(name) ?? {tokens: this.size, at: now};
    this.#buckets.set(name, bucket);
    this.#asked.delete(name);
    this.#asked.add(name);
    if (this.#buckets.size > BUCKETS_MAX) this.drop(String(this.#asked.first));
    return Object.assign(bucket, {tokens: Math.min(this.size, bucket.tokens + (now - bucket.at) / this.tokenMs), at: now});
  }

  /** @param {string} name */
  drop(name) {
    this.#buckets.delete(name);
    this.#asked.delete(name);
  }
}

class LocalRates {
  #rates;

  /** @param {Record<string, string>} texts by limit */
  constructor(texts) {
    if (typeof texts !== 'object' || Symbol.iterator in texts) throw new TypeError("localRates: expected an object such as {api: '100/m'}");
    this.#rates = new Map(Object.entries(texts).map(([limit, text]) => [limit, new LocalRate(limit, text)]));
  }

  /** @param {Part[]} parts */
  coverAll(parts) {
    return parts.every(({limit}) => this.#rates.has(limit));
  }

  /**
   * Takes the costs of all parts that have a rate, or of none. Only those parts get a mark.
   * @param {Part[]} parts
   * @param {number} now
   * @returns {{marks: (Mark | undefined)[], refusal?: Refusal}}
   */
  take(parts, now) {
    let [longest, refusedBy] = [0, ''];
    const buckets = parts.map(({limit, key, cost}) => {
      const rate = this.#rates.get(limit);
      if (!rate) return undefined;
      const bucket = rate.refilled(key, now);
      const ms = cost >= 0 && cost <= rate.size ? (cost - bucket.tokens - ROUNDING) * rate.tokenMs : Infinity;
      if (ms > longest) [longest, refusedBy] = [ms, limit];
      return bucket;
    });
    for (const [i, bucket] of buckets.entries()) if (bucket && longest === 0) bucket.tokens -= parts[i].cost;
    /** @type {(Mark | undefined)[]} */
    const marks = buckets.map((bucket) => bucket && {source: 'client', remaining: Math.max(0, Math.floor(bucket.tokens + ROUNDING))});
    if (longest === 0) return {marks};
    if (longest === Infinity) return {marks, refusal: {refusedBy, reason: 'too_costly', retryAfterMs: -2}};
    return {marks, refusal: {refusedBy, reason: 'empty', retryAfterMs: Math.ceil(longest)}};
  }

  /**
   * @param {string} limit
   * @param {Part['key']} key
   */
  reset(limit, key) {
    this.#rates.get(limit)?.drop(keyName(key));
  }
}

module.exports = {LocalRates};
