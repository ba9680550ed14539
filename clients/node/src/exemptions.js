'use strict';
// Which requests a middleware does not count, and what keeps a preflight from being a free call.

const PATHS_MAX = 32; // once so many have served a preflight, all paths count theirs
const PATH_KEPT = 256; // characters
const CORS_BODY_MAX = 2; // some CORS layers say "OK"
const DISCARDED_MAX = 64 * 1024; // bytes of a withheld stream, before it is stopped

/**
 * The paths by which the framework's router knows the request, and how it compares them.
 * @param {any} request
 */
function routingOf({url, baseUrl, path, app, routeOptions}) {
  if (baseUrl === undefined) { // Fastify has found the route already
    return {paths: [url.split('?', 1)[0], routeOptions?.url ?? ''], heedsCase: true, isStrict: true};
  }
  const paths = path === '/' ? [baseUrl + path, baseUrl] : [baseUrl + path, path]; // the rule '/' does not mean every mount
  return {paths, heedsCase: app?.enabled('case sensitive routing'), isStrict: app?.enabled('strict routing')};
}

/**
 * @param {string} rule
 * @param {any} request
 */
function skips(rule, request) {
  if (!rule.startsWith('/')) return rule.toUpperCase() === request.method;
  const {paths, heedsCase, isStrict} = routingOf(request);
  const [wanted, ...routed] = [rule, ...paths].filter(Boolean).map((text) => (heedsCase ? text : text.toLowerCase()));
  if (!wanted.endsWith('*')) return routed.some((path) => path === wanted || (!isStrict && path === `${wanted}/`));
  // Something behind the middleware may resolve the dots.
  return !/(\.|%2e){2}/i.test(paths[0]) && routed.some((path) => path.startsWith(wanted.replace(/\*+$/, '')) || `${path}/**` === wanted);
}

/**
 * Whether it looks like a browser's CORS preflight, which anybody can imitate.
 * @param {any} request
 */
function isPreflight({method, headers}) {
  return method === 'OPTIONS' && Boolean(headers.origin && headers['access-control-request-method'])
    && (headers['content-length'] ?? '0') === '0' && !headers['transfer-encoding'] && !headers.authorization && !headers.cookie;
}

// Learns at which paths a preflight reaches a handler. There it is counted as any request.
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
    return isPreflight(request) && this.#trusts(pathOf(request));
  }

  /**
   * For one that was exempt.
   * @param {any} request
   * @param {import('node:http').ServerResponse} res
   */
  watch(request, res) {
    const path = pathOf(request);
    withholdBody(res, (size) => {
      if (!isServed(res, size) || !this.#trusts(path)) return;
      this.#served.add(path);
      this.#warnings.say(`a handler has served a preflight for ${JSON.stringify(path)}, so the next ones are counted: `
        + 'answer them before the limiter');
    });
  }

  /** @param {string} path */
  #trusts(path) {
    return this.#served.size < PATHS_MAX && !this.#served.has(path);
  }
}

/** @param {{url: string, originalUrl?: string}} request */
function pathOf({url, originalUrl}) {
  return (originalUrl ?? url).split('?', 1)[0].slice(0, PATH_KEPT);
}

/**
 * @param {import('node:http').ServerResponse} res
 * @param {number} size of its body so far
 */
function isServed(res, size) {
  const hasCors = res.hasHeader('Access-Control-Allow-Origin') || /origin/i.test(String(res.getHeader('Vary')));
  const isForOptions = res.statusCode < 300 && ((hasCors && size <= CORS_BODY_MAX) || res.hasHeader('Allow'));
  return res.statusCode < 400 && !isForOptions;
}

/**
 * @param {any} res a ServerResponse, which then sends only its status and headers
 * @param {(size: number) => void} onAnswer is told how much of the body has been discarded
 */
function withholdBody(res, onAnswer) {
  const {writeHead, end} = res;
  let size = 0;
  const discard = (/** @type {any} */ chunk) => {
    if (typeof chunk !== 'function') size += chunk?.length ?? 0;
    onAnswer(size);
  };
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
    discard(parts[0]);
    return res;
  };
}

module.exports = {Preflights, skips};
