'use strict';
// rate-limiter-flexible's inMemoryBlockOnConsumed and inMemoryBlockDuration: keys that this process refuses by itself.
// A bucket does not count what it refuses, so the library's own memory limiter counts that here.

/**
 * @typedef {{consumedPoints: number, msBeforeNext: number}} Count
 * @typedef {object} MemoryLimiter
 * @property {(key: string) => Promise<Count | null>} get
 * @property {(key: string, points: number, options: {customDuration: number}) => Promise<Count>} penalty
 * @property {(key: string, seconds: number) => Promise<unknown>} block
 */

class MemoryBlocks {
  #blocked;
  #refused;

  /** @param {new (options: {points: number, duration: number}) => MemoryLimiter} RateLimiterMemory */
  constructor(RateLimiterMemory) {
    this.#blocked = new RateLimiterMemory({points: 0, duration: 1});
    this.#refused = new RateLimiterMemory({points: 0, duration: 1});
  }

  /**
   * For how many milliseconds the key is still blocked; 0 if it is not.
   * @param {string} key
   */
  async msLeft(key) {
    return Math.max(0, (await this.#blocked.get(key))?.msBeforeNext ?? 0);
  }

  /**
   * Adds refused points, and returns how many this process has refused to the key in the present window.
   * @param {string} key
   * @param {number} points
   * @param {number} seconds the window
   */
  async countRefused(key, points, seconds) {
    return (await this.#refused.penalty(key, points, {customDuration: seconds})).consumedPoints;
  }

  /**
   * @param {string} key
   * @param {number} ms
   */
  async block(key, ms) {
    if (ms > 0) await this.#blocked.block(key, ms / 1000);
  }
}

module.exports = {MemoryBlocks};
