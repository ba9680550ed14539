'use strict';
// Says which of a client's waiting calls may use a connection. Does no I/O.
// Calls for the same buckets and classes form a line. Its first few have seats: they wait at a node. The others are held here.
// If a line finds no seat at all, its first call polls, and takes a lane for each poll.
const {Fifo} = require('./fifo');
const {keyName} = require('./keys');
const {Line, Place, WIDTH_MIN} = require('./line');

const SEATS = 64;
const SHARED_SEATS = 32; // the others are kept for lines that have none
const SPARE_SEATS = 16; // more, for polling calls whose tokens others have taken
const LANES = 16;

class Lines {
  /** @type {Map<string, Line>} */
  #lines = new Map();
  #seated = 0; // without the spare seats
  /** @type {Set<Place>} */
  #inSpareSeats = new Set();
  /** @type {Fifo<Place>} */
  #polling = new Fifo();
  /** @type {Fifo<Place>} among the polling calls */
  #newcomers = new Fifo();
  /** @type {Fifo<Place>} the polling calls that want a spare seat */
  #overdue = new Fifo();
  #freeLanes = LANES;
  /** @type {Fifo<Place>} */
  #wantLanes = new Fifo();

  /**
   * @param {{parts: import('./line').Part[], waitMs: number}} request
   * @param {number} now
   * @param {() => void} wake
   */
  join(request, now, wake) {
    const name = JSON.stringify(request.parts.map(({limit, key, priority}) => [limit, keyName(key), priority || '']));
    const line = this.#lines.get(name) ?? new Line(name);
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
   * @param {number} [spare] for how many more such calls its decision has shown tokens
   */
  leave(place, spare = place.line.width) {
    const {line} = place;
    line.width = spare > WIDTH_MIN ? spare : WIDTH_MIN;
    this.#unlist(place);
    this.freeLane(place);
    if (place.isSeated) {
      line.unseat(place);
      this.#passSeat(place);
    }
    this.#advance(line);
  }

  /** @param {Place} place */
  noteSent(place) {
    if (place.line.unsent.delete(place)) this.#advance(place.line);
  }

  /** @param {Place} place */
  wantSpareSeat(place) {
    if (this.#polling.has(place) && !this.#overdue.has(place)) this.#overdue.add(place);
    this.#giveSpareSeat();
  }

  /** @param {Place} place */
  wantLane(place) {
    if (!place.isSeated && !place.hasLane && !this.#wantLanes.has(place)) this.#wantLanes.add(place);
    this.#giveLane();
  }

  /** @param {Place} place */
  freeLane(place) {
    if (place.hasLane) this.#freeLanes++;
    place.hasLane = false;
    this.#giveLane();
  }

  /**
   * Newcomers pass the backlogs, but at most at every other turn of a seat.
   * @param {Place} leaving
   */
  #passSeat(leaving) {
    if (this.#inSpareSeats.delete(leaving)) {
      this.#giveSpareSeat();
      return;
    }
    this.#seated--;
    const next = (!leaving.isNewcomer && this.#newcomers.first) || this.#polling.first;
    if (next) this.#seat(next);
  }

  #giveSpareSeat() {
    const place = this.#overdue.first;
    if (!place || this.#inSpareSeats.size === SPARE_SEATS) return;
    this.#inSpareSeats.add(place);
    this.#seat(place);
  }

  #giveLane() {
    const place = this.#wantLanes.first;
    if (!place || this.#freeLanes === 0) return;
    this.#wantLanes.delete(place);
    this.#freeLanes--;
    place.hasLane = true;
    place.wake();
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
    } else if (!this.#polling.has(first)) {
      this.#polling.add(first);
      if (first.isNewcomer) this.#newcomers.add(first);
      this.wantLane(first);
    }
  }

  /** @param {Place} place */
  #seat(place) {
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
    for (const queue of [this.#polling, this.#newcomers, this.#overdue, this.#wantLanes]) queue.delete(place);
  }
}

module.exports = {Lines};
