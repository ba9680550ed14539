'use strict';
// One key's tokens at a local rate: a token bucket, or a sliding window. Either may be in debt by its size. Does no I/O.

const ROUNDING = 1e-9; // of a token, which sums of fractions may lack
const STEPS = 512; // of a window, to which times are rounded up so that its list stays short

class Bucket {
  tokens = Infinity;
  size = 0;
  tokenMs = 0;
  #at = 0;

  /**
   * Comes before the other methods.
   * @param {number} size
   * @param {number} tokenMs
   * @param {number} now
   */
  refill(size, tokenMs, now) {
    this.tokens = Math.min(size, this.tokens + (now - this.#at) / tokenMs);
    [this.size, this.tokenMs, this.#at] = [size, tokenMs, now];
  }

  /** @param {number} cost at most the size */
  waitMs(cost) {
    return (cost - this.tokens - ROUNDING) * this.tokenMs;
  }

  /**
   * Returns what giveBack() needs.
   * @param {number} cost
   * @returns {Entry | undefined}
   */
  take(cost) {
    this.tokens = Math.max(-this.size, this.tokens - cost);
    return undefined;
  }

  /** @param {number} tokens */
  giveBack(tokens) {
    this.tokens = Math.min(this.size, this.tokens + tokens);
  }
}

/** @typedef {{ends: number, tokens: number}} Entry what counts in a window until a time */

class Window {
  tokens = 0;
  size = 0;
  #lengthMs = 0;
  #now = 0;
  /** @type {Entry[]} the oldest first */
  #entries = [];

  /** @type {Bucket['refill']} */
  refill(size, tokenMs, now) {
    this.tokens += size - this.size;
    [this.size, this.#lengthMs, this.#now] = [size, size * tokenMs, now];
    while (this.#entries[0]?.ends <= now) this.tokens += this.#entries.shift()?.tokens ?? 0;
    if (this.#entries.length === 0) this.tokens = size;
  }

  /** @type {Bucket['waitMs']} */
  waitMs(cost) {
    let [lacking, ends] = [cost - this.tokens - ROUNDING, this.#now];
    for (const entry of this.#entries) {
      if (lacking <= 0) break;
      [lacking, ends] = [lacking - entry.tokens, entry.ends];
    }
    return ends - this.#now;
  }

  /** @type {Bucket['take']} */
  take(cost) {
    const [step, taken] = [this.#lengthMs / STEPS, Math.max(0, Math.min(cost, this.tokens + this.size))];
    const ends = Math.ceil((this.#now + this.#lengthMs) / step) * step;
    let entry = this.#entries.at(-1);
    if (!entry || entry.ends < ends) this.#entries.push(entry = {ends, tokens: 0});
    entry.tokens += taken;
    this.tokens -= taken;
    return entry;
  }

  /**
   * @param {number} tokens
   * @param {Entry} [entry] that has counted them. It may have left the window.
   */
  giveBack(tokens, entry) {
    if (!entry || !this.#entries.includes(entry)) return;
    entry.tokens -= tokens;
    this.tokens += tokens;
  }
}

exports.Bucket = Bucket;
exports.ROUNDING = ROUNDING;
exports.Window = Window;
