'use strict';
// Lets CORS preflights pass uncounted, and keeps them from being free calls.

const PATHS_MAX = 4096; // that are known to have a handler for preflights
const PATH_KEPT = 256; // characters
const BODY_KEPT = 256; // characters
const CORS_BODY_MAX = 2; // some CORS layers say "OK"
const DISCARDED_MAX = 64 * 1024; // bytes of a withheld stream, before it is stopped

/** @type {WeakMap<object, (() => Promise<boolean>)[]>} for each preflight in Express, what admits it to a handler */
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

// Learns which paths have a handler for preflights and no CORS layer. There they are counted as any request.
class Preflights {
  /** @type {Set<string>} */
  #served = new Set();
  #warnings;

  /** @param {import('./warnings').Warnings} warnings */
  constructor(warnings) {
    this.#warnings = warnings;
  }

  /** @param {any} request */
  exempts(request) {
    return isPreflight(request) && !this.#served.has(pathOf(request));
  }

  /**
   * For one that was exempt. It is counted once at most, and not at all if a CORS layer or the router answers it.
   * @param {any} request
   * @param {import('node:http').ServerResponse} res
   * @param {{admit: () => Promise<boolean>, charge: () => void}} count before its handler, or afterwards
   */
  watch(request, res, {admit, charge}) {
    const path = pathOf(request);
    let isCounted = false;
    beforeHandlers(request, async () => {
      isCounted = true;
      return admit();
    });
    withholdBody(res, (body) => {
      if (isCounted || isFree(res, body)) return;
      isCounted = true;
      if (provesHandler(res, body)) this.#noteServed(path);
      charge();
    });
  }

  /** @param {string} path */
  #noteServed(path) {
    this.#warnings.say('a handler has served a preflight: answer preflights before the limiter');
    if (this.#served.size === PATHS_MAX) this.#served.clear();
    this.#served.add(path);
  }
}

/**
 * Fastify has found the route already, whose pattern stands for all its paths.
 * @param {{url: string, originalUrl?: string, routeOptions?: {url?: string}}} request
 */
function pathOf({url, originalUrl, routeOptions}) {
  return routeOptions?.url ?? (originalUrl ?? url).split('?', 1)[0].slice(0, PATH_KEPT);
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
 * False for all that a CORS layer may answer to an origin that it does not allow, or anybody could have browsers counted.
 * @param {import('node:http').ServerResponse} res
 * @param {string} body
 */
function provesHandler(res, body) {
  const hasCors = res.getHeaderNames().some((name) => name.startsWith('access-control-')) || /origin/i.test(String(res.getHeader('Vary')));
  return res.statusCode < 400 && body.length > CORS_BODY_MAX && !hasCors;
}

/**
 * Express sets `route` just before it runs that route's functions.
 * @param {any} request
 * @param {() => Promise<boolean>} admit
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
        if (!(await admit())) return res.status(204).end(); // a CORS layer that only adds headers can still approve it
      }
      return handler(req, res, next);
    })().catch(next);
  };
}

/**
 * @param {any} res a ServerResponse, which then sends only its status and headers
 * @param {(body: string) => void} onAnswer is told how the body begins, once that is known
 */
function withholdBody(res, onAnswer) {
  const {writeHead, end} = res;
  let [size, body] = [0, ''];
  const discard = (/** @type {any} */ chunk, hasEnded = false) => {
    if (typeof chunk !== 'function' && chunk?.length) {
      size += chunk.length;
      if (body.length < BODY_KEPT) body += Buffer.from(chunk.slice(0, BODY_KEPT)).toString();
    }
    if (hasEnded || size > CORS_BODY_MAX) onAnswer(body);
  };
  res.once('close', () => onAnswer(body)); // a handler may never answer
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
    setImmediate(() => callbackIn(parts)?.());
    if (size > DISCARDED_MAX && !res.writableEnded) end.call(res);
    return size <= DISCARDED_MAX; // otherwise an endless source would block the event loop
  };
  res.end = (/** @type {any[]} */ ...parts) => {
    end.call(res, callbackIn(parts));
    discard(parts[0], true);
    return res;
  };
}

module.exports = {Preflights};
