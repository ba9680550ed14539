'use strict';
// The order at the gate before a pool (protocol 16.8). Does no I/O and reads no clock.
//
// A gate has as many places as its pool has connections, so all waiting happens here, where it can be ordered and ended.
const {Fifo} = require('./fifo');

const WAIT_MS = 3000; // for which a request may wait in a burst; a third of that in a queue that has stood for so long
const WAITERS_MAX = 10_000;

/**
 * @typedef {object} Ticket one checkout
 * @property {PoolQueue} queue
 * @property {Visit} visit
 * @property {() => void} wake is called when it is admitted or refused
 * @property {'waiting' | 'admitted' | 'ended'} state
 * @property {number} until then its caller calls refuse()
 */

// One request, at however many gates. Work that is no request has begun.
class Visit {
  /** @type {Set<Ticket>} that wait, until it begins */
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
  /** @type {Fifo<Ticket>} */
  #begun = new Fifo();
  /** @type {Map<number, Map<string, Fifo<Ticket>>>} by rank and customer, in the order in which they formed */
  #lines = new Map();
  /** @type {Map<string, number>} each customer's tickets that wait or have a place */
  #loads = new Map();
  #waiters = 0;
  #standsSince = 0;
  #free;
  #waitersMax;

  /** @param {number} places */
  constructor(places, waitMs = WAIT_MS, waitersMax = WAITERS_MAX) {
    this.#free = places;
    this.waitMs = waitMs;
    this.#waitersMax = waitersMax;
  }

  /**
   * @param {Visit} visit
   * @param {() => void} wake
   * @param {number} now
   */
  join(visit, wake, now) {
    /** @type {Ticket} */
    const ticket = {queue: this, visit, wake, state: 'waiting', until: Infinity};
    if (this.#waiters++ === 0) this.#standsSince = now;
    if (visit.hasBegun) {
      this.#begun.add(ticket);
    } else {
      ticket.until = now + (now - this.#standsSince > this.waitMs ? this.waitMs / 3 : this.waitMs);
      const lines = this.#lines.get(visit.rank) ?? new Map();
      const line = lines.get(visit.customer) ?? new Fifo();
      this.#lines.set(visit.rank, lines.set(visit.customer, line));
      line.add(ticket);
      visit.tickets.add(ticket);
    }
    this.#loads.set(visit.customer, this.#loadOf(visit.customer) + 1);
    this.#serve();
    if (this.#waiters > this.#waitersMax) this.refuseLast();
    return ticket;
  }

  /**
   * Gives back its place, or ends its wait. Does nothing the second time.
   * @param {Ticket} ticket
   */
  leave(ticket) {
    const {state, visit: {customer}} = ticket;
    if (state === 'ended') return;
    if (state === 'waiting') this.#unlist(ticket);
    if (state === 'waiting') this.#waiters--;
    else this.#free++;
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

  #serve() {
    for (let ticket; this.#free > 0 && (ticket = this.#begun.first ?? this.#firstInLine());) {
      this.#unlist(ticket);
      this.#free--;
      this.#waiters--;
      for (const other of ticket.visit.tickets) {
        other.queue.#unlist(other);
        other.queue.#begun.add(other);
      }
      ticket.state = 'admitted';
      ticket.visit.hasBegun = true;
      ticket.wake();
    }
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
    const {customer, rank, tickets} = ticket.visit;
    if (!tickets.delete(ticket)) return this.#begun.delete(ticket);
    const lines = this.#lines.get(rank);
    lines?.get(customer)?.delete(ticket);
    if (lines?.get(customer)?.size === 0) lines.delete(customer);
    if (lines?.size === 0) this.#lines.delete(rank);
    return undefined;
  }
}

module.exports = {PoolQueue, Visit, WAIT_MS};
