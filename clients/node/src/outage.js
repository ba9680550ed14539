'use strict';
// Spares calls their timeout at a node that stays silent. PINGs in the background find out for how long that lasts.

const PROBING_MS = 1000; // of silence before the first probe, between probes, and for a probe's answer
const SKIPPING_MS = 2000; // after a probe without an answer

class Outage {
  #node;
  #since = -Infinity; // it has ended if the node was heard afterwards
  #skipsUntil = 0;
  #probeDue = 0;

  /** @param {InstanceType<typeof import('./connection').Node>} node */
  constructor(node) {
    this.#node = node;
  }

  /**
   * Whether a call should not ask the node. Begins a probe if one is due.
   * @param {number} now
   * @param {object} connecting
   */
  skips(now, connecting) {
    if (this.#node.heardAt >= this.#since) return false;
    if (now >= Math.max(this.#since + PROBING_MS, this.#probeDue)) this.#probe(now, connecting);
    return now < this.#skipsUntil;
  }

  /**
   * Probes the node without waiting for a request that it misses.
   * @param {object} connecting
   */
  doubt(connecting) {
    const now = performance.now();
    this.noteTimeout(now);
    if (now >= this.#probeDue) this.#probe(now, connecting);
  }

  /** @param {number} begun of a request that the node has not answered in its time */
  noteTimeout(begun) {
    const {heardAt} = this.#node;
    if (heardAt < begun && heardAt >= this.#since) [this.#since, this.#skipsUntil] = [performance.now(), 0];
  }

  /**
   * @param {number} now
   * @param {object} connecting
   */
  async #probe(now, connecting) {
    this.#probeDue = Infinity;
    if (now < this.#skipsUntil) this.#skipsUntil = Infinity; // in a busy program, its time runs slower than the clock
    const pong = await this.#node.connection(connecting, PROBING_MS).probe(PROBING_MS);
    this.#skipsUntil = this.#node.heardAt < now && pong?.isTimeout ? performance.now() + SKIPPING_MS : 0;
    this.#probeDue = now + PROBING_MS;
  }
}

module.exports = {Outage, PROBING_MS};
