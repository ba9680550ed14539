'use strict';
// Asks the nodes about the buckets for which calls are held, one at a time and in the background (protocol 16.4).
const {setTimeout: sleep} = require('node:timers/promises');

const GATHERING_MS = 10; // before each pass over the lines
const RESTING_MS = 100; // after no node has answered

class Screening {
  /** @type {Set<import('./line').Line>} */
  #lines = new Set();
  #peek;

  /** @param {(part: import('./line').Part) => Promise<{answer?: number[]} | undefined>} peek */
  constructor(peek) {
    this.#peek = peek;
  }

  /** @param {import('./line').Line} line */
  add(line) {
    const isIdle = this.#lines.size === 0;
    this.#lines.add(line);
    if (isIdle) this.#run();
  }

  async #run() {
    while (this.#lines.size > 0) {
      await sleep(GATHERING_MS, undefined, {ref: false});
      for (const line of [...this.#lines]) {
        if (line.unscreened.first) await this.#screen(line.unscreened.first);
        if (!line.unscreened.first) this.#lines.delete(line);
      }
    }
  }

  /**
   * By the first part that lacks tokens.
   * @param {import('./line').Place} place
   */
  async #screen({line, parts, costs}) {
    for (const [part, one] of parts.entries()) {
      const asked = performance.now();
      // An error is an old node's, or one that the calls will meet themselves.
      const found = await this.#peek(one).catch(() => ({answer: [0, 0, 0, Infinity, 0]}));
      if (!found?.answer) return sleep(RESTING_MS, undefined, {ref: false});
      const [admitted, waitMs, paceNs, maxWaitMs, places] = found.answer;
      const isShared = one.key.length === 0 && parts.some(({key}) => key.length > 0);
      const maxWaiting = isShared ? 0 : places; // a tenant's backlog takes no places of a shared limit
      if (!admitted) return line.screen({part, cost: costs[part], due: asked + waitMs, paceMs: paceNs / 1e6, maxWaitMs, maxWaiting});
    }
    return undefined;
  }
}

module.exports = {Screening};
