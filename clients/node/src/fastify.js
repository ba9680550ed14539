'use strict';
// A hook for Fastify. middleware.d.ts explains its options.
//   app.addHook('onRequest', rateLimit({client, limit: 'web', key: (request) => addressKey(request.ip)}));
const diagnostics = require('node:diagnostics_channel');
const {Gate, RouteGate} = require('./gate');
const {GatedRequest, gatedRequests, proceed} = require('./gated_requests');
const {noteRefusal} = require('./pool_busy');
const {isResponse} = require('./refusals');
const {setUsed} = require('./tracking');

// A hook before the limiter may reach a gate. Node announces only its own request, and none over HTTP/2, for a WebSocket or from inject().
diagnostics.subscribe('fastify.initialization', (/** @type {any} */ {fastify}) => {
  fastify.addHook('onRequest', (/** @type {any} */ request, /** @type {any} */ reply, /** @type {() => void} */ done) => {
    note(request, reply);
    proceed(reply.raw, done);
  });
  fastify.addHook('onError', (/** @type {any[]} */ ...[, reply, error, done]) => {
    proceed(reply.raw, () => noteRefusal(error));
    done();
  });
});

/** @param {import('./middleware').Options} options */
function rateLimit(options) {
  return hookOf(new Gate(options));
}

/** @param {import('./middleware').Options} options */
function routeLimit(options) {
  return hookOf(new RouteGate(options));
}

/**
 * @param {any} request
 * @param {any} reply
 */
function note(request, reply) {
  if (gatedRequests.areWanted) GatedRequest.of(reply.raw, request).reply = reply;
}

/** @param {Gate} gate */
function hookOf(gate) {
  // After an async hook, Fastify would go on to the handler if the visitor left before the refusal was sent.
  return (/** @type {any} */ request, /** @type {any} */ reply, /** @type {(error?: unknown) => void} */ done) => {
    note(request, reply);
    gate.judge(request, reply, reply.raw).then(async ({headers, refusal, isOver}) => {
      reply.headers(headers);
      if (!refusal || reply.sent || reply.raw.headersSent) return !refusal && !isOver;
      reply.code(refusal.status);
      if (refusal.page || refusal.stream) await sendPage(refusal, request, reply, gate.refusals.watchPage(reply.raw, refusal, headers));
      else reply.type(refusal.type).send(refusal.body);
      return false;
    }).then((passes) => passes && proceed(reply.raw, done), done);
  };
}

/**
 * @param {import('./refusals').Refusal} refusal
 * @param {any} request
 * @param {any} reply
 * @param {(error: unknown) => void} noteFailure
 */
async function sendPage({status, page, stream}, request, reply, noteFailure) {
  try {
    const body = stream ?? await page?.(request, reply); // as a route's handler, a page may return its body
    if (body === undefined || reply.sent) return;
    if (typeof body?.pipe === 'function') body.on('error', noteFailure);
    // A Response has the status 200 unless it was given another.
    reply.send(isResponse(body) && body.status === 200 ? new Response(body.body, {status, headers: body.headers}) : body);
  } catch (error) {
    noteFailure(error);
    throw error || new Error(String(error)); // without an error, Fastify would go on to the handler
  }
}

module.exports = {rateLimit, routeLimit, setUsed};
