'use strict';
// An outgoing call, and how requests end, in the words of BRIGADE.SETTLE and BRIGADE.REPORT. Does no I/O.

/**
 * @typedef {'ok' | 'overload' | 'ignore' | 'left'} Outcome
 * @typedef {(outcome: Outcome, cost?: number) => Promise<void>} End tells the limit how a request ended
 */

const OUTCOMES = ['ok', 'overload', 'ignore', 'left'];
const OVERLOADED = [502, 503, 504, 529];
const BUSY = 'server_busy'; // the reason of a refusal by the node's ceiling
const TIMEOUT = /timeout|ETIMEDOUT|ECONNABORTED/i; // in the name, code or classes of an error; the last one is axios's

class RefusedError extends Error {
  /**
   * @param {string} limit
   * @param {{decided: boolean, reason?: string}} decision
   */
  constructor(limit, decision) {
    super(`limit ${limit}: ${decision.decided || decision.reason ? 'refused' : 'no node decided'}`);
    this.name = 'RefusedError';
    this.decision = decision;
  }
}

/**
 * A service's own 429 is about one of its visitors. An upstream's 429 is about all of our calls.
 * @param {number} status
 * @param {boolean} outgoing
 * @param {number[]} overloaded
 * @returns {Outcome}
 */
function outcomeOfStatus(status, outgoing, overloaded = OVERLOADED) {
  if (overloaded.includes(status) || (outgoing && status === 429)) return 'overload';
  return status >= 200 && status < 400 ? 'ok' : 'ignore';
}

/**
 * The HTTP status in a response or error of fetch, node:http, axios, got, or an SDK that is built on them.
 * @param {any} holder
 * @returns {number | undefined}
 */
function statusIn(holder) {
  return [holder?.status, holder?.statusCode, holder?.response?.status, holder?.response?.statusCode]
    .find((status) => Number.isInteger(status) && status >= 100 && status < 600);
}

/**
 * @param {any} error
 * @returns {string[]}
 */
function classesOf(error) {
  return error ? [error.constructor?.name, ...classesOf(Object.getPrototypeOf(error))] : [];
}

/**
 * @param {any} error
 * @param {number[]} overloaded
 * @returns {Outcome}
 */
function outcomeOfError(error, overloaded) {
  if ([error, error?.cause].some((one) => TIMEOUT.test(`${one?.name} ${one?.code} ${classesOf(one)}`))) return 'overload';
  if (error?.name === 'AbortError') return 'left';
  return outcomeOfStatus(statusIn(error) ?? 500, true, overloaded) === 'overload' ? 'overload' : 'ignore';
}

// What the function of Client.call() is given. It may set `status` or `outcome` where its result does not tell them, and
// `cost` to the real cost so far, if the call holds a slot or a reservation.
class Call {
  /** @type {number | undefined} */
  status;
  /** @type {Outcome | undefined} */
  outcome;
  /** @type {number | undefined} */
  #cost;
  #renewal;

  /**
   * @param {object} decision
   * @param {{report: (cost: unknown) => void}} [renewal]
   */
  constructor(decision, renewal) {
    this.decision = decision;
    this.#renewal = renewal;
  }

  get cost() {
    return this.#cost;
  }

  set cost(cost) {
    this.#cost = cost;
    this.#renewal?.report(cost);
  }

  /**
   * @template T
   * @param {(call: Call) => T | Promise<T>} work
   * @param {End | undefined} end
   * @param {number[]} overloaded
   * @returns {Promise<T>}
   */
  async run(work, end, overloaded) {
    /** @type {Outcome} */
    let seen = 'ignore';
    try {
      const result = await work(this);
      if (this.outcome !== undefined && !OUTCOMES.includes(this.outcome)) {
        throw new TypeError(`outcome: expected 'ok', 'overload' or 'ignore': ${this.outcome}`);
      }
      seen = outcomeOfStatus(this.status ?? statusIn(result) ?? 200, true, overloaded);
      return result;
    } catch (error) {
      seen = outcomeOfStatus(this.status ?? 200, true, overloaded) === 'overload' ? 'overload' : outcomeOfError(error, overloaded);
      throw error;
    } finally {
      await end?.(this.outcome !== undefined && OUTCOMES.includes(this.outcome) ? this.outcome : seen, this.cost);
    }
  }
}

module.exports = {BUSY, Call, OVERLOADED, RefusedError, outcomeOfStatus};
