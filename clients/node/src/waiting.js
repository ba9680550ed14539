'use strict';
// What a call with `waitMs` needs to outlive its node.
const {Silence} = require('./resp');

const LEFT_ALONE_MS = 2000; // for which a node that failed is asked last
const WATCHING_MS = 1000; // between the PINGs to a node at which calls wait, and for their answers
const DECIDING_MS = 60_000; // before its end, in which a request that has waited can have taken its tokens
const BACK_OFF_MS = 50; // after a round in which no node decided; it doubles
const BACK_OFF_MAX_MS = 1000;
const PINGS = 2; // that a node must miss in a row

/**
 * Milliseconds to sleep after so many earlier rounds.
 * @param {number} rounds
 */
function backOff(rounds) {
  return Math.min(BACK_OFF_MS * 2 ** rounds, BACK_OFF_MAX_MS) * (1 + Math.random()) / 2;
}

// Finds out whether a node still answers. All calls that wait there share its PINGs.
class Watch {
  #node;
  #due = 0;
  #lostAt = 0;

  /** @param {import('./connection').Node} node */
  constructor(node) {
    this.#node = node;
  }

  /** @param {number} since */
  hasLost(since) {
    return this.#lostAt > since;
  }

  /**
   * Whether a request of that time should leave the node. Begins a check if one is due.
   * @param {number} since
   * @param {object} connecting
   */
  poll(since, connecting) {
    if (!this.hasLost(since) && performance.now() >= Math.max(since + WATCHING_MS, this.#due)) this.#check(connecting);
    return this.hasLost(since);
  }

  /** @param {object} connecting */
  async #check(connecting) {
    const begun = performance.now();
    this.#due = Infinity;
    let missed = 0;
    while (missed < PINGS && await this.#node.connection(connecting, WATCHING_MS, false).ping(WATCHING_MS) instanceof Silence) missed++;
    if (missed === PINGS) {
      this.#lostAt = performance.now();
      this.#node.failedUntil = this.#lostAt + LEFT_ALONE_MS;
    }
    this.#due = begun + WATCHING_MS;
  }
}

module.exports = {DECIDING_MS, LEFT_ALONE_MS, WATCHING_MS, Watch, backOff};
