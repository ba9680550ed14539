'use strict';
// Lets an application's own `acquire` decide for a middleware: that of a subclass, a wrapper, a patch or a stub.
const {ARRIVAL} = require('./arrivals');
const {TRAITS} = require('./limits');
const {REFUNDABLE} = require('./refunds');

/**
 * @typedef {import('./client').Client} Client
 * @typedef {import('./client').Decisions} Decisions
 */

// The methods of Client. client.js adds them before an application can patch them.
const SHIPPED = new WeakSet();

/**
 * A client that has its own `acquireAll` too is asked by that.
 * @param {Client} client
 * @param {Parameters<Client['acquireAll']>[0][number]} request
 * @returns {Promise<Decisions>}
 */
async function acquireOne(client, request) {
  if (!client.acquire || (SHIPPED.has(client.acquire) && client.acquireAll)) return client.acquireAll([request]);
  // As it is defined: a proxy may wrap each method that it hands out.
  const all = (Object.hasOwn(client, 'acquireAll') ? client : Object.getPrototypeOf(client))?.acquireAll;
  // A mock has every method, but only those that its test has set up give an answer.
  const answer = all && !SHIPPED.has(all) && await client.acquireAll([request]);
  const options = {key: request.key, ...(request.reserve && {reserve: true}), ...(ARRIVAL in request && {[ARRIVAL]: request[ARRIVAL]}),
    ...(REFUNDABLE in request && {[REFUNDABLE]: true}), [TRAITS]: true};
  return answer || asDecisions(request.limit, await client.acquire(request.limit, options));
}

/**
 * @param {string} limit
 * @param {import('./client').Decision} one
 * @returns {Decisions}
 */
function asDecisions(limit, one) {
  const {decided, admitted, retryAfterMs, reason = null} = one;
  return {decided, admitted, retryAfterMs, refusedBy: (decided || reason) && !admitted ? limit : null, reason,
    results: decided === false && !one.call ? [] : [one], headers: {}};
}

module.exports = {SHIPPED, acquireOne};
