'use strict';
// Finds the configured node that owns a key, from the nodes' replies to CLIENT ROUTE. Does no I/O.
// A wrong route is harmless, because every node forwards a request to its owner.
const {high64} = require('./xxh3');

const LEADERS_LAST_MS = 250; // after which the shards' leaders are fetched again
const FACTS_LAST_MS = 10_000; // the same for a node's id and for a limit's seed and kind
const LIMITS_MAX = 4096; // CL.THROTTLE makes a limit of every set of numbers; beyond this many, all are forgotten
const NO_LEADER = '-';
const HEX = /^[0-9a-f]{16}$/;

/**
 * @typedef {{failedUntil: number, id: string, idExpires: number}} Node an empty id: unknown, or the node tells no routes
 * @typedef {{expires: number, hasOwner: boolean, seed: bigint, placement: bigint}} Limit
 */

class Routes {
  #nodes;
  /** @type {Map<string, Node>} */
  #byId = new Map();
  /** @type {Map<string, Limit>} */
  #limits = new Map();
  #leaders = {ids: [NO_LEADER], expires: 0}; // by shard
  #deputies = {ids: [NO_LEADER], expires: 0}; // of the region, for regional limits

  /** @param {Node[]} nodes */
  constructor(nodes) {
    this.#nodes = nodes;
  }

  /**
   * Returns the node to ask first, or undefined for any. For a leader that matches no node, returns one that may be it.
   * @param {string} name
   * @param {string | Buffer} key
   * @param {number} now
   * @returns {Node | undefined}
   */
  owner(name, key, now) {
    const leader = this.#leader(name, key);
    if (leader === NO_LEADER) return undefined;
    return this.#byId.get(leader) ?? this.#nodes.find((node) => node.idExpires <= now && node.failedUntil <= now);
  }

  /**
   * @param {string} name
   * @param {string | Buffer} key
   */
  #leader(name, key) {
    const limit = this.#limits.get(name);
    if (!limit?.hasOwner) return NO_LEADER;
    const hash = key.length > 0 ? high64(key, limit.seed) : 0n;
    const {ids} = this.#owners(limit);
    return hash === undefined ? NO_LEADER : ids[Number((limit.placement ^ hash) % BigInt(ids.length))];
  }

  /** @param {Limit} limit */
  #owners(limit) {
    return limit.placement === 0n ? this.#deputies : this.#leaders;
  }

  /**
   * Notes a limit. Routes are fetched only after a decision, so a mistaken name or address fails as it does without.
   * @param {string} name
   */
  decided(name) {
    if (this.#limits.has(name)) return;
    if (this.#limits.size >= LIMITS_MAX) this.#limits.clear();
    this.#limits.set(name, {expires: 0, hasOwner: false, seed: 0n, placement: 0n});
  }

  /**
   * Returns whether CLIENT ROUTE should precede this request. If so, it is not due again for a while.
   * @param {string} name
   * @param {Node} node
   * @param {number} now
   */
  beginQuery(name, node, now) {
    const limit = this.#limits.get(name);
    if (!limit) return false;
    const stale = limit.expires <= now || (limit.hasOwner && this.#owners(limit).expires <= now);
    if (node.idExpires > now && !(stale && node.id)) return false;
    node.idExpires = limit.expires = now + FACTS_LAST_MS;
    if (limit.hasOwner) this.#owners(limit).expires = now + LEADERS_LAST_MS;
    return true;
  }

  /**
   * Takes the reply to CLIENT ROUTE. An error means a user who is not told routes.
   * @param {string} name
   * @param {Node} node
   * @param {unknown} reply
   */
  learn(name, node, reply) {
    const limit = this.#limits.get(name);
    if (!limit || reply === undefined) return;
    const [id, seed, placement, leaders] = Array.isArray(reply) ? reply : [];
    if (HEX.test(seed) && HEX.test(placement) && typeof leaders === 'string') {
      node.id = String(id);
      limit.seed = BigInt(`0x${seed}`);
      limit.placement = BigInt(`0x${placement}`);
      limit.hasOwner = leaders !== '';
      if (limit.hasOwner) this.#owners(limit).ids = leaders.split(',');
    } else {
      node.id = '';
      limit.expires = 0;
    }
    this.#byId = new Map(this.#nodes.map((one) => [one.id, one]));
  }
}

module.exports = {Routes};
