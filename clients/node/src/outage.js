'use strict';
// Spares calls their timeout while all nodes are silent. PINGs in the background find out for how long that lasts.

const PROBING_MS = 1000; // of silence before the first probe, between probes, and for a probe's answers
const SKIPPING_MS = 2000; // after a probe without an answer

class Outage {
  #client;
  #since = -Infinity; // it has ended if a node was heard afterwards
  #skipsUntil = 0;
  #probeDue = 0;

  /** @param {{nodes: import('./connection').Node[], connecting: object}} client */
  constructor(client) {
    this.#client = client;
  }

  /**
   * Whether a call should ask no node.
   * @param {number} now
   */
  skips(now) {
    if (now >= this.#skipsUntil || !this.#isSilent(this.#since)) return false;
    this.#probe(now);
    return true;
  }

  /** @param {number} begun of a call that no node has decided in its time */
  noteTimeout(begun) {
    if (!this.#isSilent(begun)) return;
    const now = performance.now();
    if (!this.#isSilent(this.#since)) [this.#since, this.#skipsUntil] = [now, 0];
    this.#probe(now);
  }

  /** @param {number} since */
  #isSilent(since) {
    return this.#client.nodes.every(({heardAt}) => heardAt < since);
  }

  /** @param {number} now */
  async #probe(now) {
    if (now < Math.max(this.#since + PROBING_MS, this.#probeDue)) return;
    const {nodes, connecting} = this.#client;
    this.#probeDue = Infinity;
    const pongs = await Promise.all(nodes.map((node) => node.connection(connecting, PROBING_MS, false).probe(PROBING_MS)));
    if (this.#isSilent(now) && pongs.some((pong) => pong?.isTimeout)) this.#skipsUntil = performance.now() + SKIPPING_MS;
    this.#probeDue = now + PROBING_MS;
  }
}

module.exports = {Outage, PROBING_MS};
