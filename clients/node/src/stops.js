'use strict';
// Lets a signal or close() end a call, whatever it is waiting for.
const {clearTimeout, setTimeout} = require('node:timers');

const TIMER_MAX_MS = 2 ** 31 - 1;

// A signal gets one listener for all of its calls: Node searches its listeners for each new one, and warns of more than ten.
/** @type {WeakMap<AbortSignal, {stops: Set<Stop>, stopAll: () => void}>} */
const listeners = new WeakMap();

class Stop {
  isStopped;
  /** @type {(() => void) | undefined} ends the call's latest request or sleep */
  interrupt;
  /** @type {(() => void) | undefined} ends its latest sleep */
  wake;
  #signal;

  /** @param {AbortSignal | null} [signal] is listened to until release() */
  constructor(signal) {
    if (signal && !signal.addEventListener) throw new TypeError('signal: expected an AbortSignal');
    this.#signal = signal;
    this.isStopped = Boolean(signal?.aborted);
    if (!signal) return;
    listeners.getOrInsertComputed(signal, () => {
      const stops = new Set();
      const stopAll = () => stops.forEach((one) => one.stop());
      signal.addEventListener('abort', stopAll);
      return {stops, stopAll};
    }).stops.add(this);
  }

  release() {
    if (!this.#signal) return;
    const listener = listeners.get(this.#signal);
    if (!listener?.stops.delete(this) || listener.stops.size > 0) return;
    this.#signal.removeEventListener('abort', listener.stopAll);
    listeners.delete(this.#signal);
  }

  stop() {
    this.isStopped = true;
    this.interrupt?.();
  }

  /**
   * @param {number} ms
   * @returns {Promise<void> | undefined}
   */
  sleep(ms) {
    return this.isStopped ? undefined : new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.max(1, Math.min(Math.ceil(ms), TIMER_MAX_MS)));
      this.interrupt = this.wake = () => resolve(clearTimeout(timer));
    });
  }
}

exports.Stop = Stop;
