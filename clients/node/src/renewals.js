'use strict';
// Renews the slot of a call for as long as the call runs.
const {clearTimeout, setTimeout} = require('node:timers');

/** @typedef {import('./client').Client} Client */
/** @typedef {import('./client').Decision} Decision */

const FIRST_MS = 250; // until the first renewal, whose answer tells the limit's `hold`
const TRUSTED_MS = 10_000; // for which that answer lets other slots wait longer

/** @type {WeakMap<Client, Map<string, {firstMs: number, at: number}>>} what each client was told of its limits */
const told = new WeakMap();

class Renewal {
  #client;
  #limit;
  #free;
  #first;
  /** @type {Decision | undefined} */
  #slot;
  #holdMs = 10 * FIRST_MS;
  #ended = false;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  /** @type {Promise<void> | undefined} */
  #stepping;

  /**
   * @param {Client} client
   * @param {string} limit
   * @param {import('./client').Asked} asked the call's key and priority
   * @param {Decision} decision
   */
  constructor(client, limit, asked, decision) {
    this.#client = client;
    this.#limit = limit;
    this.#free = {...asked, cost: 0};
    this.#first = this.#slot = decision;
    const known = told.get(client)?.get(limit);
    this.#stepIn(known && performance.now() - known.at < TRUSTED_MS ? known.firstMs : FIRST_MS);
  }

  // The call settles its first slot itself. Never rejects.
  async end() {
    this.#ended = true;
    clearTimeout(this.#timer);
    if (!this.#stepping) return;
    await this.#stepping;
    if (this.#slot && this.#slot !== this.#first) await this.#client.begin(this.#limit, this.#slot)?.('ignore', 0);
  }

  /** @param {number | undefined} ms */
  #stepIn(ms) {
    if (ms === undefined || this.#ended) return;
    this.#timer = setTimeout(() => {
      this.#stepping = this.#step().then((next) => this.#stepIn(next));
    }, ms).unref();
  }

  /** @returns {Promise<number | undefined>} the time until the next step, unless there is nothing to renew */
  async #step() {
    try {
      const holdMs = this.#slot ? await this.#client.renew(this.#slot) : await this.#replace();
      if (holdMs) {
        this.#holdMs = holdMs;
        this.#noteHold(holdMs);
        return holdMs / 3;
      }
    } catch (error) {
      // Otherwise it is no slot, or the limit is deleted.
      if (/** @type {{code?: string}} */ (error).code !== 'GONE') return this.#noteHold(Infinity);
      if (!this.#ended) console.error(`brigade: limit ${this.#limit}: a call has lost its slot, and takes the next free one`);
      this.#slot = undefined;
    }
    return this.#holdMs / 10;
  }

  /**
   * @param {number} ms
   * @returns {undefined}
   */
  #noteHold(ms) {
    told.getOrInsertComputed(this.#client, () => new Map()).set(this.#limit, {firstMs: Math.min(ms / 3, TRUSTED_MS), at: performance.now()});
  }

  // It peeks first, because refusals count towards a ban.
  async #replace() {
    const peeked = await this.#client.peek(this.#limit, this.#free);
    if (!peeked.decided || !peeked.admitted || this.#ended) return;
    const taken = await this.#client.acquire(this.#limit, this.#free);
    this.#slot = taken.reservation ? taken : undefined;
  }
}

module.exports = {Renewal};
