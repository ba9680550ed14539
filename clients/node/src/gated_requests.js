'use strict';
// Tells the gates before pools which request a checkout belongs to.
const {AsyncLocalStorage} = require('node:async_hooks');
const diagnostics = require('node:diagnostics_channel');
const {setImmediate: nextTurn} = require('node:timers/promises');
const {addressKey} = require('./addresses');
const {visitorOf} = require('./arrivals');
const {Visit} = require('./pool_queue');
const {failInstead, isUpgrade, replaceFailure} = require('./responses');

/** @typedef {import('./reception').Reception} Reception */

const gatedRequests = {
  /** Whether the process has a gate. */
  areWanted: false,
  /** @type {WeakMap<import('node:http').ServerResponse, GatedRequest>} */
  byResponse: new WeakMap(),
  /** @type {AsyncLocalStorage<GatedRequest | undefined>} */
  current: new AsyncLocalStorage(),
  /** @type {Map<string, Reception>} of the first middleware that names each limit */
  receptions: new Map(),
};

// One request, from where it enters, behind however many middlewares.
class GatedRequest {
  /** @type {string | Buffer} the visitor's address, unless `customer` has named one */
  customer;
  priority = '';
  /** @type {Reception | undefined} of the middleware that has counted it, or before that, of its first gate */
  reception;
  isCounted = false;
  isSkipped = false;
  isAsked = false; // who it is
  hadPlace = false;
  isRefused = false; // since it last got a place
  visit = new Visit('', 0, false);
  /** @type {any} the framework's */
  request;
  /** @type {any} Fastify's, which keeps its headers to itself */
  reply;
  #response;
  #bytesBefore;
  /** @type {import('./responses').Replacement | undefined} */
  #answer;

  /**
   * @param {import('node:http').ServerResponse} response
   * @param {any} request the framework's
   */
  static of(response, request) {
    return Object.assign(gatedRequests.byResponse.get(response) ?? new GatedRequest(response), {request});
  }

  /** @param {import('node:http').ServerResponse} response */
  constructor(response) {
    this.#response = response;
    this.customer = addressKey(visitorOf(response.req));
    this.#bytesBefore = isUpgrade(response.req) ? response.socket?.bytesWritten : undefined;
    gatedRequests.byResponse.set(response, this);
    // The socket's events come from outside the request's context, and a body parser may go on from one of them.
    const {req} = response;
    const emit = /** @type {(...parts: unknown[]) => boolean} */ (req.emit);
    req.emit = (/** @type {unknown[]} */ ...parts) => gatedRequests.current.run(this, () => emit.apply(req, parts));
  }

  // No 503 is possible any more. A visitor's leaving does not count, or abandoned requests would go first.
  get isOver() {
    const {headersSent, writableEnded, req, socket} = this.#response;
    // A handshake is written to the socket. express-ws has done that already, and makes up a response without one.
    return headersSent || writableEnded || (isUpgrade(req) && (!socket || socket.bytesWritten !== this.#bytesBefore));
  }

  // No middleware is concerned with it.
  get isExempt() {
    return !this.isCounted && (this.isSkipped || !this.reception);
  }

  // At a limiter, a request without a place is new again, or a quick login would take a whole flood past the order and the refusals.
  renew() {
    if (this.visit.places > 0 || this.visit.tickets.size > 0) return;
    this.visit = new Visit('', 0, false);
    this.hadPlace = false;
  }

  // For a checkout before the limiter. The application's functions get one turn, because they may wait for that very checkout.
  async ask() {
    this.isAsked = true;
    await Promise.race([Promise.resolve().then(() => this.reception?.anticipate(this)), nextTurn()]);
  }

  /**
   * Prepares the answer that replaces a failure of the handler. Only the first call waits for it, since `refusal` may be refused too.
   * @param {string} limit
   */
  async refuse(limit) {
    this.isRefused = true;
    if (this.#answer || !this.reception) return;
    replaceFailure(this.#response, () => (this.isRefused ? this.#answer : undefined));
    await this.reception.refusals.atGate(this.request, limit, (answer) => {
      this.#answer = answer;
    });
  }

  // For a refused request whose handler may never answer.
  answer() {
    failInstead(this.#response, this.reply?.getHeaders() ?? {});
  }
}

// From now on a request is known as it enters, since a login before the limiter may make its first checkout.
function wantRequests() {
  if (gatedRequests.areWanted) return;
  gatedRequests.areWanted = true;
  // The context stays with the connection, until the next request on it brings its own.
  diagnostics.subscribe('http.server.request.start', (/** @type {any} */ {request, response}) =>
    gatedRequests.current.enterWith(GatedRequest.of(response, request)));
}

/**
 * Runs what follows a middleware as part of its own request, and of no other.
 * @param {import('node:http').ServerResponse} response
 * @param {() => void} next
 */
function proceed(response, next) {
  return gatedRequests.areWanted ? gatedRequests.current.run(gatedRequests.byResponse.get(response), next) : next();
}

exports.GatedRequest = GatedRequest;
exports.gatedRequests = gatedRequests;
exports.proceed = proceed;
exports.wantRequests = wantRequests;
