'use strict';
// Lets CORS preflights pass uncounted, and keeps them from being free calls.
const {clearTimeout, setImmediate, setTimeout} = require('node:timers');
const {BUSY} = require('./calls');

/** @typedef {() => Promise<import('./gate').Verdict>} Admit */

const TRIALS_MAX = 8;
const TRIAL_MS = 60_000;
const TRIAL_AWAITED_MS = 2000; // after the latest has begun
const APPROVED_MAX = 4096; // the first ones stay, so that no flood displaces them
const QUESTION_MAX = 512; // characters of one that is remembered
const BODY_KEPT = 256; // characters
const CORS_BODY_MAX = 2; // some CORS layers say "OK"
const DISCARDED_MAX = 64 * 1024; // bytes of a withheld stream, before it is stopped

/** @type {WeakMap<object, Admit[]>} for each preflight in Express, what admits it to a handler */
const waiting = new WeakMap();
const guardedRoutes = new WeakSet();

/**
 * Whether it looks like a browser's CORS preflight, which anybody can imitate.
 * @param {any} request
 */
function isPreflight({method, headers}) {
  return method === 'OPTIONS' && Boolean(headers.origin && headers['access-control-request-method'])
    && (headers['content-length'] ?? '0') === '0' && !headers['transfer-encoding'] && !headers.authorization && !headers.cookie;
}

// Bounds how many preflights reach a handler unpaid. One that a CORS layer has not approved before needs one of a few trials, which
// ends when it is approved or paid, and otherwise after a minute.
class Preflights {
  /** @type {Set<string>} */
  #approved = new Set();
  #trials = 0;
  #begunAt = 0; // of the latest trial
  /** @type {Set<(hasTrial: boolean) => void>} */
  #queue = new Set();
  #warnings;

  /** @param {import('./warnings').Warnings} warnings */
  constructor(warnings) {
    this.#warnings = warnings;
  }

  /**
   * Has it counted once at most, and not at all if a CORS layer or the router answers it. False if there is no trial to be had.
   * @param {any} request
   * @param {import('node:http').ServerResponse} res
   * @param {{admit: Admit, charge: () => Promise<boolean>}} count before its handler, or afterwards
   */
  async tryOut(request, res, {admit, charge}) {
    const question = questionOf(request);
    const wasApproved = this.#approved.has(question);
    let endTrial = wasApproved ? () => {} : await this.#beginTrial();
    if (!endTrial) return false;
    let isConcluded = false;
    beforeHandlers(request, () => {
      isConcluded = true;
      endTrial?.();
      return admit();
    });
    withholdBody(res, async (body) => {
      if (isConcluded) return;
      isConcluded = true;
      const isApproved = body !== undefined && isFree(res, body);
      if (!isApproved) this.#approved.delete(question);
      else if (this.#approved.size < APPROVED_MAX && question.length <= QUESTION_MAX) this.#approved.add(question);
      if (wasApproved && !isApproved) endTrial = await this.#beginTrial(); // or approvals and free calls could alternate
      if (isApproved || await charge()) endTrial?.();
      else this.#warnings.say('a preflight was neither approved nor paid: put CORS before the limiter');
    });
    return true;
  }

  /** Returns what ends it. */
  async #beginTrial() {
    if (this.#trials < TRIALS_MAX) this.#trials++;
    else if (!(await this.#awaitTrial())) return undefined;
    this.#begunAt = performance.now();
    let hasEnded = false;
    const end = () => {
      if (hasEnded) return;
      hasEnded = true;
      clearTimeout(expiry);
      const [next] = this.#queue;
      if (this.#queue.delete(next)) next(true);
      else this.#trials--;
    };
    const expiry = setTimeout(end, TRIAL_MS).unref();
    return end;
  }

  /** @returns {Promise<boolean>} */
  #awaitTrial() {
    return new Promise((resolve) => {
      this.#queue.add(resolve);
      setTimeout(() => this.#queue.delete(resolve) && resolve(false), Math.max(0, this.#begunAt + TRIAL_AWAITED_MS - performance.now()));
    });
  }
}

/**
 * What a CORS layer decides by.
 * @param {{url: string, originalUrl?: string, headers: import('node:http').IncomingHttpHeaders}} request
 */
function questionOf({url, originalUrl, headers}) {
  return [headers.host ?? headers[':authority'], (originalUrl ?? url).split('?', 1)[0], headers.origin,
    headers['access-control-request-method'], headers['access-control-request-headers']].join('\n');
}

/**
 * Whether it is a CORS layer's approval, or the list of methods with which Express answers.
 * @param {import('node:http').ServerResponse} res
 * @param {string} body
 */
function isFree(res, body) {
  const approves = res.hasHeader('Access-Control-Allow-Methods') || res.hasHeader('Access-Control-Allow-Headers');
  return res.statusCode < 300 && (body === '' || body === 'OK' ? approves : body === res.getHeader('Allow'));
}

/**
 * Express sets `route` just before it runs that route's functions.
 * @param {any} request
 * @param {Admit} admit
 */
function beforeHandlers(request, admit) {
  if (request.baseUrl === undefined) return; // Fastify
  waiting.set(request, [...waiting.get(request) ?? [], admit]);
  let current = request.route;
  guardRoute(current);
  Object.defineProperty(request, 'route', {configurable: true, enumerable: true, get: () => current, set: (route) => {
    current = route;
    guardRoute(route);
  }});
}

/**
 * A handler serves other methods too, and takes no `next`. Any other function may be a CORS layer.
 * @param {{stack?: {method?: string, handle: Function}[]} | undefined} route
 */
function guardRoute(route) {
  if (!route?.stack || guardedRoutes.has(route)) return;
  guardedRoutes.add(route);
  const handlers = new Set(route.stack.filter(({method, handle}) => method !== 'options' && handle.length < 3).map(({handle}) => handle));
  for (const layer of route.stack) {
    if ((layer.method ?? 'options') === 'options' && handlers.has(layer.handle)) layer.handle = guarded(layer.handle);
  }
}

/** @param {Function} handler */
function guarded(handler) {
  return (/** @type {object} */ req, /** @type {any} */ res, /** @type {(error: unknown) => void} */ next) => {
    const admits = waiting.get(req);
    if (!admits) return handler(req, res, next);
    waiting.delete(req);
    return (async () => {
      for (const admit of admits) {
        const {headers, refusal} = await admit();
        if (headers['Brigade-Reason'] === BUSY) return res.status(503).set(headers).end();
        if (refusal) return res.status(204).end(); // a CORS layer that only adds headers can still approve it
      }
      return handler(req, res, next);
    })().catch(next);
  };
}

/**
 * @param {any} res a ServerResponse, which then sends only its status and headers
 * @param {(body?: string) => void} onAnswer is told how the body begins, or nothing if it is a stream or never comes. It may be told again.
 */
function withholdBody(res, onAnswer) {
  const {writeHead, end} = res;
  let [size, body] = [0, ''];
  const discard = (/** @type {any} */ chunk) => {
    if (typeof chunk === 'function' || !chunk?.length) return;
    size += chunk.length;
    if (body.length < BODY_KEPT) body += Buffer.from(chunk.slice(0, BODY_KEPT)).toString();
  };
  res.once('close', () => onAnswer());
  const callbackIn = (/** @type {any[]} */ parts) => parts.find((part) => typeof part === 'function');
  res.writeHead = (/** @type {number} */ status, /** @type {any[]} */ ...rest) => {
    const given = rest.find((part) => typeof part === 'object') ?? {};
    const flat = Array.isArray(given) ? given.flat() : Object.entries(given).flat();
    for (let i = 0; i < flat.length; i += 2) res.setHeader(flat[i], flat[i + 1]);
    res.removeHeader('Transfer-Encoding');
    res.setHeader('Content-Length', 0);
    return writeHead.call(res, status);
  };
  res.write = (/** @type {any[]} */ ...parts) => {
    if (!res.headersSent) res.flushHeaders();
    discard(parts[0]);
    if (size > CORS_BODY_MAX) onAnswer();
    setImmediate(() => callbackIn(parts)?.());
    if (size > DISCARDED_MAX && !res.writableEnded) end.call(res);
    return size <= DISCARDED_MAX; // otherwise an endless source would block the event loop
  };
  res.end = (/** @type {any[]} */ ...parts) => {
    end.call(res, callbackIn(parts));
    discard(parts[0]);
    onAnswer(body);
    return res;
  };
}

module.exports = {Preflights, isPreflight};
