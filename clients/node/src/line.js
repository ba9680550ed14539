'use strict';
// The waiting calls of one client for the same buckets: their order, and which of them may stay (protocol 16.4). Does no I/O.
const {Fifo} = require('./fifo');

const WIDTH_MIN = 4; // seats of a line whose buckets are empty; a program that was blocked finds so many turns at once
const LATE_MS = 50; // after its arrival, from which a call tells the node of it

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
  #leftAt = 0; // when its first call has last ended
  #isTenant; // it shares its limits without a key
  /** @type {object | undefined} that was asked last */
  node;

  /**
   * @param {string} name
   * @param {Part[]} parts
   */
  constructor(name, parts) {
    this.name = name;
    this.#isTenant = new Set(parts.map(({key}) => key.length > 0)).size > 1;
    if (this.#isTenant) this.width = 1;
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
      // A tenant that lacks only shared tokens gets one seat, so that tenants take turns.
      const lacking = place.parts.filter((_, i) => spare[i] < 1);
      const takesTurns = this.#isTenant && lacking.length > 0 && lacking.every(({key}) => key.length === 0);
      this.width = takesTurns ? 1 : Math.max(WIDTH_MIN, Math.min(...spare));
    }
    if (place.isSeated || place.polls) this.#leftAt = now;
  }

  /**
   * A backlog arrives call by call, or it would pass other tenants (W11).
   * @param {Place} place the first held one
   */
  date(place) {
    if (this.seated === 0 && !place.polls) place.arrival = Math.max(place.begun, this.#leftAt);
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

module.exports = {LATE_MS, Line, Place};
