'use strict';
// Tells the node what has happened at a gate, with BRIGADE.GATE, and keeps the terms of its answer.
const {setTimeout: sleep} = require('node:timers/promises');
const {WAIT_MS} = require('./pool_queue');
const {COLLECTING_MS} = require('./reports');

const PAUSE_MS = 1000; // after a report that got no terms
const LAST_RANK = 1000;

/** @typedef {(words: (string | number)[]) => Promise<[string, number, number, (string | number)[]] | undefined>} Send never rejects */

class GateReports {
  limit = '';
  isShadow = false;
  waitMs = WAIT_MS;
  /** @type {(string | number)[]} each class, and then its rank */
  #ranks = [];
  #counts = {entered: 0, refused: 0, waitedMs: 0};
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
   */
  count(event, waitedMs) {
    this.#counts[event]++;
    this.#counts.waitedMs += waitedMs;
    this.schedule();
  }

  schedule() {
    this.#hasNews = true;
    if (!this.#isReporting) this.#report();
  }

  async #report() {
    this.#isReporting = true;
    while (this.#hasNews) {
      await sleep(COLLECTING_MS, undefined, {ref: false});
      const {entered, refused, waitedMs} = this.#counts;
      this.#counts = {entered: 0, refused: 0, waitedMs: 0};
      this.#hasNews = false;
      const terms = await this.#send(['BRIGADE.GATE', this.#name, entered, refused, Math.round(1000 * waitedMs), ...this.#limits]);
      if (terms) [this.limit, this.isShadow, this.waitMs, this.#ranks] = [terms[0], terms[1] === 1, terms[2], terms[3]];
      else await sleep(PAUSE_MS, undefined, {ref: false});
    }
    this.#isReporting = false;
  }
}

module.exports = {GateReports};
