'use strict';
// Maps a library's "amount per window" onto the whole numbers that CL.THROTTLE accepts, or onto a declared limit.
const {AS_STORE} = require('./undecided');

const TOKENS_MAX = Math.floor(2 ** 60 / 1_000_000) - 2; // the largest burst, count or quantity of CL.THROTTLE
const PERIOD_MAX = 100 * 366 * 86_400; // its longest period, in seconds
// A node refills slightly slower than declared, in case its clock runs fast, and adds that to the waits that it tells.
const CLOCK_ALLOWANCE = 1.003;
const CLOCK_STEP_MS = 0.125;
/** @type {object} client.d.ts leaves this option out */
const STORE = {[AS_STORE]: true};

class Quota {
  /**
   * @param {number} amount finite and at least 1; above TOKENS_MAX it is counted in units of several
   * @param {number} seconds above 0; Infinity: the bucket gets one token in 100 years
   */
  constructor(amount, seconds) {
    this.unit = Math.ceil(Math.floor(amount) / TOKENS_MAX);
    this.tokens = Math.floor(amount / this.unit);
    // 2 in 0.25 s is 200 in 25 s. What stays a fraction is rounded to the slower rate.
    let scale = 1;
    while (!isWhole(seconds * scale) && this.tokens * scale * 10 <= TOKENS_MAX && seconds * scale * 10 <= PERIOD_MAX) scale *= 10;
    const period = isWhole(seconds * scale) ? Math.round(seconds * scale) : Math.ceil(seconds * scale);
    this.period = Math.min(period, PERIOD_MAX);
    this.count = Math.max(1, Math.floor(this.tokens * scale * (this.period / period)));
  }

  /**
   * Whole tokens, rounded up.
   * @param {number} cost from 0 to the amount
   */
  quantity(cost) {
    return Math.min(Math.ceil(cost / this.unit), this.tokens);
  }

  /**
   * @param {import('./client').Client} client
   * @param {string | Buffer} key
   * @param {number} quantity
   * @param {object} [options] those of client.throttle()
   */
  throttle(client, key, quantity, options) {
    return client.throttle(key, this.tokens - 1, this.count, this.period, quantity, {...options, ...STORE});
  }

  /** @param {number} tokens */
  msFor(tokens) {
    return 1000 * tokens * this.period / this.count;
  }

  /**
   * A node rounds a wait up to whole seconds, which is far too long for a short window.
   * @param {number} toldMs the node's answer
   * @param {number} missing tokens to wait for, rounded up
   */
  waitMs(toldMs, missing) {
    const computed = Math.ceil(this.msFor(missing) * CLOCK_ALLOWANCE + CLOCK_STEP_MS);
    return Math.max(0, computed > toldMs - 1000 ? Math.min(computed, toldMs) : toldMs);
  }
}

class DeclaredQuota extends Quota {
  /** @param {number} toldMs exact, for a declared limit */
  waitMs(toldMs) {
    return Math.max(0, toldMs);
  }

  /**
   * Answers as client.throttle() does. A quantity of 0 only looks.
   * @param {import('./client').Client} client
   * @param {string} limit
   * @param {string | Buffer} key
   * @param {number} quantity
   */
  async ask(client, limit, key, quantity) {
    const decision = await (quantity > 0 ? client.acquire(limit, {key, cost: quantity, ...STORE}) : client.peek(limit, {key, ...STORE}));
    const isUsed = quantity > 0 || decision.remaining < this.tokens;
    return {...decision, remaining: Math.min(decision.remaining, this.tokens),
      admitted: decision.admitted || (quantity === 0 && decision.decided),
      resetAfterMs: decision.retryAfterMs >= 0 ? decision.retryAfterMs : isUsed ? this.msFor(this.tokens) : 0};
  }
}

/** @param {number} value above 0 */
function isWhole(value) {
  return Math.abs(value - Math.round(value)) <= value * 1e-14;
}

module.exports = {DeclaredQuota, Quota, TOKENS_MAX};
