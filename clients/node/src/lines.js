'use strict';
// Says which of a client's waiting calls may use a connection. Does no I/O.
// Calls for the same buckets and classes form a line. Its first few have seats: they wait at a node. The others are held here.
// If a line finds no seat at all, its first call polls, and takes a lane for each poll. A poll does not find a slot that others
// wait for, so such a call also takes turns at visiting the node's queue.
const {Fifo} = require('./fifo');
const {keyName} = require('./keys');
const {Line, Place} = require('./line');

const SEATS = 64;
const SHARED_SEATS = 32; // the others are kept for lines that have none
const SPARE_SEATS = 16; // more, for polling calls whose tokens others have taken
const LANES = 16;
const VISITS = 16;
const NEWCOMERS = 64; // the latest ones, which may pass other calls

/**
 * Calls that want a connection. The latest newcomer passes the others, but at most at every other turn.
 * @extends {Fifo<Place>}
 */
class Queue extends Fifo {
  #newcomers;
  /** @type {Place | undefined} */
  #passing;

  /** @param {Place[]} newcomers the latest first */
  constructor(newcomers) {
    super();
    this.#newcomers = newcomers;
  }

  pop() {
    this.#passing = this.#passing ? undefined : this.#newcomers.find((one) => this.has(one));
    const place = /** @type {Place} */ (this.#passing ?? this.first);
    this.delete(place);
    return place;
  }
}

// Connections that held calls use for a short while.
class Pool {
  /** @type {Set<Place>} */
  users = new Set();
  #size;
  #queue;

  /**
   * @param {number} size
   * @param {Queue} queue
   */
  constructor(size, queue) {
    this.#size = size;
    this.#queue = queue;
  }

  /** @param {Place} place */
  want(place) {
    if (!place.isSeated && !this.users.has(place) && !this.#queue.has(place)) this.#queue.add(place);
    this.#fill();
  }

  /** @param {Place} place also if it has not got one */
  leave(place) {
    this.#queue.delete(place);
    this.users.delete(place);
    this.#fill();
  }

  #fill() {
    if (!this.#queue.first || this.users.size === this.#size) return;
    const place = this.#queue.pop();
    this.users.add(place);
    place.wake();
  }
}

class Lines {
  /** @type {Map<string, Line>} */
  #lines = new Map();
  #seated = 0; // without the spare seats
  /** @type {Set<Place>} */
  #inSpareSeats = new Set();
  /** @type {Place[]} among the polling calls */
  #newcomers = [];
  /** @type {Place[]} by arrival, in which order they get seats */
  #polling = [];
  #overdue = new Queue(this.#newcomers); // the polling calls that want a spare seat
  lanes = new Pool(LANES, new Queue(this.#newcomers));
  visits = new Pool(VISITS, new Queue(this.#newcomers));

  /**
   * @param {{parts: import('./line').Part[], waitMs: number}} request
   * @param {number} now
   * @param {() => void} wake
   */
  join(request, now, wake) {
    const name = JSON.stringify(request.parts.map(({limit, key, priority}) => [limit, keyName(key), priority || '']));
    const line = this.#lines.get(name) ?? new Line(name, request.parts);
    const place = new Place(line, request, now, wake);
    place.isNewcomer = !this.#lines.has(name);
    this.#lines.set(name, line);
    line.held.add(place);
    line.unscreened.add(place);
    this.#advance(line);
    return place;
  }

  /**
   * @param {Place} place
   * @param {number[] | undefined} spare
   * @param {number} now
   */
  leave(place, spare, now) {
    const {line} = place;
    line.noteDeparture(place, spare, now);
    this.#unlist(place);
    this.leavePools(place);
    if (place.isSeated) {
      line.unseat(place);
      this.#advance(line); // its next call may be the earliest of all
      this.#passSeat(place);
    }
    this.#advance(line);
  }

  /** @param {Place} place */
  noteSent(place) {
    if (place.line.unsent.delete(place)) this.#advance(place.line);
  }

  /**
   * Where the calls before this one wait. Only one node keeps their order exactly.
   * @param {Place} place
   */
  nodeOf({line}) {
    return line.seated > 1 && line.width < SHARED_SEATS ? line.node : undefined;
  }

  /** @param {Place} place */
  wantSpareSeat(place) {
    if (place.polls && !place.isSeated && !this.#overdue.has(place)) this.#overdue.add(place);
    this.#giveSpareSeat();
  }

  /** @param {Place} place */
  leavePools(place) {
    this.lanes.leave(place);
    this.visits.leave(place);
  }

  /** @param {Place} leaving */
  #passSeat(leaving) {
    if (this.#inSpareSeats.delete(leaving)) {
      this.#giveSpareSeat();
      return;
    }
    this.#seated--;
    if (this.#polling.length > 0) this.#seat(this.#polling[0]);
  }

  #giveSpareSeat() {
    if (!this.#overdue.first || this.#inSpareSeats.size === SPARE_SEATS) return;
    const place = this.#overdue.pop();
    this.#inSpareSeats.add(place);
    this.#seat(place);
  }

  /** @param {Line} line */
  #advance(line) {
    while (line.held.first && line.seated < line.width && this.#seated < (line.seated > 0 ? SHARED_SEATS : SEATS)) {
      if (line.unsent.size > 0 && line.width < SHARED_SEATS) break; // it could take the last token before them
      this.#seat(line.held.first);
    }
    if (line.seated > 0) return;
    const {first} = line.held;
    if (!first) {
      this.#lines.delete(line.name);
    } else if (!first.polls) {
      line.date(first);
      first.polls = true;
      this.#polling.splice(countWhile(this.#polling, (one) => one.arrival <= first.arrival), 0, first);
      if (first.isNewcomer && this.#newcomers.unshift(first) > NEWCOMERS) this.#newcomers.pop();
      this.lanes.want(first);
    }
  }

  /** @param {Place} place */
  #seat(place) {
    place.line.date(place);
    this.#unlist(place);
    place.line.seated++;
    place.line.order.push(place);
    place.line.unsent.add(place);
    if (!this.#inSpareSeats.has(place)) this.#seated++;
    place.isSeated = true;
    place.wake();
  }

  /** @param {Place} place */
  #unlist(place) {
    place.line.unlist(place);
    if (!place.polls || place.isSeated) return;
    this.#polling.splice(this.#polling.indexOf(place, countWhile(this.#polling, (one) => one.arrival < place.arrival)), 1);
    this.#overdue.delete(place);
    if (this.#newcomers.includes(place)) this.#newcomers.splice(this.#newcomers.indexOf(place), 1);
  }
}

/**
 * A binary search.
 * @param {Place[]} places
 * @param {(place: Place) => boolean} holds for the first ones only
 */
function countWhile(places, holds) {
  let [low, high] = [0, places.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(places[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}

module.exports = {Lines};
