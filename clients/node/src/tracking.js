'use strict';
// Follows a request that a middleware has admitted to its end, and tells each limit its outcome and its real cost.
const {BUSY} = require('./calls');
const {checkedCost, isCost} = require('./costs');
const {freeing} = require('./freeing');
const {gatedRequests} = require('./gated_requests');
const {TRAITS} = require('./limits');
const {SETTLE_LOCALLY} = require('./local_rates');
const {FIX, REFUNDABLE, routeLimits} = require('./refunds');
const {Renewal} = require('./renewals');
const {sentStatus, watchHead, watchResponse} = require('./responses');
const {RareWarning} = require('./warnings');

/**
 * @typedef {import('./calls').Outcome} Outcome
 * @typedef {import('./middleware').Limit} Limit
 * @typedef {import('./client').Asked & {limit: string, key?: string | Buffer, reserve?: boolean, [REFUNDABLE]?: boolean}} Wanted
 * @typedef {{request: any, response: any, raw: import('node:http').ServerResponse}} Exchange the first two are the framework's
 * @typedef {{limit: Limit, wanted: Wanted, decision: import('./limits').Tracked, renewal?: Renewal,
 *   end: NonNullable<ReturnType<import('./client').Client['begin']>> & {[FIX]?: () => void}}} Admission by one limit
 */

/** @type {WeakMap<object, Admission[]>} for each request, those that take a handler's reports */
const reporting = new WeakMap();
/** @type {Set<string>} the limits that some middleware takes reports for */
const reservedNames = new Set();
const warning = new RareWarning();

/**
 * Reports a request's total cost so far.
 * @param {any} request
 * @param {string} limit
 * @param {number} cost
 */
function setUsed(request, limit, cost) {
  if (!reservedNames.has(limit)) return warning.say(`limit ${limit}: setUsed() has no effect: give a middleware this limit with reserve: true`);
  if (!isCost(cost)) return warning.say(`limit ${limit}: setUsed() has no effect: expected a cost from 0 to 1e12`);
  for (const one of reporting.get(request) ?? reporting.get(request.raw) ?? []) if (one.limit.name === limit) one.renewal?.report(cost);
}

/** @param {Limit} limit */
function takesReports({reserve, used}) {
  return Boolean(reserve) || used !== undefined;
}

class Tracker {
  #client;
  #settings;
  #complain;
  #flush = async () => this.#client.flush?.();

  /**
   * @param {import('./client').Client<any>} client
   * @param {Limit[]} limits
   * @param {{graceMs: number, serverless: boolean}} settings
   * @param {(what: string) => void} complain
   */
  constructor(client, limits, settings, complain) {
    this.#client = client;
    this.#settings = settings;
    this.#complain = complain;
    for (const {name} of limits.filter(takesReports)) reservedNames.add(name);
  }

  /**
   * @param {Exchange} exchange
   * @param {Admission[]} admissions
   * @param {boolean} isLetIn no node has decided, so the nodes are told in the background
   */
  follow(exchange, admissions, isLetIn) {
    const {response, raw} = exchange;
    const overloaded = this.#client.overloadStatuses;
    // The refusal of a later limiter is no outcome.
    const outcomeOf = (/** @type {Outcome} */ seen) => (isRefusedLater(raw) || response.getHeader?.('Brigade-Reason') === BUSY ? 'ignore' : seen);
    if (admissions.some(({end}) => end.firstByte || end[FIX])) {
      watchHead(raw, overloaded, (seen) => {
        for (const {end} of admissions) end.firstByte?.(outcomeOf(seen));
        if (raw.headersSent && !mayBeFree(raw)) for (const {limit, end} of admissions) if (!takesReports(limit)) end[FIX]?.();
      });
    }
    const watchers = admissions.map((one) => {
      const {limit, wanted, decision, end} = one;
      if (decision.reservation || decision.call) one.renewal = new Renewal(this.#client, wanted, decision);
      if (takesReports(limit)) reporting.getOrInsert(raw.req, []).push(one);
      const onlyRefunds = wanted[REFUNDABLE] && !one.renewal && !decision.wantsReport; // as for a strict quota
      return {
        needsCost: takesReports(limit),
        end: async (/** @type {Outcome} */ seen) => {
          if (onlyRefunds && !mayBeFree(raw)) return;
          const outcome = outcomeOf(seen);
          one.renewal?.end();
          const settlement = this.#costOf(one, exchange).then((cost) => end(outcome, cost));
          if (wanted.key && decision.reservation) freeing.note(wanted, settlement);
          await settlement;
          if (wanted.key && onlyRefunds) freeing.noteQueued(wanted, this.#flush);
        },
      };
    });
    const flush = () => (isLetIn || mayBeFree(raw)) && this.#client.flush?.();
    const {graceMs, serverless} = this.#settings;
    watchResponse(raw, {graceMs, overloaded, serverless, flush}, watchers);
  }

  /**
   * Undefined: the estimate. Throws nothing: the slot must be freed, also if a handler that failed has left no cost.
   * @param {Admission} admission
   * @param {Exchange} exchange
   */
  async #costOf({limit, wanted, decision, renewal}, {request, response, raw}) {
    if (isRefusedLater(raw)) return wanted.reserve || wanted[REFUNDABLE] || decision.reservation ? 0 : undefined;
    const [status, kind] = [sentStatus(raw), decision[TRAITS]?.kind];
    // An undecided call's report reaches only a quota. After a 3xx or 4xx, the framework may have answered without a handler.
    const isFree = status >= 500 ? kind === 'quota' || (!kind && !decision.decided) : status >= 300 && takesReports(limit);
    try {
      const used = limit.used && await limit.used(request, response);
      if (used !== undefined && used !== null) return checkedCost(used);
    } catch (error) {
      if (!isFree && renewal?.cost === undefined) this.#complain(`\`used\` failed, so the reserved cost counts: ${error}`);
    }
    if (renewal?.cost !== undefined || !isFree) return renewal?.cost;
    if (status >= 500 && !kind) decision[SETTLE_LOCALLY]?.(); // it may be a rate, which counts a failure
    return 0;
  }
}

/**
 * Whether a route's limit has refused the request, or a pool's gate has and the handler could not do without.
 * @param {import('node:http').ServerResponse} raw
 */
function isRefusedLater(raw) {
  return routeLimits.refused.has(raw) || (gatedRequests.byResponse.get(raw)?.isRefused && sentStatus(raw) >= 400);
}

/**
 * Whether fixed costs are taken back.
 * @param {import('node:http').ServerResponse} raw
 */
function mayBeFree(raw) {
  return sentStatus(raw) >= 500 || isRefusedLater(raw);
}

module.exports = {Tracker, setUsed, takesReports};
