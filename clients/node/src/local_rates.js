'use strict';
// The rates by which a process limits its own calls when no node decides. Does no I/O.
const {isCost} = require('./costs');
const {Fifo} = require('./fifo');
const {keyName} = require('./keys');
const {Bucket, ROUNDING, Window} = require('./local_buckets');

const KEYS_MAX = 10_000; // of one limit that have a bucket, and as many that have terms of their own
const RATE = /^(\d+(?:\.\d+)?)(k?)(?: ?\/ ?| per | every )(\d*) ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)$/;
const PERCENT = /^(\d{1,6}(?:\.\d+)?) ?%$/;
/** @type {Record<string, number>} */
const UNIT_MS = {ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000}; // by the first letter, except for ms

// A method of an admission without a reservation, which gets the cost of its settlement. Undefined: the estimate stands.
const SETTLE_LOCALLY = Symbol('brigade.settleLocally');

/**
 * @typedef {{limit: string, key: string | Buffer, cost: number, reserve?: boolean}} Part
 * @typedef {number[]} Terms a burst, and tokens per second
 * @typedef {import('./limits').Traits} Traits
 * @typedef {{[SETTLE_LOCALLY]?: (cost?: number) => void}} Settling
 * @typedef {{source: 'client', remaining: number} & Settling} Mark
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
  /** @type {Latest<Bucket | Window>} */
  buckets = new Latest();
  /** @type {Terms | undefined} a percentage needs the limit's terms first */
  usual;
  #share;
  /** @type {Traits | undefined} */
  #traits;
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
   * @param {Traits} [traits]
   */
  learn(name, told, traits = this.#traits) {
    // A limit that passes only keys with their own terms tells those twice. The smallest stand for the limit's.
    const keepsSmaller = traits?.isBlocked && this.#traits?.isBlocked;
    this.#ofLimit = told.slice(2).map((one, i) => (keepsSmaller ? Math.min(one, this.#ofLimit[i]) : one));
    this.#traits = traits;
    if (this.#share) this.usual = this.#ofLimit.map((one) => this.#share * one);
    if (told[0] === told[2] && told[1] === told[3] && !traits?.isBlocked) this.#ofKeys.delete(name);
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
    const [Kind, kept] = [this.#traits?.kind === 'sliding' ? Window : Bucket, this.buckets.get(name)];
    const bucket = kept instanceof Kind ? kept : new Kind();
    this.buckets.set(name, bucket);
    bucket.refill(Math.max(1, scaled), 1000 / perSecond, now);
    return bucket;
  }

  /**
   * Takes the cost, and returns the function that settles it, once. A fixed cost can only be taken back in full.
   * @param {Part} part
   * @param {Bucket | Window} bucket
   * @returns {(used?: number) => void}
   */
  take({key, cost, reserve}, bucket) {
    const entry = bucket.take(cost);
    let isOpen = true;
    return (used) => {
      const counts = isOpen && isCost(used) && (reserve || used === 0);
      isOpen = false;
      if (!counts) return;
      const current = this.refilled(keyName(key), performance.now());
      if (used < cost && current === bucket) current.giveBack(cost - used, entry); // otherwise the key was reset or forgotten
      else if (used > cost && this.#traits?.charges !== false) current.take(used - cost);
    };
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
   * @param {Part} part
   * @param {string[] | null} terms as a node tells them
   * @param {Traits} [traits]
   */
  learn({limit, key}, terms, traits) {
    if (terms) this.#rateOf(limit)?.learn(keyName(key), terms.map(Number), traits);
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
      const ms = cost >= 0 && cost <= bucket.size + ROUNDING ? bucket.waitMs(cost) : Infinity;
      if (ms > longest) [longest, refusedBy] = [ms, limit];
      return bucket;
    });
    const marks = buckets.map((bucket, i) => {
      if (!bucket) return undefined;
      const settling = longest === 0 && {[SETTLE_LOCALLY]: this.#rateOf(parts[i].limit)?.take(parts[i], bucket)};
      return /** @type {Mark} */ ({source: 'client', remaining: Math.max(0, Math.floor(bucket.tokens + ROUNDING)), ...settling});
    });
    if (longest === 0) return {marks};
    if (longest === Infinity) return {marks, refusal: {refusedBy, reason: 'too_costly', retryAfterMs: -2}};
    return {marks, refusal: {refusedBy, reason: 'empty', retryAfterMs: Math.ceil(longest)}};
  }

  /**
   * Takes a cost that was used already, also below zero.
   * @param {Part} part
   * @param {number} now
   */
  charge({limit, key, cost}, now) {
    const rate = this.#rateOf(limit);
    if (rate?.usual && cost > 0) rate.refilled(keyName(key), now).take(cost);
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
exports.SETTLE_LOCALLY = SETTLE_LOCALLY;
