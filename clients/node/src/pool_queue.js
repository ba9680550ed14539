'use strict';
// The order at the gate before a pool (protocol 16.8). Does no I/O and reads no clock.
//
// A gate has as many places as its pool has connections, so all waiting happens here, where it can be ordered and ended.
const {Fifo} = require('./fifo');

const WAIT_MS = 3000; // for which a request may wait; a third of that in an overload
const WAITERS_MAX = 10_000;

/**
 * @typedef {object} Ticket one checkout
 * @property {PoolQueue} queue
 * @property {Visit} visit
 * @property {string} customer its visit's when it joined, as is `rank`: a login may change both
 * @property {number} rank
 * @property {() => void} wake is called when it is admitted or refused
 * @property {'waiting' | 'admitted' | 'ended'} state
 * @property {number} until then its caller calls refuse()
 * @property {boolean} isRecent its request came less than the allowed wait before it
 */

// One request, at however many gates. Work that is no request has begun.
class Visit {
  since = -Infinity; // of its last checkout before it began
  places = 0; // that it holds
  hasJumped = false; // it went first because it held a place
  /** @type {Set<Ticket>} that wait */
  tickets = new Set();

  /**
   * @param {string} customer
   * @param {number} rank of its class; the smallest comes first
   * @param {boolean} hasBegun it has had a place, so it is never refused
   */
  constructor(customer, rank, hasBegun) {
    this.customer = customer;
    this.rank = rank;
    this.hasBegun = hasBegun;
  }
}

class PoolQueue {
  /** @type {Fifo<Ticket>} all, in the order of their arrival */
  #waiters = new Fifo();
  /** @type {Fifo<Ticket>} those that need not wait for their turn */
  #first = new Fifo();
  /** @type {Set<Ticket>} one waiter of each recent request */
  #requests = new Set();
  /** @type {Map<number, Map<string, Fifo<Ticket>>>} of new requests, by rank and customer, the oldest first */
  #lines = new Map();
  /** @type {Map<string, number>} each customer's tickets that wait or have a place */
  #loads = new Map();
  #majority = 0; // the places of recent requests, less those of other work
  #bulkWentLast = false; // a job, a stream or parallel queries; a new request is then next, however long their backlog
  #now = -Infinity; // the time of the last join
  #overloadEnds = -Infinity;
  #periodBegan = 0;
  #entered = 0;
  #pace = Infinity;
  #free;
  #waitersMax;

  /** @param {number} places */
  constructor(places, waitMs = WAIT_MS, waitersMax = WAITERS_MAX) {
    this.#free = places;
    this.waitMs = waitMs;
    this.#waitersMax = waitersMax;
  }

  /**
   * From now on it is never refused, at any gate.
   * @param {Visit} visit
   */
  static begin(visit) {
    if (visit.hasBegun) return;
    for (const ticket of visit.tickets) {
      ticket.queue.#leaveLine(ticket);
      if (ticket.queue.#isHurried(visit)) ticket.queue.#first.add(ticket);
    }
    visit.hasBegun = true;
  }

  get isFull() {
    return this.#free <= 0;
  }

  /**
   * @param {Visit} visit
   * @param {() => void} wake
   * @param {number} now
   */
  join(visit, wake, now) {
    const {customer, rank} = visit;
    /** @type {Ticket} */
    const ticket = {queue: this, visit, customer, rank, wake, state: 'waiting', until: Infinity, isRecent: false};
    this.#now = now;
    this.#watchPace();
    if (!visit.hasBegun) {
      // Refusing early shortens the queue only if requests are what fills the pool.
      const isShort = now < this.#overloadEnds && this.#majority > 0;
      visit.since = now;
      ticket.until = now + (isShort ? this.waitMs / 3 : this.waitMs);
      this.#lines.getOrInsertComputed(rank, () => new Map()).getOrInsertComputed(customer, () => new Fifo()).add(ticket);
    } else if (this.#isHurried(visit) || this.#outranksNewcomers(visit)) {
      this.#first.add(ticket);
    } else if (visit.places > 0 && this.#free === 0 && !visit.hasJumped) {
      this.#first.add(ticket);
      visit.hasJumped = true; // only once, or its parallel queries would keep all places
    }
    ticket.isRecent = now < visit.since + this.waitMs;
    if (ticket.isRecent && visit.tickets.size === 0) this.#requests.add(ticket);
    this.#waiters.add(ticket);
    visit.tickets.add(ticket);
    this.#loads.set(customer, this.#loadOf(customer) + 1);
    this.#serve();
    if (this.#waiters.size > this.#waitersMax) this.refuseLast();
    return ticket;
  }

  /**
   * Gives back its place, or ends its wait. Does nothing the second time.
   * @param {Ticket} ticket
   */
  leave(ticket) {
    const {state, customer} = ticket;
    if (state === 'ended') return;
    if (state === 'waiting') this.#unlist(ticket);
    else this.#hold(ticket, -1);
    // Visitors who give up before the allowed wait keep a standing queue short, and are never refused.
    if (!ticket.visit.hasBegun && this.#pace < Infinity && this.#now - ticket.visit.since > this.waitMs / 3) {
      this.#overloadEnds = this.#now + this.waitMs;
    }
    ticket.state = 'ended';
    if (this.#loadOf(customer) > 1) this.#loads.set(customer, this.#loadOf(customer) - 1);
    else this.#loads.delete(customer);
    this.#serve();
  }

  /**
   * Does nothing if it waits no longer, or its request has begun.
   * @param {Ticket | undefined} ticket
   */
  refuse(ticket) {
    if (ticket?.state !== 'waiting' || ticket.visit.hasBegun) return;
    this.#overloadEnds = this.#now + this.waitMs;
    this.leave(ticket);
    ticket.wake();
  }

  refuseLast() {
    let [last, most] = [new Fifo(), 0];
    for (const [customer, line] of this.#lines.get(Math.max(...this.#lines.keys())) ?? []) {
      if (this.#loadOf(customer) >= most) [last, most] = [line, this.#loadOf(customer)];
    }
    this.refuse(last.last);
  }

  /**
   * For a pool that was resized.
   * @param {number} places if negative, so many are not given out again
   */
  grow(places) {
    this.#free += places;
    this.#serve();
  }

  // The pace is how many requests began in the last period of `waitMs`, if somebody waited throughout.
  #watchPace() {
    const period = this.#now - this.#periodBegan;
    if (this.#waiters.size === 0 || period > this.waitMs) {
      this.#pace = this.#waiters.size === 0 ? Infinity : this.#entered * this.waitMs / period;
      this.#periodBegan = this.#now;
      this.#entered = 0;
    }
    if (this.#requests.size > this.#pace) this.#overloadEnds = this.#now + this.waitMs;
  }

  /**
   * An overloaded pool must finish requests before it begins others, or each of their queries would wait in the whole queue.
   * @param {Visit} visit
   */
  #isHurried(visit) {
    return this.#now < Math.min(this.#overloadEnds, visit.since + this.waitMs);
  }

  /**
   * A recent request keeps the lead of its class or its customer for its further checkouts.
   * @param {Visit} visit
   */
  #outranksNewcomers({since, rank, customer}) {
    const best = this.#now < since + this.waitMs && this.#firstInLine();
    return best && (rank === best.rank ? this.#loadOf(customer) + 1 < this.#loadOf(best.customer) : rank < best.rank);
  }

  #serve() {
    for (let ticket; this.#free > 0 && (ticket = this.#first.first ?? this.#waiters.first);) {
      const isBulk = ticket.visit.hasBegun && !this.#first.first && !this.#requests.has(ticket);
      if (!ticket.visit.hasBegun || (isBulk && this.#bulkWentLast && this.#lines.size > 0)) { // new requests share their turns
        ticket = this.#firstInLine() ?? ticket;
        this.#entered++;
      }
      this.#bulkWentLast = isBulk && ticket.visit.hasBegun;
      this.#unlist(ticket);
      this.#hold(ticket, 1);
      PoolQueue.begin(ticket.visit);
      ticket.state = 'admitted';
      ticket.wake();
    }
  }

  /**
   * @param {Ticket} ticket
   * @param {1 | -1} places
   */
  #hold({visit, isRecent}, places) {
    this.#free -= places;
    this.#majority += isRecent ? places : -places;
    visit.places += places;
  }

  #firstInLine() {
    /** @type {Ticket | undefined} */
    let first;
    let least = Infinity;
    for (const [customer, line] of this.#lines.get(Math.min(...this.#lines.keys())) ?? []) {
      if (this.#loadOf(customer) < least) [first, least] = [line.first, this.#loadOf(customer)];
      if (least === 1) break; // nobody has less
    }
    return first;
  }

  /** @param {string} customer */
  #loadOf(customer) {
    return this.#loads.get(customer) ?? 0;
  }

  /** @param {Ticket} ticket */
  #unlist(ticket) {
    for (const list of [this.#waiters, this.#first, this.#requests, ticket.visit.tickets]) list.delete(ticket);
    if (!ticket.visit.hasBegun) this.#leaveLine(ticket);
  }

  /** @param {Ticket} ticket */
  #leaveLine(ticket) {
    const {customer, rank} = ticket;
    const lines = this.#lines.get(rank);
    lines?.get(customer)?.delete(ticket);
    if (lines?.get(customer)?.size === 0) lines.delete(customer);
    if (lines?.size === 0) this.#lines.delete(rank);
  }
}

exports.PoolQueue = PoolQueue;
exports.Visit = Visit;
exports.WAIT_MS = WAIT_MS;
