'use strict';
// The token buckets by which a process limits its own calls when no node decides. Does no I/O.
const {Fifo} = require('./fifo');
const {keyName} = require('./keys');

const KEYS_MAX = 10_000; // of one limit that have a bucket, and as many that have terms of their own
const RATE = /^(\d+(?:\.\d+)?)(k?)(?: ?\/ ?| per | every )(\d*) ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)$/;
const PERCENT = /^(\d{1,6}(?:\.\d+)?) ?%$/;
/** @type {Record<string, number>} */
const UNIT_MS = {ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000}; // by the first letter, except for ms
const ROUNDING = 1e-9; // of a token, which sums of fractions may lack

/**
 * @typedef {{limit: string, key: string | Buffer, cost: number}} Part
 * @typedef {number[]} Terms a burst, and tokens per second
 * @typedef {{source: 'client', remaining: number}} Mark
 * @typedef {{refusedBy: string, reason: 'empty' | 'too_costly', retryAfterMs: number}} Refusal
 */

/**
 * A map that drops the entry that was set least recently.
 * @template T
 * @extends {Map<string, T>}
 */
class Latest extends Map {
  /** @type {Fifo<string>} */
  #order = new Fifo();

  /**
   * @param {string} name
   * @param {T} value
   */
  set(name, value) {
    this.#order.delete(name);
    this.#order.add(name);
    if (this.#order.size > KEYS_MAX) this.delete(String(this.#order.first));
    return super.set(name, value);
  }

  /** @param {string} name */
  delete(name) {
    this.#order.delete(name);
    return super.delete(name);
  }
}

class LocalRate {
  /** @type {Latest<{tokens: number, at: number}>} */
  buckets = new Latest();
  /** @type {Terms | undefined} a percentage needs the limit's terms first */
  usual;
  #share;
  #ofLimit = [1, 1]; // this and those of the keys are as the nodes have told them
  /** @type {Latest<Terms>} */
  #ofKeys = new Latest();

  /**
   * @param {string} limit
   * @param {string} text
   */
  constructor(limit, text) {
    const [, count, thousands, units, unit = ''] = RATE.exec(text) ?? [];
    const tokens = Number(count) * (thousands ? 1000 : 1);
    const perSecond = 1000 * tokens / (Number(units || 1) * (UNIT_MS[unit] ?? UNIT_MS[unit[0]]));
    this.text = text;
    this.#share = Number(PERCENT.exec(text)?.[1]) / 100;
    if (perSecond > 0 && perSecond < Infinity) this.usual = [tokens, perSecond];
    else if (!this.#share) throw new TypeError(`localRates: limit ${limit}: expected a rate above 0, such as '100/m', '5/10s' or '50%': ${text}`);
  }

  /**
   * @param {string} name
   * @param {number[]} told the key's terms, and the limit's
   */
  learn(name, told) {
    this.#ofLimit = told.slice(2);
    if (this.#share) this.usual = this.#ofLimit.map((one) => this.#share * one);
    if (told[0] === told[2] && told[1] === told[3]) this.#ofKeys.delete(name);
    else this.#ofKeys.set(name, told);
  }

  /**
   * Its terms are the key's own, scaled as the local rate is to the limit's.
   * @param {string} name
   * @param {number} now
   */
  refilled(name, now) {
    const own = this.#ofKeys.get(name) ?? this.#ofLimit;
    const [scaled, perSecond] = (this.usual ?? []).map((usual, i) => usual * (own[i] / this.#ofLimit[i]));
    const [size, tokenMs] = [Math.max(1, scaled), 1000 / perSecond];
    const bucket = this.buckets.get(name) ?? {tokens: size, at: now};
    this.buckets.set(name, bucket);
    return Object.assign(bucket, {tokens: Math.min(size, bucket.tokens + (now - bucket.at) / tokenMs), at: now, size, tokenMs});
  }
}

class LocalRates {
  #rates;

  /** @param {Record<string, string>} texts by limit */
  constructor(texts) {
    if (typeof texts !== 'object' || Symbol.iterator in texts) throw new TypeError("localRates: expected an object such as {api: '100/m'}");
    this.#rates = new Map(Object.entries(texts).map(([limit, text]) => [limit, new LocalRate(limit, text)]));
  }

  /** @param {string} limit */
  #rateOf(limit) {
    const all = this.#rates.get('*');
    if (all && !this.#rates.has(limit)) this.#rates.set(limit, new LocalRate(limit, all.text));
    return this.#rates.get(limit);
  }

  /** @param {Part[]} parts */
  needsTerms(parts) {
    return this.#rates.size > 0 && parts.some(({limit}) => this.#rateOf(limit));
  }

  /**
   * @param {Part[]} parts
   * @param {any[]} answer
   */
  learn(parts, answer) {
    if (this.#rates.size === 0) return;
    for (const [i, one] of (Array.isArray(answer[4]) ? answer[4] : [answer]).entries()) {
      if (one[9]) this.#rateOf(parts[i].limit)?.learn(keyName(parts[i].key), one[9].map(Number));
    }
  }

  /** @param {Part} part */
  covers({limit}) {
    return this.#rateOf(limit)?.usual !== undefined;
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
      const rate = this.#rateOf(limit);
      if (!rate?.usual) return undefined;
      const bucket = rate.refilled(keyName(key), now);
      const ms = cost >= 0 && cost <= bucket.size + ROUNDING ? (cost - bucket.tokens - ROUNDING) * bucket.tokenMs : Infinity;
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
    this.#rates.get(limit)?.buckets.delete(keyName(key));
  }
}

exports.LocalRates = LocalRates;
