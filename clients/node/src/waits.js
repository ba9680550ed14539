'use strict';
// Takes a call with `waitMs` through its line, and then through its rounds at the nodes (protocol 16.3).
const {Channel} = require('./channel');
const {Lines} = require('./lines');
const {encode} = require('./resp');

const BACK_OFF_MS = 50; // after a round in which no node decided; it doubles
const BACK_OFF_MAX_MS = 1000;
const LINGERING_MS = 2000; // for which a request that was given up may still hold its tokens, or its place in the queue
const OUTAGE_MS = 2000; // for which all nodes fail before calls take turns at the local rate, and for which these then ask no node
const QUEUE_RETRY_MS = 1000; // for a full queue that tells no time

/**
 * @typedef {InstanceType<typeof import('./connection').Node>} Node
 * @typedef {import('./backlog').Attempt} Attempt
 * @typedef {import('./lines').Line} Line
 * @typedef {{words: unknown[], parts: import('./backlog').Part[], waitMs: number, timeoutMs: number, stop: import('./stops').Stop, waits?: Wait,
 *   local?: object}} Request `local`: what the local rates have admitted at its turn
 * @typedef {{node?: Node, answer: any[]} | undefined} Found without a node, it is the refusal of a call that found no socket
 * @typedef {object} Wait
 * @property {Line} line
 * @property {import('./lines').Place} place
 * @property {number} begun
 * @property {number} ends
 * @property {boolean} wasHeld
 * @property {boolean} hasRate a local one
 * @property {number} replacedAt when it last gave up a request that may have arrived
 * @property {number} [queuedAt] its arrival, for the nodes' queues
 */

class Waits {
  #lines = new Lines();
  #channels;
  #client;
  #undecided;
  #askNodes;

  /**
   * @param {{nodes: Node[], connecting: object}} client
   * @param {import('./undecided').Undecided} undecided
   * @param {(request: Request, attempts: Attempt[]) => Promise<Found>} askNodes asks each node once at most
   */
  constructor(client, undecided, askNodes) {
    this.#channels = new Map(client.nodes.map((node) => [node, new Channel(node, client.connecting)]));
    this.#client = client;
    this.#undecided = undecided;
    this.#askNodes = askNodes;
  }

  /**
   * @param {Request} request
   * @param {Attempt[]} attempts
   * @returns {Promise<Found>}
   */
  async decide(request, attempts) {
    const {words, parts, stop} = request;
    const begun = performance.now();
    encode(words); // may throw: then it has no place
    const wait = /** @type {Wait} */ ({begun, ends: begun + request.waitMs, replacedAt: -Infinity, wasHeld: true});
    const place = wait.place = /** @type {Wait['place']} */ ({words: () => [...words, ...timeWords(wait)], stop});
    const line = wait.line = this.#lines.join(place, parts);
    wait.wasHeld = line.held.has(place);
    try {
      while (line.held.has(place) && !place.hold?.answer && !stop.isStopped && performance.now() < wait.ends) await stop.sleep(wait.ends - performance.now());
      if (Array.isArray(place.hold?.answer) && !stop.isStopped) return {node: place.hold.wire?.node, answer: place.hold.answer};
      if (place.hold?.answer) wait.ends = begun; // the node will refuse or reject it
      this.#lines.release(line, place);
      const found = await this.#askInRounds(request, request.waits = wait, attempts);
      if (found?.node) line.noteSpare(parts, found.answer);
      return found;
    } finally {
      this.#lines.leave(line, place);
    }
  }

  /**
   * One try at a node.
   * @param {Node} node
   * @param {Request & {waits: Wait}} request
   * @param {{words: unknown[], late: import('./channel').Late, patience: number}} asked
   */
  exchange(node, {waits: wait, stop, timeoutMs}, {words, late, patience}) {
    wait.line.node = node.isFallback ? undefined : node;
    /** @type {import('./channel').Errand} */
    const errand = {words: () => [...words, ...timeWords(wait)], stop, onQueued: (wire) => wait.line.follow(wire)};
    return this.#channels.get(node)?.exchange(errand, late, {patience, ends: wait.ends, timeoutMs});
  }

  close() {
    this.#lines.close();
    for (const channel of this.#channels.values()) channel.close();
  }

  /**
   * Asks the nodes round after round, each time for the wait that is left. The last round begins as the wait ends.
   * @param {Request} request
   * @param {Wait} wait
   * @param {Attempt[]} attempts
   */
  async #askInRounds(request, wait, attempts) {
    const {line, place, ends} = wait;
    for (let most = BACK_OFF_MS; !request.stop.isStopped; most = Math.min(2 * most, BACK_OFF_MAX_MS)) {
      let found;
      const hasRate = wait.hasRate = this.#undecided.hasRate(request); // a percentage needs the answer to some call first
      if (!(hasRate && performance.now() < line.aloneUntil && this.#isCutOff())) {
        request.waitMs = Math.max(0, ends - performance.now());
        found = await this.#askNodes(request, attempts);
        line.aloneUntil = hasRate && !found && this.#isCutOff() ? performance.now() + OUTAGE_MS : 0;
      }
      const [now, goneAt] = [performance.now(), wait.replacedAt + LINGERING_MS];
      // Its own earlier request may be why it is refused.
      if (found?.node ? found.answer[0] !== 0 || now >= goneAt || goneAt >= ends : now >= ends) return found;
      let ms = found?.node ? goneAt - now : most * (1 + Math.random()) / 2;
      if (hasRate && now < line.aloneUntil && line.sent.first === place && !request.stop.isStopped) {
        const local = this.#undecided.rates.take(request.parts, now);
        if (!local.refusal) return void (request.local = local);
        if (local.refusal.retryAfterMs > 0) ms = Math.min(local.refusal.retryAfterMs, BACK_OFF_MAX_MS);
      }
      await request.stop.sleep(Math.min(ms, ends - now));
    }
    return undefined;
  }

  // Whether each node stays silent, or has failed for long.
  #isCutOff() {
    const now = performance.now();
    const awake = this.#client.nodes.filter(({outage}) => !outage.skips(now, this.#client.connecting)); // this keeps all probes going
    return awake.every(({lateSince}) => lateSince > 0 && lateSince <= now - OUTAGE_MS);
  }
}

/** @param {Wait} wait */
function timeWords({begun, ends, queuedAt, wasHeld, place}) {
  const now = performance.now();
  const times = wasHeld || queuedAt ? ['WAITED', Math.floor(now - (queuedAt ?? now)), 'AGE', Math.floor(now - begun)] : [];
  return [...times, ...(place.hold?.isQueued ? ['HELD'] : []), 'WAIT', Math.ceil(Math.max(0, ends - now))];
}

/**
 * The refusal with which a node would answer.
 * @param {Request} request
 */
function fullQueue({words, parts}) {
  const [{limit}] = parts;
  const each = parts.map((part) => [0, 0, QUEUE_RETRY_MS, 'none', null, null, null, part.limit === limit ? 'queue_full' : null]);
  return words[0] === 'BRIGADE.ACQUIRE' ? each[0] : [0, QUEUE_RETRY_MS, limit, 'queue_full', each, null, null];
}

module.exports = {Waits, fullQueue};
