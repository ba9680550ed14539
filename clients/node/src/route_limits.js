'use strict';
// Keeps a quota from billing a request that a route's limit refuses later. That can cost a settlement for each request. So a
// middleware asks for it only of what may be a quota, and only in a program that has a route limit.

// An option of an acquire, beside `reserve`: the cost is fixed, but may be taken back in full. A strict quota needs no reservation for that.
const REFUNDABLE = Symbol('brigade.refundable');
// A method of an admission of acquireAll(): nobody is served, so the call is taken back like one that was cancelled.
const CALL_OFF = Symbol('brigade.callOff');
const QUOTA_SECONDS = 3590; // a limit that takes about an hour or more to refill is a quota

const routeLimits = {
  exist: false,
  /** @type {WeakSet<import('node:http').ServerResponse>} */
  refused: new WeakSet(),
};

// Which of a middleware's limits are quotas, for any key so far.
class Quotas {
  /** @type {Map<string, boolean>} */
  #known = new Map();

  /**
   * @param {string} limit
   * @param {string} policy the header RateLimit-Policy
   */
  learn(limit, policy = '') {
    const [, terms] = policy.split(`"${limit}";`);
    if (terms && !this.has(limit)) this.#known.set(limit, Number(/^q=\d+;w=(\d+)/.exec(terms)?.[1]) >= QUOTA_SECONDS);
  }

  /**
   * @param {string} limit
   * @returns {boolean | undefined} undefined until a decision has shown it
   */
  has(limit) {
    return this.#known.get(limit);
  }
}

exports.CALL_OFF = CALL_OFF;
exports.Quotas = Quotas;
exports.REFUNDABLE = REFUNDABLE;
exports.routeLimits = routeLimits;
