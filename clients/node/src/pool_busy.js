'use strict';
// The error of a gate's refusal. It turns the failure of any request that it reaches into 503, and never ends the process.
const {gatedRequests} = require('./gated_requests');
const {RareWarning} = require('./warnings');

const CAUSES_MAX = 8; // of an error, which may form a ring
const warning = new RareWarning();
let isShielded = false;

class PoolBusy extends Error {
  #limit;

  /** @param {string} limit */
  constructor(limit) {
    super();
    this.#limit = limit;
    this.#announce('name', 'PoolBusy');
    this.#announce('message', `limit ${limit}: the pool is busy`);
    this.#announce('status', 503);
    this.dropTraceback();
  }

  get limit() {
    return this.#limit;
  }

  // Frameworks log it, and there may be hundreds a second.
  dropTraceback() {
    this.#announce('stack', `PoolBusy: limit ${this.limit}: the pool is busy`);
  }

  /**
   * Requests that share a query all get its error, and no hook sees every error that a request fails with. But whatever handles
   * one reads it, in that request's context.
   * @param {string} name of a property
   * @param {unknown} value
   */
  #announce(name, value) {
    Object.defineProperty(this, name, {
      configurable: true,
      get: () => {
        refuseCurrent(this.limit);
        return value;
      },
      set(other) {
        value = other;
      },
    });
  }
}

/** @param {string} limit */
function refuseCurrent(limit) {
  const gated = gatedRequests.current.getStore();
  if (!gated || gated.isOver) return;
  gated.reception ??= gatedRequests.receptions.get(limit);
  gated.refuse(limit);
}

/**
 * Returns whether the error is a refusal, or wraps one as Drizzle's do. The current request then counts as refused.
 * @param {any} error
 */
function noteRefusal(error) {
  let cause = error;
  for (let i = 0; i < CAUSES_MAX && !(cause instanceof PoolBusy); i++) cause = cause?.cause;
  if (cause instanceof PoolBusy) refuseCurrent(cause.limit);
  return cause instanceof PoolBusy;
}

// node-pg does not fail for being full, so a program may have no handler for that. A listener would not do: it could not keep a
// refusal from the program's own listeners, which often exit, and it would change what Node does with other errors.
function shieldProcess() {
  if (isShielded) return;
  isShielded = true;
  const emit = /** @type {(...parts: unknown[]) => boolean} */ (process.emit);
  process.emit = /** @type {any} */ ((/** @type {unknown[]} */ ...parts) =>
    ((parts[0] === 'unhandledRejection' || parts[0] === 'uncaughtException') && absorbs(parts[1])) || emit.apply(process, parts));
}

/**
 * Answers the request if the error is a refusal, or follows from one, as in a callback that expects a result.
 * @param {any} error
 */
function absorbs(error) {
  const isRefusal = noteRefusal(error);
  const gated = gatedRequests.current.getStore();
  const awaitsAnswer = gated?.isRefused && !gated.isOver;
  if (!awaitsAnswer && !isRefusal) return false;
  warning.say(`nothing has handled a gate's refusal: ${error?.stack}`);
  if (awaitsAnswer) gated.answer();
  return true;
}

module.exports = {PoolBusy, noteRefusal, shieldProcess};
