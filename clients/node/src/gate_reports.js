'use strict';
// Tells the node what has happened at a gate, with BRIGADE.GATE, and keeps the terms of its answer.
const {setTimeout: sleep} = require('node:timers/promises');
const {WAIT_MS} = require('./pool_queue');
const {COLLECTING_MS} = require('./reports');

const PAUSE_MS = 1000; // after a report that got no terms
const LAST_RANK = 1000;
const CUSTOMERS_REPORTED = 64;
const CUSTOMERS_COUNTED = 4096; // then only those that would be reported stay
const CUSTOMER_MAX = 1024; // bytes

/** @typedef {(words: (string | number | Buffer)[]) => Promise<[string, number, number, (string | number)[]] | undefined>} Send never rejects */

class GateReports {
  limit = '';
  isShadow = false;
  waitMs = WAIT_MS;
  /** @type {(string | number)[]} each class, and then its rank */
  #ranks = [];
  #counts = {entered: 0, refused: 0, waitedMs: 0};
  /** @type {Map<string, number>} each customer's refusals, by its bytes in Latin-1 */
  #refused = new Map();
  #hasNews = false;
  #isReporting = false;
  #name;
  #limits;
  #send;

  /**
   * @param {string} name
   * @param {string[]} limits
   * @param {Send} send
   */
  constructor(name, limits, send) {
    this.#name = name;
    this.#limits = limits;
    this.#send = send;
    [this.limit] = limits;
  }

  /** @param {string} priority */
  rankOf(priority) {
    const at = this.#ranks.indexOf(priority);
    return at >= 0 ? Number(this.#ranks[at + 1]) : priority ? LAST_RANK : 0;
  }

  /**
   * @param {'entered' | 'refused'} event
   * @param {number} waitedMs
   * @param {string | Buffer} customer
   */
  count(event, waitedMs, customer = '') {
    if (event === 'refused' && customer.length > 0) {
      if (this.#refused.size >= CUSTOMERS_COUNTED) this.#refused = new Map(this.#mostRefused());
      const bytes = Buffer.from(customer).toString('latin1', 0, CUSTOMER_MAX);
      this.#refused.set(bytes, (this.#refused.get(bytes) ?? 0) + 1);
    }
    this.#counts[event]++;
    this.#counts.waitedMs += waitedMs;
    this.schedule();
  }

  schedule() {
    this.#hasNews = true;
    if (!this.#isReporting) this.#report();
  }

  #mostRefused() {
    return [...this.#refused].sort(([, a], [, b]) => b - a).slice(0, CUSTOMERS_REPORTED);
  }

  async #report() {
    this.#isReporting = true;
    while (this.#hasNews) {
      await sleep(COLLECTING_MS, undefined, {ref: false});
      const {entered, refused, waitedMs} = this.#counts;
      this.#counts = {entered: 0, refused: 0, waitedMs: 0};
      const customers = this.#mostRefused().flatMap(([bytes, count]) => [Buffer.from(bytes, 'latin1'), count]);
      this.#refused.clear();
      this.#hasNews = false;
      const terms = await this.#send(['BRIGADE.GATE', this.#name, entered, refused, Math.round(1000 * waitedMs), ...this.#limits,
        ...(customers.length > 0 ? ['@REFUSED', ...customers] : [])]);
      if (terms) [this.limit, this.isShadow, this.waitMs, this.#ranks] = [terms[0], terms[1] === 1, terms[2], terms[3]];
      else await sleep(PAUSE_MS, undefined, {ref: false});
    }
    this.#isReporting = false;
  }
}

exports.GateReports = GateReports;
