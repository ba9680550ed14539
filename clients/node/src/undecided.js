'use strict';
// What a client answers when no node has decided, and what it then owes the nodes.
const {Attempt} = require('./backlog');
const {RareWarning} = require('./warnings');

/**
 * @typedef {import('./backlog').Part} Part
 * @typedef {import('./client').Decision} Decision
 * @typedef {'admit' | 'refuse' | undefined} Choice
 * @typedef {{parts?: Part[], undecided?: Choice, signal?: AbortSignal, stop?: import('./stops').Stop, isOverRate?: boolean,
 *   isRejected?: boolean, local?: any}} Request `isRejected`: a middleware has logged its error
 */

const RETRY_MAX_MS = 5000; // of a local refusal, since the nodes may be back by then
// An option of a request: an adapter sends it, as the store of a limiter library.
const AS_STORE = Symbol('brigade.asStore');

// A store's error, which the library treats as it does one of Redis.
class NoDecision extends Error {
  constructor() {
    super('brigade: no node decided');
  }
}

class Undecided {
  #client;
  #courier;
  #choice;
  #warning = new RareWarning();

  /**
   * @param {{nodes: InstanceType<typeof import('./connection').Node>[], admitUndecided: boolean, undecided: () => Decision}} client
   * @param {import('./courier').Courier} courier
   * @param {import('./local_rates').LocalRates} rates
   * @param {Choice} choice the client's option
   */
  constructor(client, courier, rates, choice) {
    checkChoice(choice);
    this.#client = client;
    this.#courier = courier;
    this.rates = rates;
    this.#choice = choice;
  }

  /**
   * Only a call that is served has `results`. Its last attempt is taken out of `attempts`.
   * @param {Request} request
   * @param {Attempt[]} attempts
   * @param {number} begun
   */
  decide(request, attempts, begun) {
    const {parts, signal, stop} = request;
    const {marks, refusal} = request.local ?? this.rates.take(parts && this.hasRate(request) ? parts : [], performance.now());
    request.isOverRate = refusal !== undefined;
    if (parts && isCharge(request)) this.rates.charge(parts[0], performance.now());
    const calls = parts && this.serves(request) ? this.#serve(parts, begun, attempts.pop()) : [];
    if (signal?.aborted) throw signal.reason;
    const usual = this.#client.undecided();
    const isLocal = marks.some(Boolean);
    const decision = isLocal || request.undecided || stop?.isStopped ? {...usual, admitted: this.#admits(request)} : usual;
    if (!stop?.isStopped && !request.isRejected) this.#warn(isLocal ? 'held to their local rates' : decision.admitted ? 'admitted' : 'refused');
    if (!refusal) return {decision, results: calls.map((call, i) => ({...decision, ...marks[i], call}))};
    const {refusedBy, reason, retryAfterMs} = refusal;
    return {decision: {...decision, ...marks[0], reason, retryAfterMs: Math.min(retryAfterMs, RETRY_MAX_MS)}, results: [], refusedBy};
  }

  /** @param {Request} request */
  hasRate(request) {
    return Boolean(request.parts?.some((part) => this.rates.covers(part))) && !isCharge(request) && this.#admits(request);
  }

  /**
   * Whether the program has said what to answer. Otherwise an adapter reports a store error.
   * @param {Request} request
   */
  isChosen(request) {
    return this.#choice !== undefined || this.hasRate(request);
  }

  /**
   * Whether the program goes on with the call if no answer comes.
   * @param {Request} request
   */
  serves(request) {
    return isCharge(request) || this.#admits(request);
  }

  /**
   * Returns a name for each part, by which it can be settled.
   * @param {Part[]} parts
   * @param {number} begun
   */
  #serve(parts, begun, attempt = Attempt.unsent(parts, begun)) {
    return this.#courier.change((backlog, now) => backlog.giveUp(attempt, now, true));
  }

  /** @param {Request} request */
  #admits({parts, undecided, stop, isOverRate}) {
    if (stop?.isStopped || isOverRate) return false;
    if (undecided) return undecided === 'admit';
    return this.#client.admitUndecided || (parts !== undefined && parts.every((part) => this.rates.covers(part)));
  }

  /** @param {string} fate */
  #warn(fate) {
    const causes = this.#client.nodes.filter(({trouble}) => trouble).map(({address, trouble}) => `${address}: ${trouble}`);
    this.#warning.say(`no node decided, so calls are ${fate}: ${causes.join('; ') || 'no answer in time'}`);
  }
}

/** @param {Request} request */
function isCharge({parts}) {
  return Boolean(parts?.[0]?.charge);
}

/** @param {Choice} choice */
function checkChoice(choice) {
  if (choice !== undefined && choice !== 'admit' && choice !== 'refuse') throw new TypeError(`undecided: expected 'admit' or 'refuse': ${choice}`);
}

exports.AS_STORE = AS_STORE;
exports.NoDecision = NoDecision;
exports.Undecided = Undecided;
exports.checkChoice = checkChoice;
