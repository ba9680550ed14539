'use strict';
// The gate before a pool, or before anything else that only so many can use at once (protocol 16.8).
const {clearTimeout, setTimeout} = require('node:timers');
const {GateReports} = require('./gate_reports');
const {gatedRequests, wantRequests} = require('./gated_requests');
const {keyName} = require('./keys');
const {PoolBusy, shieldProcess} = require('./pool_busy');
const {PoolQueue, Visit} = require('./pool_queue');
const {routeLimits} = require('./refunds');

const NAME_MAX = 64; // bytes
const TIMER_MAX_MS = 2 ** 31 - 1;
// The methods of a gate that a guarded pool calls.
const JOIN = Symbol('brigade.join');
const RESIZE = Symbol('brigade.resize');

/** @typedef {(error: Error | undefined, leave: () => void) => void} Done */

class PoolGate {
  #queue;
  #reports;
  #size;
  #limit;

  /**
   * @param {string[]} limits
   * @param {number} size
   * @param {string} name
   * @param {import('./gate_reports').Send} send
   */
  constructor(limits, size, name, send) {
    if (!Number.isInteger(size) || size < 1) throw new RangeError('brigade: expected a gate with at least one place');
    if (!name || Buffer.byteLength(name) > NAME_MAX) throw new RangeError(`brigade: expected a gate's name of 1 to ${NAME_MAX} bytes`);
    this.#size = size;
    [this.#limit] = limits;
    this.#queue = new PoolQueue(size);
    this.#reports = new GateReports(name, limits, send);
    wantRequests();
    shieldProcess();
    routeLimits.exist = true; // its refusals are refunded like a route's
  }

  /** @returns {Promise<() => void>} gives the place back */
  enter() {
    return new Promise((resolve, reject) => {
      this[JOIN]((error, leave) => (error ? reject(error) : resolve(leave)));
    });
  }

  /**
   * @template T
   * @param {() => T | Promise<T>} work
   */
  async run(work) {
    const leave = await this.enter();
    try {
      return await work();
    } finally {
      leave();
    }
  }

  /**
   * Calls `done` at once if a place is free.
   * @param {Done} done
   * @param {import('./reception').Reception} [reception] for a request that has not reached a middleware yet
   * @param {{ms: number, error: () => Error}} [timeout] the pool's own
   */
  [JOIN](done, reception = gatedRequests.receptions.get(this.#limit), timeout = undefined) {
    let gated = gatedRequests.current.getStore();
    if (gated) gated.reception ??= reception;
    if (gated?.isOver || gated?.isExempt) gated = undefined; // such as a job that it has started
    const checkout = new Checkout(this.#queue, this.#reports, gated, done, timeout);
    if (gated && !gated.isAsked && !gated.hadPlace && this.#queue.isFull) gated.ask().then(() => checkout.join());
    else checkout.join();
  }

  /** @param {number} size */
  [RESIZE](size) {
    this.#queue.grow(size - this.#size);
    this.#size = size;
  }
}

// One wait for a place, and then that place.
class Checkout {
  #gated;
  #asked = performance.now();
  #queue;
  #reports;
  #done;
  #timeout;
  #isFirst;
  #isCounted = false;
  /** @type {import('./pool_queue').Ticket | undefined} */
  #ticket;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /**
   * @param {PoolQueue} queue
   * @param {GateReports} reports
   * @param {import('./gated_requests').GatedRequest | undefined} gated
   * @param {Done} done
   * @param {{ms: number, error: () => Error}} [timeout]
   */
  constructor(queue, reports, gated, done, timeout) {
    this.#queue = queue;
    this.#reports = reports;
    this.#done = done;
    this.#timeout = timeout;
    this.#gated = gated;
    this.#isFirst = gated?.hadPlace === false;
  }

  // A job may outlive its request while it waits. The other checkouts of a refused request are no jobs.
  get #mayBeRefused() {
    const gated = this.#gated;
    return gated !== undefined && !gated.hadPlace && !gated.isExempt && !this.#reports.isShadow && (!gated.isOver || gated.isRefused);
  }

  join() {
    const visit = this.#gated?.visit ?? new Visit('', 0, true);
    if (this.#gated) Object.assign(visit, {customer: keyName(this.#gated.customer), rank: this.#reports.rankOf(this.#gated.priority)});
    if (!this.#mayBeRefused) PoolQueue.begin(visit);
    let waits = false;
    this.#queue.waitMs = this.#reports.waitMs;
    this.#reports.schedule();
    // The queue must finish its step before anybody uses it again.
    this.#ticket = this.#queue.join(visit, () => waits && process.nextTick(() => this.#woken()), performance.now());
    waits = this.#ticket.state === 'waiting';
    const isShadowed = this.#reports.isShadow && this.#isFirst && !this.#isCounted;
    if (waits) this.#watch(this.#ticket, isShadowed ? this.#asked + this.#reports.waitMs : this.#ticket.until);
    else this.#woken();
  }

  /**
   * @param {import('./pool_queue').Ticket} ticket
   * @param {number} until then it is refused, unless it has begun
   */
  #watch(ticket, until) {
    const timesOut = this.#asked + (this.#timeout?.ms ?? Infinity);
    const ms = Math.min(until, timesOut) - performance.now();
    if (ms > TIMER_MAX_MS) return;
    this.#timer = setTimeout(() => {
      if (this.#mayBeRefused) this.#queue.refuse(ticket);
      else PoolQueue.begin(ticket.visit);
      if (ticket.state !== 'waiting') return;
      if (this.#reports.isShadow && this.#isFirst && !this.#gated?.isExempt) this.#count('refused'); // only shadow mode has spared it
      if (until < timesOut) return this.#watch(ticket, Infinity);
      this.#queue.leave(ticket);
      this.#done(this.#timeout?.error(), () => {});
    }, Math.max(ms, 1)).unref();
  }

  #woken() {
    clearTimeout(this.#timer);
    const [ticket, gated] = [this.#ticket, this.#gated];
    if (ticket?.state === 'admitted') {
      if (gated && !gated.isOver) Object.assign(gated, {hadPlace: true, isRefused: false});
      this.#count('entered');
      this.#done(undefined, () => {
        this.#queue.leave(ticket);
        this.#reports.schedule();
      });
    } else if (gated && this.#mayBeRefused) {
      const {limit} = this.#reports;
      this.#count('refused');
      // Another request's checkout may have displaced it.
      gatedRequests.current.run(gated, () => gated.refuse(limit).then(() => this.#done(new PoolBusy(limit), () => {})));
    } else {
      this.join(); // as begun work
    }
  }

  /** @param {'entered' | 'refused'} event */
  #count(event) {
    if (!this.#isCounted) this.#reports.count(event, performance.now() - this.#asked, this.#gated?.customer);
    this.#isCounted = true;
  }
}

module.exports = {JOIN, PoolGate, RESIZE};
