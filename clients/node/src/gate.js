'use strict';
// What the middlewares of all frameworks do with a request and its decision.
const {ARRIVAL, arrivalOf, routeOf, waitOf} = require('./arrivals');
const {BUSY} = require('./calls');
const {RequestError} = require('./client');
const {checkedCost} = require('./costs');
const {isSkipped} = require('./exemptions');
const {freeing} = require('./freeing');
const {gatedRequests} = require('./gated_requests');
const {forbidsKey, keyWord} = require('./keys');
const {LimitHeaders} = require('./limit_headers');
const {TRAITS} = require('./limits');
const {acquireOne} = require('./own_acquire');
const {guardPool} = require('./pg_pools');
const {Preflights, isPreflight} = require('./preflights');
const {Reception} = require('./reception');
const {CALL_OFF, REFUNDABLE, isRefundable, isStrictQuota, routeLimits} = require('./refunds');
const {Refusals} = require('./refusals');
const {isMadeUp} = require('./responses');
const {Tracker, takesReports} = require('./tracking');
const {RareWarning, Warnings} = require('./warnings');

/**
 * @typedef {import('./middleware').Limit} Limit
 * @typedef {import('./client').Decisions} Decisions
 * @typedef {Awaited<ReturnType<typeof requestOf>>[]} Wanted
 * @typedef {{headers: Record<string, string>, refusal?: import('./refusals').Refusal, isOver?: boolean}} Verdict
 *   `isOver`: something else has answered while the limit decided, so the request is free and goes no further
 */

const KEYS_MAX = 200 * 1024; // bytes of all keys, so that they fit into one command
const PRIORITY_MAX = 128;
const ASKS_MAX = 4; // for a request whose key keeps getting slots or tokens back
const NAME_SHOWN = 64; // characters of a limit's name in a node's NOPERM
/** @type {Decisions} */
const NEVER = {decided: true, admitted: false, retryAfterMs: -2, refusedBy: null, reason: null, results: [], headers: {}};

class Gate {
  #client;
  #limits;
  /** @type {import('./client').Client['acquireAll']} */
  #acquire;
  #skip;
  #headers;
  #tracker;
  #serverless;
  #route;
  #reception;
  /** @type {Set<string | null>} limits that may have a ceiling */
  #adaptive = new Set();
  /** @type {Set<string>} limits that were asked without a key */
  #keyless = new Set();
  #names;
  /** @type {Map<string, import('./limits').Traits>} */
  #traits = new Map();
  #preflights;
  #warnings;
  #warning = new RareWarning();

  /** @param {import('./middleware').Options} options */
  constructor({client, limit, key, limits, skip = [], headers = true, refusal, graceMs = 2000, serverless = false, route,
    pools = [], customer, xRateLimit = false, ...others}) {
    if ((limit === undefined) === !limits?.length || (limits && key)) {
      throw new TypeError('brigade: expected either limit and key, or limits');
    }
    if (limits?.some(({name}) => !name)) throw new TypeError('brigade: each of limits needs a name, as in [{name, key}]');
    this.#client = client;
    this.#limits = limits ?? [{name: String(limit), key}];
    this.#acquire = limits ? (wanted) => client.acquireAll(wanted) : ([one]) => acquireOne(client, one);
    this.#skip = skip;
    this.#headers = new LimitHeaders(this.#limits, headers, xRateLimit);
    this.refusals = new Refusals(refusal, (what) => this.#complain(what));
    this.#route = route;
    this.#serverless = serverless || Boolean(process.env.AWS_LAMBDA_FUNCTION_NAME);
    this.#tracker = new Tracker(client, this.#limits, {graceMs, serverless: this.#serverless}, (what) => this.#complain(what));
    requireLimiting(others, this.#limits.some((one) => one.key));
    for (const one of this.#limits) requireLimiting({...one, key: undefined, cost: undefined, used: undefined}, Boolean(one.key));
    this.#names = this.#limits.map(({name}) => name).join(', ');
    this.#warnings = new Warnings(`rateLimit (${this.#names})`);
    this.#warnings.ignored(others);
    this.#preflights = new Preflights(this.#warnings);
    this.#reception = new Reception({limits: this.#limits, skip, customer}, this.refusals, (what) => this.#complain(what));
    const names = /** @type {any} */ (this.#limits.map(({name}) => name));
    [pools].flat().forEach((pool, i) => guardPool(pool, this.#reception, (size) => client.gate(names, size, {name: i === 0 ? 'pool' : `pool${i + 1}`})));
  }

  /**
   * @param {any} request the framework's, as is `response`
   * @param {any} response
   * @param {import('node:http').ServerResponse} raw
   * @returns {Promise<Verdict>}
   */
  async judge(request, response, raw) {
    // Being frozen is no queue.
    const wait = this.#adaptive.size > 0 && raw?.req && !this.#serverless && !isMadeUp(raw.req) ? waitOf(raw.req) : undefined;
    const wasOpen = !raw?.writableEnded;
    const skipsAll = await isSkipped(this.#skip, request);
    /** @type {Wanted} */
    const wanted = [];
    /** @type {Limit[]} */
    const counting = [];
    /** @type {Limit[]} */
    const exempt = [];
    for (const limit of skipsAll ? [] : this.#limits) {
      if (limit.skip && await isSkipped(limit.skip, request)) continue;
      const key = await keyOf(limit, request);
      const isExempt = key === '-' && isPreflight(request);
      (isExempt ? exempt : counting).push(limit);
      if (!isExempt) wanted.push(await requestOf(limit, key, request));
    }
    if (wanted.length === 0) this.#reception.skip(raw);
    const verdict = wanted.length > 0 ? await this.#count(counting, wanted, request, response, raw, wait, wasOpen) : {headers: {}};
    if (exempt.length === 0 || verdict.refusal || verdict.isOver) return verdict;
    const countExempt = async () => {
      const late = await Promise.all(exempt.map((limit) => requestOf(limit, '-', request)));
      return this.#count(exempt, late, request, response, raw, wait);
    };
    const hasTrial = await this.#preflights.tryOut(request, raw, {
      admit: countExempt,
      charge: async () => (await Promise.all(exempt.map((limit) => this.#charge(limit, request)))).every(Boolean),
    });
    return hasTrial ? verdict : countExempt();
  }

  /**
   * Returns whether the limit admits a served preflight. Each is asked by itself, so that one that refuses spares no other.
   * @param {Limit} limit
   * @param {any} request
   */
  async #charge({name, cost}, request) {
    try {
      const wanted = await requestOf({name, cost}, '-', request).catch(() => requestOf({name}, '-', request));
      const {admitted, results} = await this.#acquire([wanted]);
      if (admitted) await Promise.all(results.map((one) => this.#client.begin?.(name, one)?.('ignore')));
      return admitted;
    } catch (error) {
      this.#complain(String(error));
      return false;
    }
  }

  /**
   * @param {Limit[]} counting
   * @param {Wanted} wanted of each of them
   * @param {any} request
   * @param {any} response
   * @param {import('node:http').ServerResponse} raw
   * @param {ReturnType<typeof waitOf>} [wait]
   * @param {boolean} [wasOpen] whether the response had not ended when the request came here
   * @returns {Promise<Verdict>}
   */
  async #count(counting, wanted, request, response, raw, wait, wasOpen) {
    const adaptive = wanted.filter(({limit}) => this.#adaptive.has(limit));
    const arrival = adaptive.length > 0 && arrivalOf(await this.#route?.(request) || routeOf(request), request, await wait);
    for (const one of adaptive) Object.assign(one, {[ARRIVAL]: arrival}); // the nodes may reject any of them
    const fits = wanted.reduce((bytes, {key}) => bytes + Buffer.byteLength(key ?? ''), 0) <= KEYS_MAX
      && wanted.every(({priority}) => String(priority).length <= PRIORITY_MAX);
    for (const one of raw?.req ? wanted : []) { // a test's stub of a response has no end to wait for
      const traits = this.#traits.get(one.limit);
      if (!one.reserve && one.cost > 0 && isRefundable(traits)) Object.assign(one, {reserve: !isStrictQuota(traits), [REFUNDABLE]: true});
    }
    if (gatedRequests.areWanted && raw?.req) await this.#reception.introduce(request, raw, wanted.find(({priority}) => priority)?.priority);
    const asked = performance.now();
    const decisions = !fits ? NEVER : await this.#decide(wanted).catch((error) => this.#undecided(error, wanted));
    if (!decisions.admitted) this.noteRefusal(raw);
    if (decisions.admitted && wasOpen && raw?.writableEnded) return this.#callOff(counting, decisions);
    const isLetIn = decisions.admitted && !decisions.decided; // its own report comes when it ends
    if (!isLetIn && (this.#serverless || isMadeUp(raw?.req))) await this.#client.flush?.();
    for (const [i, {limit, key}] of wanted.entries()) {
      const traits = /** @type {import('./limits').Tracked | undefined} */ (decisions.results?.[i])?.[TRAITS];
      if (traits) this.#traits.set(limit, traits);
      if (key === '-' && !this.#keyless.has(limit)) this.#warnOfMissingKey(limit);
    }
    const isBusy = !decisions.admitted && decisions.reason === BUSY; // this server is full, not the visitor's quota
    if (isBusy) this.#adaptive.add(decisions.refusedBy);
    const headers = isBusy ? {} : this.#headers.of(decisions, raw);
    if (!decisions.admitted) return {headers, refusal: await this.refusals.of(request, decisions, headers)};
    // A node admits from its share at once, so the answer has waited for this process. Other decisions take time of their own.
    const begun = decisions.results.every(({source}) => source === 'local') ? asked : undefined;
    /** @type {import('./tracking').Admission[]} */
    const admissions = [];
    for (const [i, decision] of raw ? decisions.results.entries() : []) {
      const end = this.#client.begin?.(counting[i].name, decision, begun);
      if (end) admissions.push({limit: counting[i], wanted: wanted[i], decision, end});
      if (end && decision.wantsReport) this.#adaptive.add(counting[i].name);
    }
    if (admissions.length > 0) this.#tracker.follow({request, response, raw}, admissions, isLetIn);
    return {headers};
  }

  /** @type {(raw: import('node:http').ServerResponse) => void} before `refusal` runs, which may fail or end the response */
  noteRefusal() {}

  /**
   * @param {Limit[]} counting
   * @param {Decisions & {[CALL_OFF]?: () => void}} decisions
   * @returns {Verdict}
   */
  #callOff(counting, decisions) {
    if (decisions[CALL_OFF]) decisions[CALL_OFF]();
    else decisions.results.forEach((one, i) => this.#client.begin?.(counting[i].name, one)?.('ignore', 0));
    return {headers: {}, isOver: true};
  }

  /**
   * Asks again after `no_slot` or `empty` if a settlement for that key was under way.
   * @param {Wanted} wanted
   */
  async #decide(wanted) {
    const ends = performance.now() + this.#client.timeoutMs;
    for (let asks = 1; ; asks++) {
      const asked = performance.now();
      const decisions = await this.#acquire(wanted);
      const full = (decisions.reason === 'no_slot' || decisions.reason === 'empty') && asks < ASKS_MAX && wanted.find(({limit}) => limit === decisions.refusedBy);
      if (!full || !(await freeing.hasFreed(full, asked, ends))) return decisions;
    }
  }

  /**
   * A limit that somebody deleted must not take the whole site down. A forbidden key or an unknown priority must not get a
   * visitor in.
   * @param {unknown} error
   * @param {Wanted} wanted
   * @returns {Decisions | Promise<Decisions>}
   */
  #undecided(error, wanted) {
    if (!(error instanceof RequestError)) throw error;
    this.#complain(error.message);
    if (forbidsKey(error) || error.message.startsWith('the PRIORITY is none')) return NEVER;
    const at = wanted.findIndex(({limit}) => isAbout(error.message, String(limit)));
    if (at >= 0 && wanted.length > 1 && 'undecidedAll' in this.#client) return this.#decideWithout(at, wanted);
    return this.#client.undecidedAll?.(wanted) ?? {...NEVER, decided: false, admitted: this.#client.undecided().admitted, retryAfterMs: -1};
  }

  /**
   * A limit that the nodes reject is undecided, and the others are asked without it. The client answers for the rejected one first,
   * because the others could not take back their charge if it refused.
   * @param {number} at
   * @param {Wanted} wanted
   * @returns {Promise<Decisions>}
   */
  async #decideWithout(at, wanted) {
    const own = this.#client.undecidedAll([wanted[at]]);
    if (!own.admitted) return own;
    const usable = wanted.filter((_, i) => i !== at);
    const others = await this.#decide(usable).catch((error) => this.#undecided(error, usable));
    if (!others.admitted) await this.#client.settle(own.results[0], 0, {outcome: 'ignore'});
    if (others.results.length > 0) others.results.splice(at, 0, ...own.results);
    return others;
  }

  /** @param {string} name */
  #warnOfMissingKey(name) {
    this.#keyless.add(name);
    this.#warnings.say(`limit ${name}: requests without a key share one ${this.#traits.get(name)?.kind === 'quota' ? 'quota' : 'bucket'}, `
      + 'and are all refused once it is used up: authenticate before the limiter, or skip them');
  }

  /** @param {string} what */
  #complain(what) {
    this.#warning.say(`limit ${this.#names}: ${what}`);
  }
}

// A gate beside a route, which may stand behind others.
class RouteGate extends Gate {
  /** @param {import('./middleware').Options} options */
  constructor(options) {
    super(options);
    routeLimits.exist = true;
  }

  /** @type {Gate['noteRefusal']} */
  noteRefusal(raw) {
    routeLimits.refused.add(raw);
  }

  /** @type {Gate['judge']} */
  async judge(request, response, raw) {
    const verdict = await super.judge(request, response, raw);
    for (const name of ['RateLimit', 'RateLimit-Policy']) {
      if (verdict.headers[name] && response.getHeader(name)) verdict.headers[name] = `${response.getHeader(name)}, ${verdict.headers[name]}`;
    }
    return verdict;
  }
}

/**
 * Throws for a misnamed key or a misplaced cost, without which a limit would not hold. Other unknown options do no harm.
 * @param {Record<string, unknown>} unknown
 * @param {boolean} hasKey
 */
function requireLimiting(unknown, hasKey) {
  for (const name of Object.keys(unknown).filter((one) => unknown[one] !== undefined)) {
    if (!hasKey && /key/i.test(name)) throw new TypeError(`brigade: there is no option ${name}: pass a function of the request as key`);
    if (name === 'cost' || name === 'used') throw new TypeError(`brigade: ${name} belongs to one of limits: [{name, key, ${name}}]`);
  }
}

/**
 * Whether a node's error is about this one of several limits.
 * @param {string} error
 * @param {string} limit
 */
function isAbout(error, limit) {
  const shown = limit.length <= NAME_SHOWN ? limit : `${limit.slice(0, NAME_SHOWN)}...`;
  return error.endsWith(` (limit ${limit})`) || error.includes(` may not use the limit '${shown}'`);
}

/**
 * Visitors without a key share one: without any the limit could not count them.
 * @param {Limit} limit
 * @param {any} request
 */
async function keyOf({key}, request) {
  const word = key ? keyWord((await key(request)) || '-') : undefined;
  return word === undefined || word.length > 0 ? word : '-';
}

/**
 * @param {Limit} limit
 * @param {Awaited<ReturnType<typeof keyOf>>} key
 * @param {any} request
 */
async function requestOf(limit, key, request) {
  const {name, cost = 1, priority} = limit;
  return {
    limit: name,
    key,
    cost: checkedCost(typeof cost === 'function' ? await cost(request) : cost),
    priority: typeof priority === 'function' ? await priority(request) : priority,
    reserve: takesReports(limit),
    [TRAITS]: true,
  };
}

exports.Gate = Gate;
exports.RouteGate = RouteGate;
