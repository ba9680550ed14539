'use strict';
// Tells the caller's mistake from a node whose users or limits are out of date. Does no I/O.
const {LEFT_ALONE_MS} = require('./connection');
const {Failure, Silence} = require('./resp');

/** @typedef {InstanceType<typeof import('./connection').Node>} Node */

// Those that one request has met.
class Rejections {
  /** @type {Map<Node, InstanceType<typeof Failure>>} */
  #answers = new Map();
  /** @type {Node[]} */
  #dead = [];

  /**
   * Returns whether it is a rejection that another node may overrule.
   * @param {Node} node
   * @param {unknown} answer
   */
  note(node, answer) {
    if (answer instanceof Silence && answer.closed && !answer.sent) this.#dead.push(node);
    if (!(answer instanceof Failure && answer.mayBeOutdated)) return false;
    this.#answers.set(node, answer);
    node.trouble = answer.text;
    return true;
  }

  // A node has answered, so those that rejected the request are asked last for a while. Returns their number.
  overrule() {
    for (const node of this.#answers.keys()) node.failedUntil = performance.now() + LEFT_ALONE_MS;
    return this.#answers.size;
  }

  /**
   * It takes two of the `listed` nodes, or the only one that lives. Sorted by text, a wrong token comes last: any other error shows
   * that the token is right.
   * @param {number} listed
   */
  mistake(listed) {
    const isSure = this.#answers.size > 1 || new Set([...this.#dead, ...this.#answers.keys()]).size >= listed;
    return isSure ? [...this.#answers.values()].sort((a, b) => (a.text < b.text ? -1 : 1))[0] : undefined;
  }
}

module.exports = {Rejections};
