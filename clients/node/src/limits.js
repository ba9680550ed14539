'use strict';
// What a client has learned about its limits from their decisions. Does no I/O.

const LIMITS_MAX = 4096; // CL.THROTTLE makes a limit of every set of numbers; beyond this many, all are forgotten
const TRUSTED_MS = 10_000; // after which a limit's traits are asked for again
const LONG_MS = 3_590_000; // an hour, less what a rate's rounding may take
const POLICY = /"([^"]+)";q=\d+;w=(\d{4,})/g; // an item of RateLimit-Policy whose window may be long

// As an option of an acquire, it asks for the limit's traits. The admissions of that limit then have them under this name.
const TRAITS = Symbol('brigade.traits');

/**
 * @typedef {object} Traits
 * @property {'rate' | 'sliding' | 'quota' | 'none'} kind
 * @property {'strict' | 'regional' | 'shared'} mode
 * @property {number} windowMs in which its burst refills
 * @property {number} holdMs 0 without slots
 * @property {boolean} charges a cost above the estimate
 * @property {boolean} isBlocked only keys with terms of their own pass
 * @property {boolean} [hasSlowKeys] some reply has shown a long window, which may be that of a key's plan
 */
/** @typedef {import('./client').Decision<any> & {[TRAITS]?: Traits} & import('./local_rates').Settling} Tracked */

/**
 * @param {any[]} answer of one limit
 * @returns {Traits | undefined}
 */
function traitsIn(answer) {
  const [kind, mode, windowMs, holdMs, charges, isBlocked] = answer[10] ?? [];
  return kind && {kind, mode, windowMs, holdMs, charges: charges === 1, isBlocked: isBlocked === 1};
}

class Limits {
  /** @type {Map<string, {source?: string, withoutSlots?: boolean, traits?: Traits, traitsDue?: number}>} */
  #known = new Map();

  /** @param {string} name */
  #of(name) {
    let limit = this.#known.get(name);
    if (!limit) {
      if (this.#known.size >= LIMITS_MAX) this.#known.clear();
      this.#known.set(name, limit = {});
    }
    return limit;
  }

  /**
   * From now on, its traits are kept up to date.
   * @param {string} name
   */
  track(name) {
    this.#of(name).traitsDue ??= 0;
  }

  /**
   * @param {{limit: string}[]} parts
   * @param {number} now
   */
  needsTraits(parts, now) {
    return parts.some(({limit}) => now >= (this.#known.get(limit)?.traitsDue ?? Infinity));
  }

  /**
   * @param {string} name
   * @param {Traits} traits
   * @param {number} now
   */
  learn(name, traits, now) {
    const limit = this.#known.get(name);
    if (limit?.traitsDue === undefined) return;
    traits.hasSlowKeys = limit.traits?.hasSlowKeys;
    Object.assign(limit, {traits, traitsDue: now + TRUSTED_MS});
  }

  /** @param {string} policy */
  notePolicy(policy) {
    for (const [, name, seconds] of policy.matchAll(POLICY)) {
      const traits = this.traitsOf(name);
      if (traits && 1000 * Number(seconds) >= LONG_MS) traits.hasSlowKeys = true;
    }
  }

  /** @param {string} name */
  traitsOf(name) {
    return this.#known.get(name)?.traits;
  }

  /**
   * @param {string} name
   * @param {{source: string, admitted: boolean, reservation: string | null}} decision
   * @param {boolean | undefined} showsSlot whether an admission of this request has a reservation only if it took a slot
   */
  note(name, {source, admitted, reservation}, showsSlot) {
    const limit = this.#of(name);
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
  mayHaveSlots(name) {
    return !this.#known.get(name)?.withoutSlots && !this.isSpread(name);
  }
}

exports.LONG_MS = LONG_MS;
exports.Limits = Limits;
exports.TRAITS = TRAITS;
exports.traitsIn = traitsIn;
