'use strict';
// Measures how late the event loop runs its timers, which is about how long a request waits to be read.
const {performance} = require('node:perf_hooks');
const {setTimeout} = require('node:timers');
const {setImmediate: nextTurn} = require('node:timers/promises');

const TICK_MS = 20;
const TICKS_MAX = 500; // after the latest request, so that an idle loop can sleep
const IDLE_MS = 1; // less is the time of polls that did not wait
const BEHIND_MS = 100; // a loop that has been busy for so long may have left connections in the kernel
const ACCEPTING_MS = 250; // for which requests wait for those
const TURN_MS = 25; // the most that one turn counts of that: the rest is the work of earlier requests

class EventLoop {
  #ticksLeft = 0;
  #due = 0;
  #delay = 0; // of the latest tick
  #sampledAt = 0;
  #idled = 0; // in total, until then
  #busySince = 0;
  #servers = new WeakSet();
  #hasAccepted = false; // in this turn
  /** @type {Promise<number> | undefined} */
  #accepting;

  /**
   * Milliseconds: the loop's lag, and for how long it has not been idle.
   * @param {import('node:net').Server | undefined} server of the request
   */
  async measure(server) {
    if (this.#ticksLeft === 0) {
      this.#busy();
      this.#busySince = this.#due = performance.now();
      this.#tick();
    }
    this.#ticksLeft = TICKS_MAX;
    if (server && !this.#servers.has(server)) this.#servers.add(server.on('connection', () => this.#noteConnection()));
    const lag = await (this.#accepting ?? this.#lag());
    const busy = this.#busy();
    return {queued: Math.min(lag, busy), busy};
  }

  #tick() {
    const now = performance.now();
    [this.#delay, this.#due] = [now - this.#due, now + TICK_MS];
    this.#busy();
    setTimeout(() => --this.#ticksLeft > 0 && this.#tick(), TICK_MS).unref();
  }

  #lag() {
    return Math.max(0, this.#delay, performance.now() - this.#due);
  }

  // An upper bound: as if the loop had been idle right after the previous sample.
  #busy() {
    const [now, idled] = [performance.now(), performance.nodeTiming?.idleTime ?? 0];
    if (idled - this.#idled > IDLE_MS) this.#busySince = Math.min(now, this.#sampledAt + idled - this.#idled);
    if (idled - this.#idled > IDLE_MS || now - this.#sampledAt > TICK_MS / 2) [this.#sampledAt, this.#idled] = [now, idled];
    return now - this.#busySince;
  }

  #noteConnection() {
    this.#hasAccepted = true;
    if (this.#ticksLeft > 0 && this.#busy() > BEHIND_MS) this.#accepting ??= this.#acceptAll();
  }

  // Node accepts one connection in each turn. With one handler in each turn, a queue of any length would stand in
  // the kernel, and show no lag. So new requests wait for a turn without a connection. Returns the longest lag until then.
  async #acceptAll() {
    let longest = this.#lag();
    for (let left = ACCEPTING_MS; left > 0;) {
      const begun = performance.now();
      await nextTurn();
      longest = Math.max(longest, this.#lag());
      if (!this.#hasAccepted) break;
      this.#hasAccepted = false;
      left -= Math.min(performance.now() - begun, TURN_MS);
    }
    this.#accepting = undefined;
    return longest;
  }
}

module.exports = {eventLoop: new EventLoop()};
