'use strict';
// The headers that show a middleware's limits. A set of X-RateLimit-Limit, -Remaining and -Reset has room for one limit, so a response
// gets its sets only as it begins, when all limiters and the handler have offered theirs.

/**
 * @typedef {import('./client').Decisions} Decisions
 * @typedef {{headers: Record<string, string>, left: number, isRefusal: boolean}} Offer one set
 */

const FIELDS = ['X-RateLimit-Limit', 'X-RateLimit-Remaining', 'X-RateLimit-Reset'];
const SUFFIX = /^-[A-Za-z0-9-]{1,32}$/;

/** @type {WeakMap<object, Map<string, Offer>>} for each response, the best so far by suffix in lower case */
const offers = new WeakMap();

class LimitHeaders {
  #isOn;
  #isUnix;
  #hidden;
  /** @type {Map<string, string>} of the limits that may appear in a set */
  #suffixes = new Map();

  /**
   * @param {import('./middleware').Limit[]} limits
   * @param {boolean} headers
   * @param {boolean | 'unix'} xRateLimit
   */
  constructor(limits, headers, xRateLimit) {
    this.#isOn = headers;
    this.#isUnix = xRateLimit === 'unix';
    this.#hidden = limits.filter((limit) => limit.headers === false).map(({name}) => `"${name}";`);
    for (const {name, suffix, headers: isShown} of limits) {
      if (suffix !== undefined && !SUFFIX.test(suffix)) {
        throw new TypeError(`brigade: limit ${name}: expected a suffix such as '-tokens', with up to 32 letters, digits or hyphens after the first hyphen`);
      }
      if (isShown !== false && (suffix || xRateLimit)) this.#suffixes.set(name, suffix ?? '');
    }
  }

  /**
   * Returns RateLimit and RateLimit-Policy, and offers the sets. A refusal's sets are returned too, for a response that replaces its page.
   * @param {Decisions} decisions
   * @param {import('node:http').ServerResponse} res
   * @returns {Record<string, string>}
   */
  of(decisions, res) {
    const headers = this.#isOn ? this.#withoutHidden(decisions.headers) : {};
    if (this.#suffixes.size === 0) return headers;
    for (const [suffix, offer] of this.#offersOf(decisions)) {
      if (offer.isRefusal) Object.assign(headers, offer.headers);
      keepBetter(offers.getOrInsertComputed(res, chooseAtHead), suffix, offer);
    }
    return headers;
  }

  /** @param {Record<string, string>} headers */
  #withoutHidden(headers = {}) {
    if (this.#hidden.length === 0) return {...headers};
    const isShown = (/** @type {string} */ item) => !this.#hidden.some((start) => item.startsWith(start));
    return Object.fromEntries(Object.entries(headers).map(([name, items]) => [name, items.split(', ').filter(isShown).join(', ')])
      .filter(([, items]) => items));
  }

  /**
   * For each suffix, the limit that refuses, or else the one with the fewest tokens. A limit with only slots has no `t`, and is left out.
   * @param {Decisions} decisions
   */
  #offersOf({admitted, refusedBy, retryAfterMs, headers}) {
    /** @type {Map<string, Offer>} */
    const found = new Map();
    const states = headers?.RateLimit?.split(', ') ?? [];
    for (const [i, policy] of (headers?.['RateLimit-Policy']?.split(', ') ?? []).entries()) {
      const [, name = '', size, left, next] = /^"(.+)";q=(\d+);w=.*;r=(\d+);t=(\d+)/.exec(policy + states[i]) ?? [];
      const suffix = this.#suffixes.get(name);
      if (suffix === undefined) continue;
      const seconds = name === refusedBy && retryAfterMs >= 0 ? Math.max(1, Math.ceil(retryAfterMs / 1000)) : Number(next);
      const values = [size, left, String(seconds + (this.#isUnix ? Math.ceil(Date.now() / 1000) : 0))];
      keepBetter(found, suffix.toLowerCase(),
        {headers: Object.fromEntries(values.map((value, at) => [FIELDS[at] + suffix, value])), left: Number(left), isRefusal: name === refusedBy});
    }
    for (const offer of found.values()) offer.isRefusal = !admitted;
    return found;
  }
}

/**
 * @param {Map<string, Offer>} kept
 * @param {string} suffix
 * @param {Offer} offer
 */
function keepBetter(kept, suffix, offer) {
  const other = kept.get(suffix);
  if (!other || (!other.isRefusal && (offer.isRefusal || offer.left < other.left))) kept.set(suffix, offer);
}

/**
 * Returns the response's offers. When it begins, each replaces the set that it has by then, unless that has fewer left.
 * @param {any} res a ServerResponse
 */
function chooseAtHead(res) {
  /** @type {Map<string, Offer>} */
  const offered = new Map();
  for (const name of ['writeHead', 'write', 'end']) { // over HTTP/2, the others do without writeHead()
    const own = res[name];
    res[name] = (/** @type {unknown[]} */ ...given) => {
      if (offered.size === 0 || res.headersSent) return own.apply(res, given);
      const parts = name === 'writeHead' ? given.map((part) => moveSets(part, res, offered)) : given;
      for (const [suffix, {headers, left, isRefusal}] of offered) {
        const foreign = String(res.getHeader(FIELDS[1] + suffix));
        if (!isRefusal && /^\d+(\.\d+)?$/.test(foreign) && Number(foreign) < left) continue;
        for (const [field, value] of Object.entries(headers)) res.setHeader(field, value);
      }
      offered.clear();
      return own.apply(res, parts);
    };
  }
  return offered;
}

/**
 * Returns an argument of writeHead() without the headers that compete with an offer. The response gets those.
 * @param {any} part
 * @param {import('node:http').ServerResponse} res
 * @param {Map<string, Offer>} offered
 */
function moveSets(part, res, offered) {
  if (!part || typeof part !== 'object') return part;
  const flat = !Array.isArray(part) ? Object.entries(part).flat() : Array.isArray(part[0]) ? part.flat() : part;
  /** @type {[string, any][]} */
  const others = [];
  for (let i = 0; i < flat.length; i += 2) {
    const suffix = /^x-ratelimit-(?:limit|remaining|reset)(.*)/i.exec(flat[i])?.[1].toLowerCase();
    if (suffix !== undefined && offered.has(suffix)) res.setHeader(flat[i], flat[i + 1]);
    else others.push([flat[i], flat[i + 1]]);
  }
  return Array.isArray(part) ? others.flat() : Object.fromEntries(others);
}

/**
 * For a response that is replaced, since they describe a bill that is refunded.
 * @param {import('node:http').ServerResponse} res
 */
function removeLimitHeaders(res) {
  offers.get(res)?.clear();
  for (const name of res.getHeaderNames()) if (/^(ratelimit(-policy)?$|x-ratelimit-(limit|remaining|reset))/.test(name)) res.removeHeader(name);
}

module.exports = {LimitHeaders, removeLimitHeaders};
