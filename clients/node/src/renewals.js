'use strict';
// Renews the reservations and slots of calls for as long as these run, and tells the limit their costs so far.
const {clearTimeout, setTimeout} = require('node:timers');
const {isCost} = require('./costs');
const {TRAITS} = require('./limits');

/** @typedef {import('./client').Client} Client */
/** @typedef {import('./limits').Tracked} Decision */

// Tests lower these. `reportMs` is for a call's first report, without which a killed program would be billed its estimate.
const PACE = {renewingMs: 30_000, reportMs: 1000};
const TICK_MS = 50; // at least, between looks at all calls

/** @type {WeakMap<Client, Schedule>} */
const schedules = new WeakMap();

// A client's running calls share one timer, which a short call does not touch.
class Schedule {
  /** @type {Set<Renewal>} */
  running = new Set();
  #wakesAt = Infinity;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /** @param {number} due */
  wakeBy(due) {
    if (due >= this.#wakesAt) return;
    clearTimeout(this.#timer);
    this.#wakesAt = due;
    this.#timer = setTimeout(() => this.#tick(), Math.max(TICK_MS, due - performance.now())).unref();
  }

  #tick() {
    const now = performance.now();
    let next = this.#wakesAt = Infinity;
    for (const renewal of this.running) {
      if (renewal.due <= now) renewal.start();
      else next = Math.min(next, renewal.due);
    }
    this.wakeBy(next);
  }
}

class Renewal {
  /** @type {number | undefined} the last report */
  cost;
  due = Infinity;
  #client;
  #schedule;
  #asked;
  #first;
  #isSlot;
  /** @type {Decision | undefined} the first, or a slot that replaces it */
  #held;
  #everyMs;
  #reportDue = Infinity; // of a first report that no renewal has carried
  /** @type {Promise<void> | undefined} */
  #stepping;

  /**
   * @param {Client} client
   * @param {import('./client').Asked & {limit: string}} asked
   * @param {Decision} decision with a reservation, or an undecided call
   */
  constructor(client, asked, decision) {
    const holdMs = decision.reservation && decision[TRAITS]?.holdMs;
    this.#client = client;
    this.#asked = asked;
    this.#first = this.#held = decision;
    this.#isSlot = Boolean(holdMs);
    this.#everyMs = Math.min((holdMs || Infinity) / 3, PACE.renewingMs);
    this.#schedule = schedules.getOrInsertComputed(client, () => new Schedule());
    this.#schedule.running.add(this);
    this.#setDue(performance.now() + this.#everyMs);
  }

  /** @param {unknown} cost the call's total so far. A node would reject a renewal with a wrong one. */
  report(cost) {
    if (!isCost(cost)) return;
    if (this.cost === undefined) this.#reportDue = performance.now() + PACE.reportMs;
    this.cost = cost;
    if (!this.#stepping && this.#schedule.running.has(this)) this.#setDue(this.due);
  }

  // The call settles its first reservation itself. Never rejects.
  async end() {
    this.#schedule.running.delete(this);
    if (this.#stepping) await this.#stepping;
    if (this.#held && this.#held !== this.#first) await this.#client.begin(this.#asked.limit, this.#held)?.('ignore', 0);
  }

  start() {
    this.due = this.#reportDue = Infinity;
    this.#stepping = this.#step().then((ms) => {
      this.#stepping = undefined;
      this.#setDue(performance.now() + ms);
    });
  }

  /** @param {number} due */
  #setDue(due) {
    this.due = Math.min(due, this.#reportDue);
    this.#schedule.wakeBy(this.due);
  }

  /** @returns {Promise<number>} the time until the next step */
  async #step() {
    try {
      const lastsMs = this.#held ? await this.#client.renew(this.#held, this.#held === this.#first ? this.cost : undefined) : await this.#replace();
      if (!lastsMs) return this.#everyMs / 3;
      this.#everyMs = Math.min(lastsMs / 3, PACE.renewingMs);
    } catch (error) {
      if (/** @type {{code?: string}} */ (error).code === 'GONE') return this.#lose();
    }
    return this.#everyMs;
  }

  #lose() {
    const {running} = this.#schedule;
    if (!this.#isSlot) running.delete(this);
    if (running.has(this)) console.error(`brigade: limit ${this.#asked.limit}: a call has lost its slot, and takes the next free one`);
    this.#held = undefined;
    return this.#everyMs / 3;
  }

  // It peeks first, because refusals count towards a ban.
  async #replace() {
    const {limit, key, priority} = this.#asked;
    const peeked = await this.#client.peek(limit, {key, priority, cost: 0});
    if (!peeked.decided || !peeked.admitted || !this.#schedule.running.has(this)) return;
    const taken = await this.#client.acquire(limit, {key, priority, cost: 0});
    this.#held = taken.reservation ? taken : undefined;
  }
}

exports.PACE = PACE;
exports.Renewal = Renewal;
