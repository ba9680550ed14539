'use strict';
// Takes a call with `waitMs` through its line, and then through its rounds at the nodes.
const {costWord} = require('./costs');
const {LATE_MS} = require('./line');
const {Lines} = require('./lines');
const {Screening} = require('./screening');
const {Stop} = require('./stops');
const {NO_ROOM, backOff} = require('./waiting');

const ORDER_STEPS = 10; // in which an admitted call awaits earlier ones; a step counts as one however busy the program is
const ORDER_STEP_MS = 5;
const PEEKING_MS = 1000;
const POLLED_WAIT_MS = 100; // for which a call without a seat waits at a node
const VISIT_MS = 1000; // after which the node ends a visit, without counting a refusal
const FAILING_MS = 5000; // for which a round without a decision stands for the calls that were never sent
const WORKING_MS = 1000; // for which a decision does

/**
 * @typedef {import('./backlog').Attempt} Attempt
 * @typedef {import('./line').Part} Part
 * @typedef {{parts: Part[], waitMs: number, timeoutMs: number, stop: Stop, obstacle?: object, queuedAt?: number, heldAt?: number}} Request
 * @typedef {{answer?: any[]} | undefined} Found a node's answer, NO_ROOM, or nothing
 * @typedef {{request: Request, attempts: Attempt[], place: import('./line').Place, ends: number, expires: number, wasHeld: boolean}} Wait
 */

class Waits {
  #lines = new Lines();
  /** @type {Set<Stop>} */
  #stops = new Set();
  #askNodes;
  #screening;
  #screeningStop = new Stop();
  #decidedAt = -Infinity;
  #failedAt = -Infinity;

  /**
   * @param {{timeoutMs: number}} client
   * @param {(request: object, attempts?: Attempt[]) => Promise<Found>} askNodes asks each node once at most
   */
  constructor(client, askNodes) {
    this.#askNodes = askNodes;
    this.#screening = new Screening(async (part) =>
      this.#round({...peekOf(part, 'QUEUE'), timeoutMs: client.timeoutMs, stop: this.#screeningStop}));
  }

  /**
   * @param {Request} request
   * @param {Attempt[]} attempts
   */
  async decide(request, attempts) {
    const {parts, stop} = request;
    const place = this.#lines.join(request, performance.now(), () => stop.wake?.());
    if (!place.isSeated) this.#screening.add(place.line);
    if (!place.isSeated && parts.length > 1) request.heldAt = place.begun;
    this.#stops.add(stop);
    let found;
    try {
      found = await this.#wait({request, attempts, place, ends: place.cutoff, expires: Infinity, wasHeld: !place.isSeated});
      const answer = found?.answer ?? [];
      const at = Array.isArray(answer[4]) ? 1 : 2;
      if (answer[at] >= 0) answer[at] = Math.max(answer[at], Math.ceil(place.due - performance.now())); // the node has not counted the held calls
      for (let steps = 0; answer[0] === 1 && !stop.isStopped && !place.line.mayReturn(place, steps >= ORDER_STEPS); steps++) {
        await stop.sleep(ORDER_STEP_MS);
      }
      return found;
    } finally {
      this.#stops.delete(stop);
      this.#lines.leave(place, found?.answer && spareOf(found.answer, parts), performance.now());
    }
  }

  close() {
    for (const stop of [...this.#stops, this.#screeningStop]) stop.stop();
    this.#screeningStop = new Stop();
  }

  /**
   * @param {Wait} wait
   * @returns {Promise<Found>}
   */
  async #wait(wait) {
    const {request, place, ends} = wait;
    const {lanes, visits} = this.#lines;
    let pollsSince;
    let promised = Infinity;
    while (await this.#mayAsk(wait)) {
      if (place.isSeated) {
        this.#lines.leavePools(place);
        return this.#askInRounds(wait, Infinity);
      }
      if (visits.users.has(place)) {
        lanes.leave(place);
        const found = await this.#askInRounds(wait, Infinity, VISIT_MS);
        if (found?.answer?.[0] !== 0 || found.answer[2] !== -1) return found;
        visits.leave(place);
        lanes.want(place);
        continue;
      }
      pollsSince ??= performance.now();
      let answer = performance.now() < place.cutoff ? await this.#peek(wait) : [1];
      if (answer && isFinal(answer, place.cutoff)) {
        const found = await this.#askInRounds(wait, POLLED_WAIT_MS);
        answer = found?.answer;
        if (!answer || isFinal(answer, place.cutoff)) return found;
      }
      const now = performance.now();
      if (!answer && now >= ends) break;
      lanes.leave(place);
      // Only a node knows each limit's max_wait.
      if (answer && (retryOf(answer) < 0 || (promised === Infinity && place.parts.length > 1))) visits.want(place);
      if (answer && retryOf(answer) >= 0) {
        if (now >= promised) this.#lines.wantSpareSeat(place);
        promised = Math.min(promised, now + retryOf(answer));
      }
      if (!this.#hasConnection(place)) await request.stop.sleep(Math.min(pauseOf(answer, now - pollsSince), place.cutoff - now));
      lanes.want(place);
    }
    const now = performance.now();
    const nodesFail = this.#failedAt > Math.max(this.#decidedAt, now - FAILING_MS) && this.#decidedAt < Math.max(place.begun, now - WORKING_MS);
    request.obstacle = place.surplusAt ? {limit: place.surplusAt.limit} : place.line.obstacle;
    return nodesFail && !place.surplusAt ? undefined : NO_ROOM;
  }

  /** @param {import('./line').Place} place */
  #hasConnection(place) {
    return place.isSeated || this.#lines.lanes.users.has(place) || this.#lines.visits.users.has(place);
  }

  /**
   * Waits for a connection. The timeout begins when the call sees that its wait is over, since the program may have been blocked.
   * @param {Wait} wait
   */
  async #mayAsk(wait) {
    const {request: {stop, timeoutMs}, place, ends} = wait;
    while (!stop.isStopped && !this.#hasConnection(place)) {
      const now = performance.now();
      if (now >= wait.expires || place.surplusAt) return false;
      if (now >= ends) wait.expires = Math.min(wait.expires, now + timeoutMs);
      if (now >= place.cutoff) this.#lines.lanes.want(place); // for its last try
      if (!this.#hasConnection(place)) await stop.sleep(([place.cutoff, ends].find((time) => now < time) ?? wait.expires) - now);
    }
    return !stop.isStopped;
  }

  /**
   * The first refusal, or else an admission. Unlike a refused acquire, a peek does not count towards a ban.
   * @param {Wait} wait
   */
  async #peek({request: {parts, timeoutMs, stop}, place}) {
    const admitted = {answer: [1]};
    for (const part of parts) {
      // The acquire will meet the same error, unless it is an old node's for REASON.
      const found = await this.#round({...peekOf(part, 'REASON'), timeoutMs: Math.max(timeoutMs, PEEKING_MS), stop}).catch(() => admitted);
      place.line.noteAnswer(found?.answer, part.limit);
      if (found?.answer?.[0] !== 1) return found?.answer;
    }
    return admitted.answer;
  }

  /**
   * Asks the nodes round after round, each time for the wait that is left. The last round begins as the wait ends.
   * @param {Wait} wait
   * @param {number} mostMs
   * @param {number} [stayMs] of a visit
   */
  async #askInRounds({request, attempts, place, ends, wasHeld}, mostMs, stayMs) {
    const waitMaxMs = Math.max(0, Math.min(mostMs, Math.ceil(place.cutoff - performance.now())));
    if (wasHeld && performance.now() > place.arrival + LATE_MS) request.queuedAt = place.arrival;
    const onSent = () => this.#lines.noteSent(place);
    const asked = Object.assign(request, {waits: true, line: place.line, waitMaxMs, stayMs, lingersUntil: 0, onSent});
    for (let rounds = 0; !request.stop.isStopped; rounds++) {
      asked.waitMs = Math.max(0, Math.ceil(ends - performance.now()));
      const found = await this.#round(Object.assign(asked, {lineNode: this.#lines.nodeOf(place)}), attempts);
      place.line.noteAnswer(found?.answer, request.parts[0].limit);
      const now = performance.now();
      // Its own earlier request may be why it is refused.
      if (found?.answer ? found.answer[0] !== 0 || now >= asked.lingersUntil || asked.lingersUntil >= ends : now >= ends) return found;
      await request.stop.sleep(found?.answer ? asked.lingersUntil - now : Math.min(backOff(rounds), ends - now));
    }
    return undefined;
  }

  /**
   * @param {{stop: Stop} & Record<string, unknown>} request
   * @param {Attempt[]} [attempts]
   */
  async #round(request, attempts) {
    const found = await this.#askNodes(request, attempts);
    if (found?.answer) this.#decidedAt = performance.now();
    else if (!found && !request.stop.isStopped) this.#failedAt = performance.now();
    return found;
  }
}

/**
 * @param {Part} part
 * @param {string} form
 */
function peekOf({limit, key, cost, priority}, form) {
  const options = [...(key.length > 0 ? ['KEY', key] : []), ...(priority ? ['PRIORITY', priority] : [])];
  return {words: ['BRIGADE.PEEK', limit, form, 'COST', costWord(cost), ...options], limit, key};
}

/**
 * The wait that a refusal tells: -2 for ever, and -1 if nobody knows.
 * @param {any[]} answer for one limit, or for several
 * @returns {number}
 */
function retryOf(answer) {
  const [ms, reason] = Array.isArray(answer[4]) ? [answer[1], answer[3]] : [answer[2], answer[7]];
  return reason === 'no_slot' && ms !== -2 ? -1 : ms;
}

/**
 * Whether polling on would change nothing.
 * @param {any[]} answer
 * @param {number} ends
 */
function isFinal(answer, ends) {
  const [ms, left] = [retryOf(answer), ends - performance.now()];
  return answer[0] === 1 || ms === -2 || left <= 0 || ms > left;
}

/**
 * Until the next poll. It grows with the call's age, so that thousands of long waits cost little.
 * @param {any[] | undefined} answer
 * @param {number} ageMs
 */
function pauseOf(answer, ageMs) {
  const ms = answer ? retryOf(answer) : -1;
  return ms < 0 ? Math.min(Math.max(50, ageMs / 4), 5000) : Math.min(Math.max(10, ms), Math.max(1000, ageMs));
}

/**
 * @param {any[]} answer
 * @param {Part[]} parts
 */
function spareOf(answer, parts) {
  const each = Array.isArray(answer[4]) ? answer[4] : [answer];
  if (answer[0] !== 1) return parts.map(() => 0);
  return parts.map(({cost}, i) => (cost > 0 ? Math.floor(each[i][1] / cost) : Infinity));
}

module.exports = {Waits};
