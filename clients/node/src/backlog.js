'use strict';
// What the nodes must still be told: the final cost of undecided calls, and settlements that failed. Does no I/O.
const {randomUUID} = require('node:crypto');
const {costWord} = require('./costs');
const {Failure, Silence} = require('./resp');

/**
 * @typedef {{limit: string, key: string | Buffer, cost: number, id: string | Buffer, reserve?: boolean, charge?: boolean,
 *   refundable?: boolean}} Part
 * @typedef {unknown[]} Words
 */

const KEPT_MS = 600_000; // after which a bill is final
const HELD_MS = 540_000; // after which a call that nobody has ended counts at its estimate
const RESTARTED_MS = 420_000; // after which a renewal makes it a new call, so that it is held for longer
const AWAITED_MS = 2000; // for which a report waits for the late answer, which may make it needless
const CLAIMED_MS = 1000; // in which the caller may hold a call that was just let in, or take it back
const REPEATED_MS = 1000; // after which a command that failed is sent again
const NO_QUOTA_MS = 1000; // for which the answer `no_quota` stands for later calls, too
const WAITS_MAX = 3; // responses of a serverless function that one job may hold up
const BYTES_MAX = 32 << 20;
const JOB_BYTES = 512; // besides a key and an id

// An acquire as it is sent to one node. Its random name is its CALL, and its SLOT if `namesSlot`.
class Attempt {
  name = randomUUID();
  /** @type {any} undefined: it may still come */
  answer;
  /** @type {Call[]} one for each part, once nobody waits for the answer */
  calls = [];

  /**
   * @param {Part[]} parts
   * @param {number} sent
   * @param {boolean} [namesSlot]
   * @param {import('./arrivals').Arrival} [arrival] what it tells a ceiling
   */
  constructor(parts, sent, namesSlot, arrival) {
    this.sent = sent;
    this.parts = parts;
    this.namesSlot = namesSlot;
    this.arrival = arrival;
  }

  /**
   * One that no node has got.
   * @param {Part[]} parts
   * @param {number} begun
   */
  static unsent(parts, begun) {
    const attempt = new Attempt(parts, begun);
    attempt.answer = new Failure('UNAVAILABLE');
    return attempt;
  }
}

// A settlement.
class Job {
  /** @type {string} */
  name = randomUUID();
  limit = ''; // of a call
  size = JOB_BYTES;
  isGuess = false; // there may be nothing to settle
  mayBeDone = false; // an earlier command of this client may have settled it
  isHeld = false; // a call that still runs
  due = 0; // infinite while it is under way
  copies = 0; // that may have arrived
  waits = 0; // responses that it has held up
  rejectedBy = ''; // the address of a node that may be out of date

  /**
   * @param {number} since
   * @param {Words} command
   */
  constructor(since, command) {
    this.since = since;
    this.command = command;
  }

  /** @type {(now: number) => Words} empty if there is nothing to tell */
  words() {
    return this.command;
  }
}

// One limit's part of an attempt.
class Call extends Job {
  outcome = 'ignore';
  isFixed = false; // it is refundable, but will not be taken back

  /**
   * @param {Attempt} attempt
   * @param {number} index
   * @param {number} now
   * @param {boolean} served
   */
  constructor(attempt, index, now, served) {
    super(attempt.sent, []);
    const part = attempt.parts[index];
    this.attempt = attempt;
    this.index = index;
    this.served = served;
    this.awaitedUntil = now + AWAITED_MS;
    this.claimedUntil = served ? now + CLAIMED_MS : 0; // 0: it has ended
    this.name = `${attempt.name}/${index}`;
    this.limit = part.limit;
    this.size += part.key.length + part.id.length;
    this.isHeld = served && Boolean(part.reserve);
    this.cost = served ? part.cost : 0;
  }

  reservation() {
    const {answer, parts} = this.attempt;
    const isTaken = Array.isArray(answer) && (answer[0] === 1 || parts[this.index].charge);
    return isTaken && (Array.isArray(answer[4]) ? answer[4][this.index] : answer)[4];
  }

  /** @param {number} now */
  dueAfter(now) {
    const {reserve, refundable} = this.attempt.parts[this.index];
    const needsEnd = ((reserve || refundable) && !this.isFixed) || this.words(now)[0] === 'BRIGADE.SETTLE'; // a fixed cost does not
    if (this.isHeld && needsEnd) return this.since + HELD_MS;
    return this.attempt.answer === undefined ? this.awaitedUntil : Math.max(now, this.claimedUntil);
  }

  /** @param {number} now */
  words(now) {
    const {answer, name, parts} = this.attempt;
    const {limit, key, cost, id, reserve, charge} = parts[this.index];
    const stands = this.served && (reserve || this.cost !== 0); // a fixed cost can only be taken back in full
    const used = stands && !reserve ? cost : this.cost;
    const isDecided = Array.isArray(answer);
    const isTaken = isDecided && (answer[0] === 1 || charge);
    const reservation = this.reservation();
    if (reservation && (this.served || id.length === 0)) { // an id's reservation may be that of a repeat, too
      return ['BRIGADE.SETTLE', reservation, costWord(this.cost), 'OUTCOME', this.outcome];
    }
    const isUncharged = isDecided ? !isTaken : answer instanceof Failure && answer.code !== 'UNCERTAIN';
    if ((isTaken && stands) || (used === 0 && (isUncharged || cost === 0))) return [];
    return ['BRIGADE.USED', limit, costWord(used), 'CALL', name, 'AGE', Math.floor(now - this.since), 'COST', costWord(cost),
      ...(key.length > 0 ? ['KEY', key] : []), ...(id.length > 0 ? ['ID', id] : []),
      ...(isUncharged && this.copies === 0 ? ['UNCHARGED'] : [])];
  }
}

class Backlog {
  /** @type {Map<string, Job>} */
  #jobs = new Map();
  #bytes = 0;
  /** @type {Map<string, number>} when each limit last said so */
  #noQuota = new Map();
  /** @type {string[]} why jobs were given up, for the caller to count and log */
  dropped = [];
  #limits;

  /** @param {import('./limits').Limits} limits */
  constructor(limits) {
    this.#limits = limits;
  }

  get isEmpty() {
    return this.#jobs.size === 0;
  }

  /**
   * @param {Words} words
   * @param {number} now
   * @param {boolean} mayBeDone
   */
  settle(words, now, mayBeDone) {
    this.#add(Object.assign(new Job(now, words), {mayBeDone}), now);
  }

  /**
   * Returns the names of the calls, for hold() and end().
   * @param {Attempt} attempt
   * @param {number} now
   * @param {boolean} served
   */
  giveUp(attempt, now, served) {
    attempt.calls = attempt.parts.map((_, index) => new Call(attempt, index, now, served));
    for (const call of attempt.calls) this.#add(call, call.dueAfter(now));
    return attempt.calls.map(({name}) => name);
  }

  /**
   * Makes a part free that a strict quota has admitted without a reservation.
   * @param {Attempt} attempt with its answer
   * @param {number} index
   * @param {number} now
   */
  takeBack(attempt, index, now) {
    this.#add(new Call(attempt, index, now, false), now);
  }

  /**
   * Takes an answer that nobody waits for, or a Silence if it is lost.
   * @param {Attempt} attempt
   * @param {unknown} answer
   * @param {number} now
   */
  hear(attempt, answer, now) {
    attempt.answer = answer;
    const freesSlots = answer instanceof Silence && Boolean(attempt.namesSlot);
    for (const {limit, key} of freesSlots ? attempt.parts : []) {
      const job = new Job(now, ['BRIGADE.SETTLE', 'SLOT', attempt.name, limit, key]);
      this.#add(Object.assign(job, {isGuess: true, size: JOB_BYTES + key.length}), now);
    }
    for (const call of attempt.calls) {
      call.mayBeDone ||= freesSlots;
      // A second report would add to a plain quota's error.
      if (call.copies === 0 || call.words(now)[0] === 'BRIGADE.SETTLE') this.#add(call, call.dueAfter(now));
    }
  }

  /**
   * Another attempt serves its call, and must not wait for a slot that this one holds.
   * @param {Attempt} attempt
   * @param {number} now
   */
  replace(attempt, now) {
    this.giveUp(attempt, now, false);
    if (attempt.answer === undefined) this.hear(attempt, new Silence(true, false), now);
  }

  /**
   * The call runs until end().
   * @param {string} name
   * @param {number} now
   * @param {boolean} [isFixed] its cost is known already
   */
  hold(name, now, isFixed = false) {
    const call = this.#jobs.get(name);
    if (!(call instanceof Call) || call.copies > 0 || call.claimedUntil === 0) return;
    Object.assign(call, {isHeld: true, isFixed});
    call.due = call.dueAfter(now);
  }

  /**
   * Notes the cost so far of a call that still runs. The nodes take no report of an old call, so that counts as not served, and a new
   * one gets its name.
   * @param {string} name
   * @param {number | undefined} cost
   * @param {number} now
   */
  renew(name, cost, now) {
    const call = this.#jobs.get(name);
    if (!(call instanceof Call) || !call.isHeld) return;
    const part = call.attempt.parts[call.index];
    if (part.reserve) call.cost = cost ?? call.cost;
    if (now - call.since < RESTARTED_MS || part.id.length > 0) return;
    const fresh = Object.assign(new Call(Attempt.unsent([part], now), 0, now, true), {name, isHeld: true, isFixed: call.isFixed, cost: call.cost});
    this.#remove(call);
    this.#add(Object.assign(call, {name: randomUUID(), served: false, isHeld: false, claimedUntil: 0, cost: 0}), now);
    this.#add(fresh, fresh.dueAfter(now));
  }

  /**
   * @param {string} name
   * @param {number | undefined} cost
   * @param {string} outcome
   * @param {number} now
   */
  end(name, cost, outcome, now) {
    const call = this.#jobs.get(name);
    if (!(call instanceof Call) || !(call.isHeld || (call.claimedUntil > 0 && call.copies === 0))) return;
    Object.assign(call, {isHeld: false, claimedUntil: 0, outcome, cost: cost ?? call.cost});
    call.due = call.dueAfter(now);
  }

  /** @param {number} now */
  endAll(now) {
    for (const {name} of this.#jobs.values()) this.end(name, undefined, 'ignore', now);
  }

  // Those that a response should wait for: their calls have ended, and few responses have waited for them.
  urgent() {
    return [...this.#jobs.values()]
      .filter((job) => !(job instanceof Call && job.claimedUntil > 0 && job.copies === 0) && job.waits++ < WAITS_MAX);
  }

  /**
   * Makes them due, and returns whether any is left.
   * @param {Job[]} jobs
   * @param {number} now
   * @param {boolean} awaits otherwise late answers count as lost
   */
  hurry(jobs, now, awaits) {
    const left = jobs.filter((job) => this.#jobs.has(job.name) && this.#words(job, now).length > 0);
    for (const job of left) {
      if (job instanceof Call && job.attempt.answer === undefined) {
        if (!awaits) this.hear(job.attempt, new Silence(true, false), now);
      } else if (job.due < Infinity) {
        job.due = now;
      }
    }
    return left.length > 0;
  }

  /**
   * Also forgets those that are needless or too old.
   * @param {number} now
   * @param {number} most
   */
  due(now, most) {
    const found = [];
    for (const job of this.#jobs.values()) {
      if (job.due > now) continue;
      if (now - job.since >= KEPT_MS || this.#words(job, now).length === 0) this.#drop(job, 'no node took it in ten minutes', now);
      else if (found.push(job) === most) break;
    }
    return found;
  }

  /**
   * The commands to send. Each needs a call of answered().
   * @param {Job[]} jobs
   * @param {number} now
   */
  take(jobs, now) {
    const taken = jobs.map((job) => ({job, words: job.due <= now ? this.#words(job, now) : []})).filter(({words}) => words.length > 0);
    for (const {job} of taken) Object.assign(job, {due: Infinity, isHeld: false, copies: job.copies + 1});
    return taken;
  }

  /**
   * Returns false if the job must be repeated.
   * @param {Job} job
   * @param {unknown} answer
   * @param {number} now
   * @param {string} node its address, if another one can overrule its rejection
   */
  answered(job, answer, now, node = '') {
    const {code = '', text = '', isNotOpen = false} = answer instanceof Failure ? answer : {};
    const isDoubted = node !== '' && answer instanceof Failure && answer.mayBeOutdated && ['', node].includes(job.rejectedBy);
    if (isDoubted) job.rejectedBy = node;
    if (code === 'UNAVAILABLE' || isDoubted) job.copies--;
    if (answer === 'no_quota') this.#noQuota.set(job.limit, now);
    else if (typeof answer === 'string') this.#noQuota.delete(job.limit);
    const isFinal = !isDoubted && !(answer instanceof Silence) && !['UNAVAILABLE', 'UNCERTAIN', 'TRYAGAIN'].includes(code);
    if (job.due === Infinity && this.#jobs.has(job.name)) { // otherwise its late answer has come meanwhile, or it was dropped
      if (!isFinal) this.#add(job, isDoubted ? now : now + REPEATED_MS);
      else if (code === '' || (isNotOpen && (job.copies > 1 || job.mayBeDone))) this.#remove(job);
      else this.#drop(job, text, now);
    }
    return isFinal;
  }

  /** @param {number} now */
  dropAll(now) {
    for (const job of this.#jobs.values()) this.#drop(job, 'the client was closed', now);
  }

  /**
   * @param {Job} job
   * @param {number} now
   */
  #words(job, now) {
    const words = job.words(now);
    return words[0] === 'BRIGADE.USED' && job.since < (this.#noQuota.get(job.limit) ?? -Infinity) + NO_QUOTA_MS ? [] : words;
  }

  /**
   * @param {Job} job
   * @param {number} due
   */
  #add(job, due) {
    this.#remove(job);
    this.#jobs.set(job.name, job);
    job.due = due;
    this.#bytes += job.size;
    if (this.#bytes > BYTES_MAX) this.#makeRoom(due);
  }

  /**
   * Drops a tenth: first the calls of limits without a quota, last those of strict ones and settlements, else of the limit that has most.
   * @param {number} now
   */
  #makeRoom(now) {
    const sizes = new Map();
    for (const {limit, size} of this.#jobs.values()) sizes.set(limit, (sizes.get(limit) ?? 0) + size);
    for (const [limit, size] of sizes) if (limit === '' || this.#limits.isStrict(limit)) sizes.set(limit, size - 2 * BYTES_MAX);
    const rank = (/** @type {Job} */ {limit}) => (this.#noQuota.has(limit) ? 2 * BYTES_MAX : sizes.get(limit));
    for (const job of [...this.#jobs.values()].sort((a, b) => rank(b) - rank(a))) {
      if (this.#bytes <= 0.9 * BYTES_MAX) return;
      this.#drop(job, 'the backlog is full', now);
    }
  }

  /**
   * @param {Job} job
   * @param {string} why
   * @param {number} now
   */
  #drop(job, why, now) {
    this.#remove(job);
    job.isHeld = false; // end() will not find it, and its late answer may bring it back
    const [command] = job.words(now);
    if (command && !job.isGuess && !(command === 'BRIGADE.USED' && this.#noQuota.has(job.limit))) this.dropped.push(why);
  }

  /** @param {Job} job */
  #remove(job) {
    if (this.#jobs.delete(job.name)) this.#bytes -= job.size;
  }
}

exports.Attempt = Attempt;
exports.Backlog = Backlog;
exports.Job = Job;
