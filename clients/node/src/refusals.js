'use strict';
// Makes the response to a refused request, with the option `refusal`. If that fails, the visitor gets the default.
const {BUSY} = require('./calls');
const {replaceFailure} = require('./responses');

/**
 * @typedef {import('./client').Decisions} Decisions
 * @typedef {import('./responses').Replacement} Replacement
 * @typedef {{status: number, type: string, body: string | Buffer, page?: Function, stream?: any}} Refusal
 *   The site's `page` answers in place of `body`. So does a `stream` or a Response, in Fastify.
 */

const POOL_BUSY = 'pool_busy'; // the reason of a refusal at the gate before a pool

class Refusals {
  #bodyOf;
  #complain;

  /**
   * @param {import('./middleware').Options['refusal']} bodyOf
   * @param {(what: string) => void} complain
   */
  constructor(bodyOf, complain) {
    this.#bodyOf = bodyOf;
    this.#complain = complain;
  }

  /**
   * What `refusal` throws is treated like an error of a page.
   * @param {any} request
   * @param {Decisions} decisions
   * @param {Record<string, string>} headers it adds to them
   * @returns {Promise<Refusal>}
   */
  async of(request, decisions, headers) {
    const usual = usualRefusal(decisions, headers);
    try {
      return withBody(usual, await this.#bodyOf?.(request, decisions));
    } catch (error) {
      return {...usual, page: () => Promise.reject(error)};
    }
  }

  /**
   * Tells the answer to a gate's refusal at once, and again once `refusal` has a body for it. Never rejects.
   * @param {any} request
   * @param {string} refusedBy
   * @param {(answer: Replacement) => void} tell
   */
  async atGate(request, refusedBy, tell) {
    /** @type {Decisions} */
    const decisions = {decided: true, admitted: false, retryAfterMs: 1000, refusedBy, reason: POOL_BUSY, results: [], headers: {}};
    /** @type {Record<string, string>} */
    const headers = {};
    const usual = usualRefusal(decisions, headers);
    tell(replacementOf(usual, headers));
    try {
      const given = /** @type {any} */ (this.#bodyOf?.(request, decisions));
      const own = withBody(usual, given?.then ? await given : given);
      own.stream?.destroy?.();
      tell(replacementOf(own, headers));
    } catch (error) {
      this.logFailure(error);
    }
  }

  /**
   * A page's error goes to the application's error handler, which may have an answer for it. Its 500 becomes the default refusal.
   * @param {import('node:http').ServerResponse} raw
   * @param {Refusal} refusal
   * @param {Record<string, string>} headers
   * @returns {(error: unknown) => void} to call before the error is handed over
   */
  watchPage(raw, refusal, headers) {
    /** @type {unknown} */
    let failure = 'its page answered 500';
    replaceFailure(raw, (status) => {
      if (status !== 500) return undefined;
      this.logFailure(failure);
      return replacementOf(refusal, headers);
    });
    return (error) => {
      failure = error;
      if (!raw.headersSent) raw.statusCode = 500; // or the frameworks would send their error pages with the refusal's status
    };
  }

  /** @param {unknown} error */
  logFailure(error) {
    this.#complain(`\`refusal\` failed: ${error}`);
  }
}

/**
 * @param {Decisions} decisions
 * @param {Record<string, string>} headers
 * @returns {Refusal}
 */
function usualRefusal({decided, retryAfterMs, refusedBy, reason}, headers) {
  if (retryAfterMs >= 0) headers['Retry-After'] = String(Math.max(1, Math.ceil(retryAfterMs / 1000)));
  if (refusedBy) headers['Brigade-Limit'] = refusedBy;
  if (reason) headers['Brigade-Reason'] = reason;
  const isBusy = reason === BUSY || reason === POOL_BUSY;
  const status = (decided || reason) && !isBusy ? 429 : 503; // a local rate gives a reason without a decision
  const body = isBusy ? 'server busy\n' : status === 429 ? 'too many requests\n' : 'no decision\n';
  return {status, type: 'text/plain; charset=utf-8', body};
}

/**
 * @param {Refusal} usual
 * @param {any} body what `refusal` has given
 * @returns {Refusal}
 */
function withBody(usual, body) {
  if (body === undefined || body === null) return usual;
  if (typeof body === 'string') return {...usual, body};
  if (ArrayBuffer.isView(body)) return {...usual, body: Buffer.from(body.buffer, body.byteOffset, body.byteLength)};
  if (typeof body === 'function') return {...usual, page: body};
  if (body instanceof Error) return {...usual, page: () => Promise.reject(body)};
  if (typeof body.pipe === 'function') body.on('error', () => {}); // one that is never sent must not end the process
  if (typeof body.pipe === 'function' || typeof body.getReader === 'function' || isResponse(body)) return {...usual, stream: body};
  return {...usual, type: 'application/json', body: JSON.stringify(body) ?? usual.body};
}

/**
 * @param {Refusal} refusal
 * @param {Record<string, string>} headers
 * @returns {Replacement}
 */
function replacementOf({status, type, body}, headers) {
  return {status, headers: {...headers, 'Content-Type': type}, body};
}

/**
 * Whether it is one of fetch(), by Fastify's test.
 * @param {unknown} body
 */
function isResponse(body) {
  return Object.prototype.toString.call(body) === '[object Response]';
}

exports.Refusals = Refusals;
exports.isResponse = isResponse;
