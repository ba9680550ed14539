'use strict';
// Collects the outcomes of requests for BRIGADE.REPORT, which a limit with `adapt` needs.
const {clearTimeout, setTimeout} = require('node:timers');

const COLLECTING_MS = 100; // from the first outcome until all are sent
const WORDS_MAX = 2000; // in one command: 1000 outcomes with their times

class Reports {
  #send;
  /** @type {Map<string | null, Map<string, (string | number)[]>>} by the node that has admitted the requests, and by limit */
  #batches = new Map();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /** @param {(address: string | null, words: (string | number)[]) => void} send */
  constructor(send) {
    this.#send = send;
  }

  /**
   * @param {string | null} address
   * @param {string} limit
   * @param {string} outcome
   * @param {number} ms
   */
  add(address, limit, outcome, ms) {
    const batches = this.#batches.get(address) ?? new Map();
    const batch = batches.get(limit) ?? [];
    batch.push(outcome, Math.round(ms * 1000));
    this.#batches.set(address, batches.set(limit, batch));
    this.#timer ??= setTimeout(() => this.flush(), COLLECTING_MS).unref();
  }

  flush() {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const [address, batches] of this.#batches) {
      for (const [limit, words] of batches) {
        for (let at = 0; at < words.length; at += WORDS_MAX) {
          this.#send(address, ['BRIGADE.REPORT', limit, ...words.slice(at, at + WORDS_MAX)]);
        }
      }
    }
    this.#batches.clear();
  }
}

module.exports = {Reports};
