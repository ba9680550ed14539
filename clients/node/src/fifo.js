'use strict';
// A queue that any item can leave. A Set keeps the order too, but searches past all deleted items for its first.

/**
 * @template T
 * @typedef {{item?: T, before: Link<T>, after: Link<T>}} Link
 */

/** @template T */
class Fifo {
  /** @type {Map<T, Link<T>>} */
  #links = new Map();
  #ends = /** @type {Link<T>} */ ({}); // closes the ring

  constructor() {
    this.#ends.before = this.#ends.after = this.#ends;
  }

  get first() {
    return this.#ends.after.item;
  }

  get last() {
    return this.#ends.before.item;
  }

  get size() {
    return this.#links.size;
  }

  get items() {
    return this.#links.keys();
  }

  /** @param {T} item */
  has(item) {
    return this.#links.has(item);
  }

  /** @param {T} item */
  add(item) {
    const link = {item, before: this.#ends.before, after: this.#ends};
    link.before.after = link.after.before = link;
    this.#links.set(item, link);
  }

  /** @param {T} item */
  delete(item) {
    const link = this.#links.get(item);
    if (!link) return;
    [link.before.after, link.after.before] = [link.after, link.before];
    this.#links.delete(item);
  }
}

exports.Fifo = Fifo;
