'use strict';
// A client's waiting calls, in one line for the same limits, keys and classes (protocol 16.4). Does no I/O.
//
// Only the first few calls of a line are sent, so that a batch does not stand before other processes. The rest are held. The node at
// which the first ones wait is told of them, counts them, and refuses those that cannot wait.
const {Fifo} = require('./fifo');
const {keyName} = require('./keys');

const WIDTH = 4; // calls that a line sends while its limits have no tokens to spare
const WIDEST = 32; // otherwise; once a client has sent so many, each line sends one

/**
 * @typedef {import('./channel').Wire} Wire
 * @typedef {import('./channel').Errand} Errand
 * @typedef {{limit: string, key: string | Buffer, cost: number, priority?: string}} Part
 * @typedef {Pick<Errand, 'words' | 'stop'> & {hold?: Errand}} Place a call in its line; `hold` has told a node of it
 */

/**
 * Withdraws what another node was told.
 * @param {Place} place
 * @param {Wire} [wire]
 */
function tell(place, wire) {
  place.hold?.wire?.cancel(place.hold);
  if (wire && !wire.leaves && place.hold?.answer === undefined) {
    const hold = {words: place.words, stop: place.stop, isQueued: place.hold?.isQueued};
    wire.send(hold);
    place.hold = hold;
  }
}

class Line {
  /** @type {Fifo<Place>} */
  sent = new Fifo();
  /** @type {Fifo<Place>} */
  held = new Fifo();
  /** @type {InstanceType<typeof import('./connection').Node> | undefined} that was asked last */
  node;
  /** @type {Wire | undefined} on which a call was queued last */
  wire;
  aloneUntil = 0; // its calls take turns at the local rate

  /**
   * @param {string} name
   * @param {Part[]} parts
   */
  constructor(name, parts) {
    this.name = name;
    this.isTenant = new Set(parts.map(({key}) => key.length > 0)).size > 1; // it shares its limits without a key
    this.width = this.isTenant ? 1 : WIDTH;
  }

  // Where the calls that were sent wait. Only one node keeps their order exactly.
  get keptNode() {
    return this.sent.size > 1 && this.width < WIDEST ? this.node : undefined;
  }

  /** @param {Wire} wire */
  follow(wire) {
    this.aloneUntil = 0;
    wire.node.noteDecision();
    if (wire === this.wire) return;
    this.wire = wire;
    for (const place of this.held.items) tell(place, wire);
  }

  /**
   * A tenant that lacks only shared tokens sends one call, so tenants take turns.
   * @param {Part[]} parts
   * @param {any[]} answer
   */
  noteSpare(parts, answer) {
    const each = Array.isArray(answer[4]) ? answer[4] : [answer];
    const spare = parts.map(({cost}, i) => (cost > 0 ? Math.floor(answer[0] * (each[i]?.[1] ?? 0) / cost) : Infinity));
    const lacking = parts.filter((_, i) => spare[i] < 1);
    const takesTurns = this.isTenant && lacking.length > 0 && lacking.every(({key}) => key.length === 0);
    this.width = takesTurns ? 1 : Math.max(WIDTH, Math.min(WIDEST, ...spare));
  }
}

class Lines {
  /** @type {Map<string, Line>} */
  #lines = new Map();
  #sent = 0;

  /**
   * @param {Place} place
   * @param {Part[]} parts
   */
  join(place, parts) {
    const name = JSON.stringify(parts.map(({limit, key, priority}) => [limit, keyName(key), priority || '']));
    const line = this.#lines.getOrInsertComputed(name, () => new Line(name, parts));
    line.held.add(place);
    this.#advance(line);
    if (line.held.has(place)) tell(place, line.wire);
    return line;
  }

  /**
   * Lets it ask the nodes, also out of its turn.
   * @param {Line} line
   * @param {Place} place
   */
  release(line, place) {
    if (!line.held.has(place)) return;
    line.held.delete(place);
    line.sent.add(place);
    this.#sent++;
    tell(place);
    place.stop.wake?.();
  }

  /**
   * @param {Line} line
   * @param {Place} place
   */
  leave(line, place) {
    this.release(line, place);
    line.sent.delete(place);
    this.#sent--;
    this.#advance(line);
    if (line.sent.size === 0) this.#lines.delete(line.name);
    else if (line.aloneUntil) line.sent.first?.stop.wake?.();
  }

  close() {
    for (const {sent, held} of this.#lines.values()) for (const {stop} of [...sent.items, ...held.items]) stop.stop();
  }

  /** @param {Line} line */
  #advance(line) {
    while (line.held.first && line.sent.size < (this.#sent < WIDEST ? line.width : 1)) this.release(line, line.held.first);
  }
}

exports.Line = Line;
exports.Lines = Lines;
