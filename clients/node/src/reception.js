'use strict';
// What a middleware tells the gates before pools about a request: its customer, its class, and whether it is skipped.
const {isSkipped} = require('./exemptions');
const {GatedRequest, gatedRequests} = require('./gated_requests');
const {keyWord} = require('./keys');

/** @typedef {import('./middleware').Options} Options */

class Reception {
  #limits;
  #skip;
  #customer;
  #complain;

  /**
   * @param {{limits: import('./middleware').Limit[], skip: NonNullable<Options['skip']>, customer: Options['customer']}} options
   * @param {import('./refusals').Refusals} refusals
   * @param {(what: string) => void} complain
   */
  constructor({limits, skip, customer}, refusals, complain) {
    this.#limits = limits;
    this.#skip = skip;
    this.#customer = customer;
    this.refusals = refusals;
    this.#complain = complain;
    for (const {name} of limits) gatedRequests.receptions.getOrInsert(name, this);
  }

  /**
   * For a request that the middleware counts. A later middleware may know its customer or its class better.
   * @param {any} request
   * @param {import('node:http').ServerResponse} raw
   * @param {string | undefined} priority
   */
  async introduce(request, raw, priority) {
    const gated = GatedRequest.of(raw, request);
    if (!gated.isCounted) Object.assign(gated, {reception: this, priority: ''}); // a class from before the login was a guess
    gated.isCounted = gated.isAsked = true;
    gated.priority = String(priority ?? gated.priority);
    try {
      gated.customer = await gatedRequests.current.run(gated, () => this.#customerOf(request)) || gated.customer;
    } catch (error) {
      if (gated.isRefused) throw error;
      this.#complain(`\`customer\` failed, so the address counts: ${error}`);
    }
    gated.renew();
  }

  /** @param {import('node:http').ServerResponse} raw of a request that the middleware does not count */
  skip(raw) {
    const gated = gatedRequests.byResponse.get(raw);
    if (gated) gated.isSkipped = true;
  }

  /**
   * For a request that has not reached the middleware. Its functions may well fail before the login has ended.
   * @param {GatedRequest} gated
   */
  anticipate(gated) {
    const {request} = gated;
    const note = (/** @type {Partial<GatedRequest>} */ facts) => gated.isCounted || Object.assign(gated, facts);
    return Promise.allSettled([
      this.#skips(request).then((skips) => skips && note({isSkipped: true})),
      this.#customerOf(request).then((customer) => customer && note({customer})),
      this.#priorityOf(request).then((priority) => note({priority})),
    ]);
  }

  /** @param {any} request */
  async #skips(request) {
    return await isSkipped(this.#skip, request) || (await Promise.all(this.#limits.map(({skip = []}) => isSkipped(skip, request)))).every(Boolean);
  }

  /** @param {any} request */
  async #customerOf(request) {
    const word = keyWord(await this.#customer?.(request) || '');
    return word.length > 0 ? word : '';
  }

  /** @param {any} request */
  async #priorityOf(request) {
    for (const {priority, skip = []} of this.#limits) {
      const name = priority && !(await isSkipped(skip, request)) && (typeof priority === 'function' ? await priority(request) : priority);
      if (name) return String(name);
    }
    return '';
  }
}

exports.Reception = Reception;
