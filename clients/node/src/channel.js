'use strict';
// Carries a client's waiting calls to one node (protocol 16.4). They share one connection, a wire, and their tags let the answers
// come in any order.
const {setImmediate, setTimeout} = require('node:timers');
const {CHOOSING_MS, KEEPALIVE_MS, LEFT, OPENING_MS, REMOTE, TRUSTED_MS, openSocket} = require('./connection');
const {Fifo} = require('./fifo');
const {Failure, SHORTAGE, Silence, decode, encode} = require('./resp');
const {isShortage} = require('./shortage');

const WATCHING_MS = 1000; // between the PINGs to a node at which calls wait, and for their answers
const PINGS = 2; // that a node must miss in a row
const IDLE_BEATS = 30; // after which a channel without calls closes its wires
const DECIDING_MAX = 256; // calls on a wire that the node has neither answered nor queued
const STEPS = 8; // of a timeout; a step counts as one however late it ends, so a busy program does not take its nodes for dead
const WIRES_MAX = 32; // to one address: a wire whose node cannot decide stays open for the calls that still wait there
const GREETING = encode(['CLIENT', 'TAGS']); // a node answers with a number

/**
 * @typedef {InstanceType<typeof import('./connection').Node>} Node
 * @typedef {InstanceType<typeof Silence | typeof Failure>} Trouble
 * @typedef {import('./stops').Stop} Stop
 * @typedef {{hear: (answer: unknown) => void, serves: () => boolean}} Late as for Connection.ask()
 * @typedef {object} Errand one command
 * @property {() => unknown[]} words
 * @property {Stop} stop is woken at its answer
 * @property {(wire: Wire) => void} [onQueued] a held call has none
 * @property {Wire} [wire]
 * @property {number} [tag]
 * @property {boolean} [isQueued]
 * @property {any} [answer]
 * @property {Late} [late] once nobody waits for the answer
 */

/**
 * @param {Errand} errand
 * @param {unknown} answer
 */
function endErrand(errand, answer) {
  errand.answer = answer;
  errand.late?.hear(answer);
  errand.stop.wake?.();
}

/**
 * Ends early at its answer.
 * @param {Errand} errand
 * @param {number} ms
 */
async function sleep(errand, ms) {
  const ends = performance.now() + ms;
  while (errand.answer === undefined && !errand.stop.isStopped && performance.now() < ends) await errand.stop.sleep(ends - performance.now());
}

class Wire {
  /** @type {Map<number, Errand>} */
  calls = new Map();
  /** @type {Set<Errand | undefined>} */
  deciding = new Set();
  leaves = false; // it takes no further calls
  heardAt = -Infinity;
  /** @type {Map<number, Errand>} */
  #held = new Map();
  #tags = 0;
  #unread = Buffer.alloc(0);
  #channel;
  #socket;

  /** @param {Channel} channel */
  constructor(channel) {
    const {node, connecting: {token = node.password, tls}} = channel;
    this.#channel = channel;
    this.node = node;
    const opening = setTimeout(() => this.end(new Silence(false, false)), OPENING_MS).unref();
    this.#socket = openSocket(node, tls, () => {
      opening.close();
      this.#socket.setKeepAlive(true, KEEPALIVE_MS);
    });
    this.#socket.on('data', (/** @type {Buffer} */ part) => this.#receive(part));
    this.#socket.on('error', (error) => this.end(this.heardAt < 0 && isShortage(error) ? SHORTAGE : new Silence(false, true, error.message)));
    this.#socket.on('close', () => this.end(new Silence(false, true, 'closed by the node')));
    const greetings = [...(token ? [encode(['AUTH', token])] : []), ...(node.isFallback ? [REMOTE] : []), GREETING];
    this.greetings = greetings.length; // whose answers are due
    for (const one of greetings) this.#write(one);
  }

  /**
   * All writes of one turn of the event loop go out together.
   * @param {string | Buffer} bytes
   */
  #write(bytes) {
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      setImmediate(() => this.#socket.uncork());
    }
    if (this.#socket.writable) this.#socket.write(bytes);
  }

  greet() {
    if (this.greetings > 0) return;
    this.greetings = 1;
    this.#write(GREETING);
  }

  /** @param {Errand} errand */
  send(errand) {
    const tag = ++this.#tags;
    Object.assign(errand, {wire: this, tag});
    (errand.onQueued ? this.calls : this.#held).set(tag, errand);
    if (errand.onQueued) this.deciding.add(errand);
    if (errand.onQueued) this.#socket.ref();
    this.#write(encode([errand.onQueued ? 'BRIGADE.TAG' : 'BRIGADE.HOLD', tag, ...errand.words()]));
  }

  /** @param {Errand} errand */
  cancel({tag = 0}) {
    if (this.#held.delete(tag) || this.calls.has(tag)) this.#write(encode(['BRIGADE.CANCEL', tag]));
  }

  /** @param {Buffer} part */
  #receive(part) {
    const data = Buffer.concat([this.#unread, part]);
    let at = 0;
    for (let found; at < data.length && (found = decode(data, at)); at = found[1]) this.#hear(found[0]);
    this.#unread = data.subarray(at);
    if (this.calls.size === 0) this.#socket.unref(); // it keeps no program from ending
    if (this.calls.size === 0 && this.leaves) this.end();
    this.#channel.pump();
  }

  /** @param {any} answer */
  #hear(answer) {
    this.node.heardAt = performance.now();
    if (answer?.[0] === 'TAG') {
      this.#answer(answer[1], answer[2]);
    } else if (this.greetings > 0 && (!(answer instanceof Failure) || /^ERR (unknown|no password)/.test(answer.text))) {
      if (--this.greetings > 0) return;
      if (typeof answer !== 'number') {
        this.end(new Failure(`ERR ${this.node.address} is not a Brigade node of this client's release or later: CLIENT TAGS got ${answer?.text ?? answer}`));
      }
    } else { // such as a wrong token
      this.end(answer instanceof Failure ? answer : new Silence(false, true, 'an answer to nothing'));
    }
    this.heardAt = this.#channel.heardAt = performance.now();
  }

  /**
   * @param {number} tag
   * @param {any} answer
   */
  #answer(tag, answer) {
    const errand = this.calls.get(tag) ?? this.#held.get(tag);
    this.deciding.delete(errand);
    if (!errand) return undefined;
    errand.isQueued ||= answer === 'QUEUED';
    if (answer === 'QUEUED') return errand.onQueued?.(this);
    this.calls.delete(tag);
    this.#held.delete(tag);
    // Another connection to the same address may lead to a node that decides.
    this.leaves ||= answer.moves === true && this.#channel.wires.size < WIRES_MAX;
    return endErrand(errand, answer.code === 'CANCELLED' ? LEFT : answer);
  }

  /** @param {Trouble} [why] also ends the calls that were not sent */
  end(why) {
    if (!this.#channel.wires.delete(this)) return;
    this.#socket.destroy();
    this.leaves = true;
    const lost = why instanceof Silence ? new Silence(true, why.closed, why.cause) : new Silence(true, true, why?.text);
    for (const errand of this.calls.values()) endErrand(errand, lost);
    this.calls.clear();
    this.#held.clear();
    if (why) this.#channel.endUnsent(why);
    this.#channel.pump();
  }
}

class Channel {
  /** @type {Set<Wire>} */
  wires = new Set();
  heardAt = 0;
  /** @type {Fifo<Errand>} */
  #unsent = new Fifo();
  #isWatching = false;

  /**
   * @param {Node} node
   * @param {{token?: string, tls?: object}} connecting
   */
  constructor(node, connecting) {
    this.node = node;
    this.connecting = connecting;
  }

  /**
   * The answer, or a Silence.
   * @param {Errand} errand
   * @param {Late} late
   * @param {{patience: number, ends: number, timeoutMs: number}} times for the node to show that it answers, the end of the wait, and after that
   */
  async exchange(errand, late, {patience, ends, timeoutMs}) {
    this.#unsent.add(errand);
    this.pump();
    await this.#awaitWire(errand, patience);
    this.#unsent.delete(errand);
    const {wire, stop} = errand;
    if (!wire) return errand.answer ?? Object.assign(new Silence(false, false), {moves: !stop.isStopped && this.#closeIdle()});
    await sleep(errand, ends - performance.now());
    for (let step = 0; step < STEPS && errand.answer === undefined; step++) await sleep(errand, timeoutMs / STEPS);
    errand.late = late;
    if (errand.answer instanceof Silence) late.hear(errand.answer);
    if (errand.answer !== undefined) return errand.answer;
    if (late.serves()) setTimeout(() => late.serves() || wire.cancel(errand), CHOOSING_MS).unref();
    else wire.cancel(errand);
    return new Silence(true, false);
  }

  /**
   * Its patience lasts as long as the node answers others.
   * @param {Errand} errand
   * @param {number} patience
   */
  async #awaitWire(errand, patience) {
    const begun = performance.now();
    for (let missed = 0; !errand.wire && errand.answer === undefined && !errand.stop.isStopped && missed < STEPS;) {
      const {heardAt} = this;
      await sleep(errand, Math.max(patience / STEPS, missed ? 0 : (performance.now() - begun) / 2)); // thousands may stand here
      missed = this.heardAt > heardAt ? 0 : missed + 1;
    }
  }

  // A gateway may have forgotten them. One that is still opening goes on, for later calls.
  #closeIdle() {
    const idle = [...this.wires].filter(({heardAt, calls}) => heardAt > 0 && calls.size === 0);
    for (const wire of idle) wire.end();
    return idle.length > 0;
  }

  #freeWire() {
    const wire = this.wires.values().find(({leaves}) => !leaves) ?? new Wire(this);
    this.wires.add(wire);
    if (!this.#isWatching) this.#watch(0, 0);
    return wire;
  }

  // Sends what it can, in order. A node must show that it answers before it gets a call.
  pump() {
    for (let errand; (errand = this.#unsent.first); this.#unsent.delete(errand)) {
      const wire = this.#freeWire();
      if (wire.deciding.size >= DECIDING_MAX) return;
      if (performance.now() > wire.heardAt + TRUSTED_MS) return wire.greet();
      if (!errand.stop.isStopped) wire.send(errand);
    }
    return undefined;
  }

  /** @param {Trouble} why */
  endUnsent(why) {
    for (let errand; (errand = this.#unsent.first); this.#unsent.delete(errand)) endErrand(errand, why);
  }

  /**
   * Leaves a node that has stopped answering.
   * @param {number} missed
   * @param {number} idle
   */
  #watch(missed, idle) {
    const {heardAt} = this;
    this.#isWatching = true;
    setTimeout(() => {
      const [hasCalls, isQuiet] = [this.wires.values().some(({calls}) => calls.size > 0), this.heardAt === heardAt];
      const silent = hasCalls && isQuiet ? missed + 1 : 0;
      if (silent > PINGS) this.node.noteFailure(true);
      if (silent > PINGS || (idle >= IDLE_BEATS && !hasCalls && !this.#unsent.first)) this.close();
      else if (silent > 0) this.#freeWire().greet();
      this.#isWatching = false;
      if (this.wires.size > 0) this.#watch(silent, isQuiet && !hasCalls ? idle + 1 : 0);
    }, WATCHING_MS).unref();
  }

  close() {
    const lost = new Silence(false, false);
    this.endUnsent(lost);
    for (const wire of [...this.wires]) wire.end(lost);
  }
}

exports.Channel = Channel;
exports.WATCHING_MS = WATCHING_MS;
exports.Wire = Wire;
