'use strict';
// What a client has learned about its limits from their decisions. Does no I/O.

const LIMITS_MAX = 4096; // CL.THROTTLE makes a limit of every set of numbers; beyond this many, all are forgotten

class Limits {
  /** @type {Map<string, boolean>} whether a limit has `window`, which only the answer to a report tells */
  quotas = new Map();
  /** @type {Map<string, {source?: string, withoutSlots?: boolean}>} */
  #known = new Map();

  /**
   * @param {string} name
   * @param {{source: string, admitted: boolean, reservation: string | null}} decision
   * @param {boolean | undefined} showsSlot whether an admission of this request has a reservation only if it took a slot
   */
  note(name, {source, admitted, reservation}, showsSlot) {
    let limit = this.#known.get(name);
    if (!limit) {
      if (this.#known.size >= LIMITS_MAX) this.#known.clear();
      this.#known.set(name, limit = {});
    }
    if (source !== 'borrowed' && source !== 'shadow') limit.source = source; // those do not tell the limit's kind
    if (showsSlot && admitted) limit.withoutSlots = !reservation;
  }

  /** @param {string} name */
  isSpread(name) {
    return this.#known.get(name)?.source === 'local';
  }

  /** @param {string} name */
  isStrict(name) {
    return this.#known.get(name)?.source === 'strict';
  }

  /** @param {string} name */
  isStrictQuota(name) {
    return this.isStrict(name) && this.quotas.get(name) === true;
  }

  /** @param {string} name */
  mayHaveSlots(name) {
    return !this.#known.get(name)?.withoutSlots && !this.isSpread(name);
  }
}

exports.Limits = Limits;
