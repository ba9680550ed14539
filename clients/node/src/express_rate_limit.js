'use strict';
const {KeyError, forbidsKey, keyWord} = require('./keys');
const {DeclaredQuota, Quota, TOKENS_MAX} = require('./quota');
const {Warnings} = require('./warnings');

const DEFAULT_WINDOW_MS = 60_000; // the library's
const LAST_DATE = 8.64e15; // that a Date can hold

// express-rate-limit only logs what init() throws, and would limit nothing: such a program shall not start.
function refuse(message) {
  const error = new TypeError(message);
  process.nextTick(() => {
    throw error;
  });
  throw error;
}

// A store for express-rate-limit: {limit: 5, windowMs: 60_000} is a bucket of 5 tokens for each key in the whole cluster, and
// 5 more in a minute. Nothing has to be declared.
class BrigadeStore {
  #warnings;
  #windowMs;
  #quota;
  #declared;
  #passOnStoreError;

  // `prefix` keeps apart what several limiters count for the same visitor. `declared` names a limit to count in, such as a
  // sliding window.
  constructor(client, {prefix = 'express:', declared, ...others} = {}) {
    this.#declared = declared;
    this.client = client;
    this.prefix = prefix;
    this.localKeys = false;
    this.#warnings = new Warnings(`express-rate-limit (${prefix})`);
    this.#warnings.ignored(others);
  }

  init({limit, windowMs, skipFailedRequests, skipSuccessfulRequests, passOnStoreError}) {
    if (typeof limit === 'function') refuse('brigade: limit must be a number, a function is not asked');
    if (skipFailedRequests || skipSuccessfulRequests) {
      const name = skipFailedRequests ? 'skipFailedRequests' : 'skipSuccessfulRequests';
      refuse(`brigade: ${name}: no hit can be taken back: reserve and settle with the client instead`);
    }
    this.limit = Number(limit);
    if (Number.isNaN(this.limit)) refuse('brigade: limit must be a number');
    this.#windowMs = Number(windowMs);
    if (!(this.#windowMs > 0)) {
      this.#warnings.say(`windowMs is not a number above 0: ${DEFAULT_WINDOW_MS} is used`);
      this.#windowMs = DEFAULT_WINDOW_MS;
    }
    const counted = this.limit >= 1 && this.limit < Infinity;
    const Kind = this.#declared ? DeclaredQuota : Quota;
    this.#quota = counted ? new Kind(Math.min(this.limit, TOKENS_MAX), this.#windowMs / 1000) : undefined;
    this.#passOnStoreError = passOnStoreError;
  }

  async increment(key) {
    return this.#hits(key, 1);
  }

  async get(key) {
    return this.#hits(key, 0);
  }

  async decrement() {
    this.#warnings.say('decrement() has no effect: no hit can be taken back');
  }

  async resetKey() {
    throw new Error('brigade: a key cannot be reset');
  }

  async #hits(key, quantity) {
    const quota = this.#quota;
    if (!quota) return {totalHits: 1, resetTime: after(this.#windowMs)}; // above a limit of 0, below one of Infinity
    const tooMany = Math.floor(this.limit) + 1 > this.limit ? Math.floor(this.limit) + 1 : Infinity;
    let decision;
    try {
      const word = keyWord(key, String(this.prefix));
      decision = await (this.#declared ? quota.ask(this.client, this.#declared, word, quantity) : quota.throttle(this.client, word, quantity));
    } catch (error) {
      // A visitor may have chosen the key: an error would be a 500, or a pass under passOnStoreError.
      if (forbidsKey(error)) this.#warnings.say("requests are refused because their keys are not among the `keys` of this token's user");
      else if (error instanceof KeyError && this.#passOnStoreError) this.#warnings.say('requests are refused because keyGenerator returns objects that are no keys');
      else throw error;
      return {totalHits: tooMany, resetTime: after(this.#windowMs)};
    }
    const {decided, admitted, remaining, retryAfterMs, resetAfterMs} = decision;
    if (!decided) return {totalHits: admitted || this.#passOnStoreError ? 1 : tooMany, resetTime: undefined};
    if (!admitted) return {totalHits: tooMany, resetTime: after(quota.waitMs(retryAfterMs, 1))};
    const used = quota.tokens - remaining;
    return {totalHits: Math.max(used, quantity), resetTime: after(quota.waitMs(resetAfterMs, used))};
  }
}

function after(ms) {
  return new Date(Math.min(Date.now() + ms, LAST_DATE));
}

module.exports = {BrigadeStore};
