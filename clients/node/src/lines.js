'use strict';
// Says which of a client's waiting calls may use a connection. Does no I/O.
// Calls for the same buckets and classes form a line. Its first few have seats: they wait at a node. The others are held here.
// If a line finds no seat at all, its first call polls, and takes a lane for each poll.
const {Fifo} = require('./fifo');

const SEATS = 64;
const SHARED_SEATS = 32; // the others are kept for lines that have none
const WIDTH_MIN = 4; // seats of a line whose buckets are empty; a program that was blocked finds so many turns at once
const LANES = 16;

/**
 * @typedef {{name: string, held: Fifo<Place>, seated: number, width: number}} Line
 * @typedef {{line: Line, isSeated: boolean, hasLane: boolean, wake: () => void}} Place
 */

class Lines {
  /** @type {Map<string, Line>} */
  #lines = new Map();
  #seated = 0;
  /** @type {Fifo<Place>} */
  #polling = new Fifo();
  #freeLanes = LANES;
  /** @type {Fifo<Place>} */
  #wantLanes = new Fifo();

  /**
   * @param {string} name
   * @param {() => void} wake is called when the place gets a seat or a lane
   * @returns {Place}
   */
  join(name, wake) {
    const line = this.#lines.get(name) ?? {name, held: new Fifo(), seated: 0, width: WIDTH_MIN};
    const place = {line, isSeated: false, hasLane: false, wake};
    this.#lines.set(name, line);
    line.held.add(place);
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
      line.seated--;
      this.#seated--;
      if (this.#polling.first) this.#advance(this.#polling.first.line);
    }
    this.#advance(line);
  }

  /** @param {Place} place */
  wantLane(place) {
    if (!place.isSeated) this.#wantLanes.add(place);
    this.#giveLane();
  }

  /** @param {Place} place */
  freeLane(place) {
    if (place.hasLane) this.#freeLanes++;
    place.hasLane = false;
    this.#giveLane();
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
      const place = line.held.first;
      this.#unlist(place);
      line.seated++;
      this.#seated++;
      place.isSeated = true;
      place.wake();
    }
    if (line.seated > 0) return;
    const {first} = line.held;
    if (!first) {
      this.#lines.delete(line.name);
    } else if (!this.#polling.has(first)) {
      this.#polling.add(first);
      this.wantLane(first);
    }
  }

  /** @param {Place} place */
  #unlist(place) {
    for (const queue of [place.line.held, this.#polling, this.#wantLanes]) queue.delete(place);
  }
}

module.exports = {Lines};
