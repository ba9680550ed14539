'use strict';
// Takes a client's backlog to the nodes, on connections of its own, so that no decision waits behind it.
const {setTimeout: sleep} = require('node:timers/promises');
const {Backlog} = require('./backlog');
const {Connection, OPENING_MS} = require('./connection');
const {encode} = require('./resp');
const {RareWarning} = require('./warnings');

/** @typedef {InstanceType<typeof import('./connection').Node>} Node */

const BATCH = 256; // commands in one write
const GREETING_MS = 1000; // for a node to answer a PING
const ANSWERING_MS = 5000; // for a batch
const PAUSE_MS = 100; // between batches; it doubles while none gets through
const PAUSE_MAX_MS = 2000;
const DRAINING_MS = 3000; // that closing may take
const POLLING_MS = 5; // between looks at what a flush waits for
const REFUSED = -1;

/** @type {Set<Courier>} */
const working = new Set();
const drainAll = () => working.forEach((courier) => courier.drain());
// A connection that is opening keeps the program alive, even after unref(). So couriers that reach no node pause together.
/** @type {Set<Promise<unknown>>} */
const greetings = new Set();

class Courier {
  #client;
  #backlog;
  #warning = new RareWarning();
  /** @type {Set<InstanceType<typeof Connection>>} */
  #connections = new Set();

  /**
   * @param {{nodes: Node[], connecting: any, counts: {unsettled: number}}} client
   * @param {import('./limits').Limits} limits
   */
  constructor(client, limits) {
    this.#backlog = new Backlog(limits);
    this.#client = client;
  }

  /**
   * Lends the backlog out, and then sees to what has changed.
   * @template T
   * @param {(backlog: Backlog, now: number) => T} change
   */
  change(change, closing = false) {
    const result = change(this.#backlog, performance.now());
    const dropped = this.#backlog.dropped.splice(0);
    if (dropped.length > 0) this.noteLoss(dropped[dropped.length - 1], dropped.length, closing);
    if (!this.#backlog.isEmpty && !working.has(this)) this.#run();
    return result;
  }

  /** @param {string} why */
  noteLoss(why, count = 1, closing = false) {
    this.#client.counts.unsettled += count;
    this.#warning.say(`a settlement or the report of an undecided call was dropped, so a limit may miss the real cost: ${why} `
      + `(${this.#client.counts.unsettled} so far)`, closing);
  }

  // Calls that still run count at their estimate.
  async drain() {
    if (this.#backlog.isEmpty) return;
    this.change((backlog, now) => backlog.endAll(now));
    await this.#work(performance.now() + DRAINING_MS);
    this.change((backlog, now) => backlog.dropAll(now), true);
    for (const connection of this.#connections) connection.close();
  }

  /**
   * For a process that may be frozen: offers what has ended to each node once. Late answers get half of the time.
   * @param {number} ms
   */
  async flush(ms) {
    const [ends, nodes, urgent] = [performance.now() + ms, this.#bestFirst(), this.#backlog.urgent()];
    for (let left = ms; nodes.length > 0 && left > 0; left = ends - performance.now()) {
      if (!this.change((backlog, now) => backlog.hurry(urgent, now, left > ms / 2))) return;
      const jobs = this.change((backlog, now) => backlog.due(now, BATCH));
      if (jobs.length === 0) await sleep(POLLING_MS);
      else if (await this.#deliver(nodes[0], jobs, left / Math.min(2, nodes.length), ends) < jobs.length) nodes.shift();
    }
  }

  #bestFirst() {
    return this.#client.nodes.toSorted((a, b) => a.failedUntil - b.failedUntil);
  }

  async #run() {
    if (working.add(this).size === 1) process.on('beforeExit', drainAll);
    await undefined; // the client may be about to note which node has failed
    while (!this.#backlog.isEmpty) await this.#work(Infinity);
    if (working.delete(this) && working.size === 0) process.off('beforeExit', drainAll);
  }

  /** @param {number} ends only a drain keeps the program alive */
  async #work(ends) {
    const {nodes} = this.#client;
    let [node] = this.#bestFirst();
    let pause = PAUSE_MS;
    let failures = 0;
    let refusals = 0;
    let misses = 0; // failures in a row
    while (!this.#backlog.isEmpty && performance.now() < ends) {
      const jobs = this.change((backlog, now) => backlog.due(now, BATCH));
      const opening = failures + 1 >= nodes.length ? OPENING_MS : node.openingMs; // a silent node must not hold up the others
      const done = jobs.length > 0 ? await this.#deliver(node, jobs, opening + GREETING_MS, ends) : 0;
      refusals = done === REFUSED ? refusals + 1 : 0;
      if (refusals === nodes.length && ends < Infinity) return;
      if (done < jobs.length) {
        failures++;
        node = nodes[(nodes.indexOf(node) + 1) % nodes.length];
      }
      if (jobs.length > 0) pause = done > 0 || ends < Infinity ? PAUSE_MS : Math.min(2 * pause, PAUSE_MAX_MS);
      if (jobs.length > 0) misses = done > 0 ? 0 : misses + 1;
      if (ends === Infinity && misses > 0 && misses % nodes.length === 0) while (greetings.size > 0) await Promise.all(greetings);
      if (!this.#backlog.isEmpty && done < BATCH) await sleep(pause, undefined, {ref: ends < Infinity});
    }
  }

  /**
   * Returns how many are done, or REFUSED. A PING comes first, because only a report's first copy can say UNCHARGED.
   * @param {Node} node
   * @param {import('./backlog').Job[]} jobs
   * @param {number} greetedMs
   * @param {number} ends
   */
  async #deliver(node, jobs, greetedMs, ends) {
    const within = (/** @type {number} */ ms) => Math.min(ms, ends - performance.now());
    const [{connecting}, borrows] = [this.#client, node.shortUntil > performance.now()]; // this process has no socket to spare
    const connection = borrows ? node.connection(connecting, within(greetedMs)) : new Connection(node, connecting, within(greetedMs));
    this.#connections.add(connection);
    const isBackground = ends === Infinity;
    const greeting = isBackground ? connection.probe(greetedMs) : connection.ping(within(greetedMs));
    greetings.add(greeting);
    const pong = await greeting;
    greetings.delete(greeting);
    const taken = pong === 'PONG' ? this.change((backlog, now) => backlog.take(jobs, now)) : [];
    const done = await Promise.all(taken.map(async ({job, words}) => {
      const answer = await (isBackground ? connection.probe(ANSWERING_MS, encode(words)) : connection.ask(encode(words), within(ANSWERING_MS)));
      return this.change((backlog, now) => backlog.answered(job, answer, now, this.#client.nodes.length > 1 ? node.address : ''));
    }));
    if (!borrows) connection.close();
    this.#connections.delete(connection);
    const skipped = pong === 'PONG' ? jobs.length - taken.length : 0; // another delivery has taken them, which is no fault of the node
    return pong.closed && !pong.sent ? REFUSED : skipped + done.filter(Boolean).length;
  }
}

exports.Courier = Courier;
