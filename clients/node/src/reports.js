'use strict';
// Collects the outcomes of requests for BRIGADE.REPORT, which a limit with `adapt` needs.
const {clearTimeout, setTimeout} = require('node:timers');

const COLLECTING_MS = 100; // from the first outcome until all are sent
const WORDS_MAX = 2000; // in one command: 1000 outcomes, or 500 first bytes, whose routes stay below 256 KiB

/** @typedef {{toString(): string}[]} Words */

class Reports {
  #send;
  /** @type {Map<string | null, Map<string, {ends: Words, firstBytes: Words}>>} by the node that has admitted the requests, and by limit */
  #batches = new Map();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /** @param {(address: string | null, words: Words) => void} send */
  constructor(send) {
    this.#send = send;
  }

  /**
   * @param {string | null} address
   * @param {string} limit
   * @param {string} outcome
   * @param {number} ms
   * @param {string} [route] makes it a first byte
   */
  add(address, limit, outcome, ms, route) {
    const batches = this.#batches.getOrInsertComputed(address, () => new Map());
    const batch = batches.getOrInsertComputed(limit, () => ({ends: [], firstBytes: []}));
    if (route) batch.firstBytes.push(outcome, Math.round(ms * 1000), ageOf(performance.now() - ms), route);
    else batch.ends.push(outcome, Math.round(ms * 1000));
    this.#timer ??= setTimeout(() => this.flush(), COLLECTING_MS).unref();
  }

  flush() {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const [address, batches] of this.#batches) {
      for (const [limit, {ends, firstBytes}] of batches) {
        while (ends.length > 0) this.#send(address, ['BRIGADE.REPORT', limit, ...ends.splice(0, WORDS_MAX)]);
        while (firstBytes.length > 0) this.#send(address, ['BRIGADE.REPORT', limit, 'ROUTES', ...firstBytes.splice(0, WORDS_MAX)]);
      }
    }
    this.#batches.clear();
  }
}

/**
 * Microseconds until the command is written, which a blocked event loop does late.
 * @param {number} begun
 */
function ageOf(begun) {
  return {toString: () => String(Math.round((performance.now() - begun) * 1000))};
}

module.exports = {COLLECTING_MS, Reports};
