'use strict';
// Tells a middleware which keys are about to get a slot or reserved tokens back: a customer's next request can overtake the settlement of its last.
const {setTimeout: sleep} = require('node:timers/promises');

const BUCKETS_MAX = 4096; // beyond this many, all are forgotten
const KEPT_LENGTH = 128; // of a key

/** @typedef {{limit: string, key?: string | Buffer}} Wanted */

class Freeing {
  /** @type {Map<string, {underWay: number, freedAt: number, flush?: () => Promise<unknown>}>} */
  #buckets = new Map();

  /** @param {Wanted} wanted */
  #of(wanted) {
    const name = nameOf(wanted);
    if (!this.#buckets.has(name) && this.#buckets.size >= BUCKETS_MAX) this.#buckets.clear();
    return this.#buckets.getOrInsert(name, {underWay: 0, freedAt: -Infinity});
  }

  /**
   * A strict quota's refund is in the backlog, whose courier may pause for longer than a request can wait. The key's next refusal flushes it.
   * @param {Wanted} wanted
   * @param {() => Promise<unknown>} flush
   */
  noteQueued(wanted, flush) {
    this.#of(wanted).flush = flush;
  }

  /**
   * @param {Wanted} wanted
   * @param {Promise<unknown>} settlement
   */
  async note(wanted, settlement) {
    const bucket = this.#of(wanted);
    bucket.underWay++;
    await settlement;
    bucket.underWay--;
    bucket.freedAt = performance.now();
  }

  /**
   * Whether a settlement has ended since `asked`. Waits until `ends` for one that is under way.
   * @param {Wanted} wanted
   * @param {number} asked
   * @param {number} ends
   */
  async hasFreed(wanted, asked, ends) {
    const bucket = this.#buckets.get(nameOf(wanted));
    if (!bucket) return false;
    if (bucket.flush) this.note(wanted, bucket.flush());
    bucket.flush = undefined;
    while (bucket.freedAt < asked && bucket.underWay > 0 && performance.now() < ends) await sleep(1);
    return bucket.freedAt >= asked && performance.now() < ends;
  }
}

/** @param {Wanted} wanted */
function nameOf({limit, key = ''}) {
  return `${limit} ${String(key).slice(0, KEPT_LENGTH)}`;
}

// One for the process, since a customer's next request may pass another middleware.
exports.freeing = new Freeing();
