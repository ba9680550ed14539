'use strict';
// The waiting calls of one client for the same buckets: their order, and which of them may stay (protocol 16.4). Does no I/O.
const {Fifo} = require('./fifo');

const WIDTH_MIN = 4; // seats of a line whose buckets are empty; a program that was blocked finds so many turns at once
const APART_MS = 50; // by which two arrivals must differ, so that the nodes surely see their order

/**
 * @typedef {import('./backlog').Part & {priority?: string}} Part
 * @typedef {{part: number, cost: number, due: number, paceMs: number, maxWaitMs: number, maxWaiting: number}} Outlook
 *   what a node says of a bucket that lacks tokens: `cost` is there at `due` at the earliest, and each further token takes `paceMs`
 */

class Place {
  due = 0; // the turn of a hopeless call
  arrival = Infinity; // when it would have joined the nodes' queues, if seats were never short
  polls = false;
  isSeated = false;
  /** @type {Part | undefined} whose queue has no room for it */
  surplusAt;
  isAdmitted = false;
  isNewcomer = false; // it has begun its line

  /**
   * @param {Line} line
   * @param {{parts: Part[], waitMs: number}} request
   * @param {number} begun
   * @param {() => void} wake is called whenever the call has to look at its place again
   */
  constructor(line, {parts, waitMs}, begun, wake) {
    this.line = line;
    this.parts = parts;
    this.costs = parts.map(({cost}) => (cost > 0 && cost < Infinity ? Number(cost) : 0));
    this.begun = begun;
    this.cutoff = begun + Number(waitMs); // the time of its last try
    this.wake = wake;
  }
}

class Line {
  seated = 0;
  width = WIDTH_MIN;
  /** @type {{limit: string, reason: string} | undefined} of its latest refusal */
  obstacle;
  /** @type {Fifo<Place>} */
  held = new Fifo();
  /** @type {Fifo<Place>} */
  unscreened = new Fifo();
  /** @type {Place[]} the seated calls that nobody has passed */
  order = [];
  /** @type {Set<Place>} those that are still connecting */
  unsent = new Set();
  /** @type {Map<Place, number>} with the cost that later calls surely wait for */
  #staying = new Map();
  #cost = 0; // of those
  #room = WIDTH_MIN; // how many of its first calls the limits with keys would admit
  /** @type {number[]} of its first calls, the latest first */
  #departures = [];
  latestArrival = 0; // of those that were sent
  /** @type {object | undefined} that was asked last */
  node;

  /** @param {string} name */
  constructor(name) {
    this.name = name;
  }

  /**
   * @param {any[] | undefined} answer for several limits, or else for `asked`
   * @param {string} asked
   */
  noteAnswer(answer, asked) {
    if (answer?.[0] !== 0) return;
    const [limit, reason] = Array.isArray(answer[4]) ? answer.slice(2) : [asked, answer[7]];
    if (reason && reason !== 'too_costly') this.obstacle = {limit, reason}; // that says nothing of other calls
  }

  /**
   * @param {Place} place
   * @param {number[] | undefined} spare how many more such calls each limit would admit now, if a node has said so
   * @param {number} now
   */
  noteDeparture(place, spare, now) {
    if (spare) {
      this.width = Math.max(WIDTH_MIN, Math.min(...spare));
      this.#room = Math.min(WIDTH_MIN, 1 + Math.max(0, Math.min(...spare.filter((_, i) => place.parts[i].key.length > 0))));
    }
    if ((place.isSeated || place.polls) && this.#departures.unshift(now) > WIDTH_MIN) this.#departures.pop();
  }

  /**
   * A backlog arrives bit by bit, or it would pass other tenants (W11).
   * @param {Place} place the first held one
   */
  date(place) {
    const back = this.#room - this.seated;
    if (back <= 0 || place.polls) return;
    place.arrival = Math.max(place.begun, this.#departures[back - 1] ?? 0, this.seated > 0 ? this.latestArrival + APART_MS : 0);
  }

  /** @param {Place} place */
  unlist(place) {
    this.held.delete(place);
    this.unscreened.delete(place);
    this.#cost -= this.#staying.get(place) ?? 0;
    this.#staying.delete(place);
  }

  /**
   * Judges the new calls as the node's queue would, up to one that needs its own peek.
   * @param {Outlook} outlook
   */
  screen({part, cost, due, paceMs, maxWaitMs, maxWaiting}) {
    for (let place = this.unscreened.first; place; place = this.unscreened.first) {
      const own = place.costs[part];
      // Only a pace shows that a cost fits the burst. A refusal without one says nothing of smaller costs.
      if (paceMs > 0 ? own > cost : own < cost) return;
      this.unscreened.delete(place);
      const {cutoff} = place;
      const more = this.#cost + own - cost;
      const hasOneLimit = place.parts.length === 1; // otherwise another limit may set the pace
      if (hasOneLimit) place.cutoff = Math.min(cutoff, place.begun + maxWaitMs);
      if (due + more * paceMs > place.cutoff) {
        [place.due, place.cutoff] = [due + more * paceMs, place.begun];
      } else if (maxWaiting > 0 && this.seated + this.#staying.size >= maxWaiting) {
        place.surplusAt = place.parts[part];
      } else {
        const counted = hasOneLimit && paceMs > 0 ? own : 0;
        this.#staying.set(place, counted);
        this.#cost += counted;
      }
      if (place.surplusAt || place.cutoff < cutoff) place.wake();
    }
  }

  /**
   * @param {Place} place of an admitted call
   * @param {boolean} passes nobody waits any longer for the earlier ones that have no answer
   */
  mayReturn(place, passes) {
    place.isAdmitted = true;
    const at = this.order.indexOf(place);
    if (passes) this.#keep((one, i) => i >= at || one.isAdmitted);
    return at < 0 || this.order[0] === place;
  }

  /** @param {Place} place */
  unseat(place) {
    this.seated--;
    this.unsent.delete(place);
    this.#keep((one) => one !== place);
  }

  /** @param {(place: Place, index: number) => boolean} stays */
  #keep(stays) {
    this.order = this.order.filter(stays);
    if (this.order[0]?.isAdmitted) this.order[0].wake();
  }
}

module.exports = {APART_MS, Line, Place};
