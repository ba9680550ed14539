'use strict';
// Tells the gates before pools which request a checkout belongs to.
const {AsyncLocalStorage} = require('node:async_hooks');
const {Visit} = require('./pool_queue');
const {isUpgrade, replaceFailure} = require('./responses');

/** @typedef {import('./responses').Replacement} Replacement */

const gatedRequests = {
  /** Whether the process has a gate. */
  areWanted: false,
  /** @type {WeakMap<import('node:http').ServerResponse, GatedRequest>} */
  byResponse: new WeakMap(),
  /** @type {AsyncLocalStorage<GatedRequest | undefined>} */
  current: new AsyncLocalStorage(),
};

// One request, behind however many middlewares.
class GatedRequest {
  customer = '';
  priority = '';
  hadPlace = false;
  visit = new Visit('', 0, false);
  #response;
  #bytesBefore;
  #answerOf;
  /** @type {Replacement | undefined} */
  #answer;

  /**
   * @param {import('node:http').ServerResponse} response
   * @param {(limit: string, tell: (answer: Replacement) => void) => Promise<void>} answerOf a refusal
   */
  constructor(response, answerOf) {
    this.#response = response;
    this.#bytesBefore = isUpgrade(response.req) ? response.socket?.bytesWritten : undefined;
    this.#answerOf = answerOf;
    gatedRequests.byResponse.set(response, this);
    // The socket's events come from outside the request's context, and a body parser may go on from one of them.
    const {req} = response;
    const emit = /** @type {(...parts: unknown[]) => boolean} */ (req.emit);
    req.emit = (/** @type {unknown[]} */ ...parts) => gatedRequests.current.run(this, () => emit.apply(req, parts));
  }

  // No 503 is possible any more. A visitor's leaving does not count, or abandoned requests would go first.
  get isOver() {
    const {headersSent, writableEnded, req, socket} = this.#response;
    // A handshake is written to the socket. express-ws has done that already, and makes up a response without one.
    return headersSent || writableEnded || (isUpgrade(req) && (!socket || socket.bytesWritten !== this.#bytesBefore));
  }

  get isRefused() {
    return this.#answer !== undefined && !this.hadPlace;
  }

  /**
   * Prepares the answer that replaces a failure of the handler. Only the first call waits for it, since `refusal` may be refused too.
   * @param {string} limit
   */
  async refuse(limit) {
    if (this.#answer) return;
    replaceFailure(this.#response, () => (this.isRefused ? this.#answer : undefined));
    await this.#answerOf(limit, (answer) => {
      this.#answer = answer;
    });
  }
}

/**
 * Runs what follows a middleware as part of its own request, and of no other.
 * @param {import('node:http').ServerResponse} response
 * @param {() => void} next
 */
function proceed(response, next) {
  return gatedRequests.areWanted ? gatedRequests.current.run(gatedRequests.byResponse.get(response), next) : next();
}

module.exports = {GatedRequest, gatedRequests, proceed};
