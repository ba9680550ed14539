'use strict';
// What a call with `waitMs` needs to outlive its node.
const {Failure, SHORTAGE, Silence} = require('./resp');

const LEFT_ALONE_MS = 2000; // for which a node that failed is asked last
const WATCHING_MS = 1000; // between the PINGs to a node at which calls wait, and for their answers
const DECIDING_MS = 60_000; // before its end, in which a request that has waited can have taken its tokens
const BACK_OFF_MS = 50; // after a round in which no node decided; it doubles
const BACK_OFF_MAX_MS = 1000;
const LINGERING_MS = 2000; // for which a request that was given up may still hold its tokens, or its place in the queue
const PINGS = 2; // that a node must miss in a row
const QUEUE_RETRY_MS = 1000; // for a full queue at a node that tells no time, and for the client's own
const NO_ROOM = {}; // in place of a node's answer: the client had no connection for the call

/**
 * Milliseconds to sleep after so many earlier rounds.
 * @param {number} rounds
 */
function backOff(rounds) {
  return Math.min(BACK_OFF_MS * 2 ** rounds, BACK_OFF_MAX_MS) * (1 + Math.random()) / 2;
}

/**
 * A node of an earlier release answers a full queue with an error. Returns the refusal that it means, or else the answer.
 * @param {unknown} answer
 * @param {{words: unknown[], parts: {limit: string}[]}} request
 */
function withFullQueueRefused(answer, {words, parts}) {
  if (!(answer instanceof Failure && answer.text.startsWith('UNAVAILABLE too many requests wait'))) return answer;
  const {limit} = parts.find((part) => answer.text.endsWith(`(limit ${part.limit})`)) ?? parts[0];
  const each = parts.map((part) => [0, 0, QUEUE_RETRY_MS, 'none', null, null, null, part.limit === limit ? 'queue_full' : null]);
  return words[0] === 'BRIGADE.ACQUIRE' ? each[0] : [0, QUEUE_RETRY_MS, limit, 'queue_full', each, null, null];
}

/**
 * The options begin with WAITED, so that an old node rejects all by that name.
 * @param {{queuedAt?: number, heldAt?: number, stayMs?: number}} request
 * @param {number} now
 */
function waitedWords({queuedAt, heldAt, stayMs}, now) {
  const ms = Math.floor(now - (queuedAt ?? now));
  const words = [...(heldAt ? ['AGE', Math.floor(now - heldAt)] : []), ...(stayMs ? ['STAY', stayMs] : [])];
  return ms > 0 || words.length > 0 ? ['WAITED', ms, ...words] : undefined;
}

// Finds out whether a node still answers. All calls that wait there share its PINGs.
class Watch {
  #node;
  #due = 0;
  #lostAt = 0;

  /** @param {import('./connection').Node} node */
  constructor(node) {
    this.#node = node;
  }

  /** @param {number} since */
  hasLost(since) {
    return this.#lostAt > since;
  }

  /**
   * Whether a request of that time should leave the node. Begins a check if one is due.
   * @param {number} since
   * @param {object} connecting
   */
  poll(since, connecting) {
    if (!this.hasLost(since) && performance.now() >= Math.max(since + WATCHING_MS, this.#due)) this.#check(connecting);
    return this.hasLost(since);
  }

  /** @param {object} connecting */
  async #check(connecting) {
    const begun = performance.now();
    this.#due = Infinity;
    let missed = 0;
    for (; missed < PINGS; missed++) {
      const pong = await this.#node.connection(connecting, WATCHING_MS, false).ping(WATCHING_MS);
      if (!(pong instanceof Silence) || pong === SHORTAGE) break;
    }
    if (missed === PINGS) {
      this.#lostAt = performance.now();
      this.#node.failedUntil = this.#lostAt + LEFT_ALONE_MS;
    }
    this.#due = begun + WATCHING_MS;
  }
}

module.exports = {DECIDING_MS, LEFT_ALONE_MS, LINGERING_MS, NO_ROOM, QUEUE_RETRY_MS, WATCHING_MS, Watch, backOff, waitedWords, withFullQueueRefused};
