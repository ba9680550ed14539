'use strict';
// A hook for Fastify. middleware.d.ts explains its options.
//   app.addHook('onRequest', rateLimit({client, limit: 'web', key: (request) => addressKey(request.ip)}));
const {Gate, RouteGate} = require('./gate');
const {proceed} = require('./gated_requests');

/** @param {import('./middleware').Options} options */
function rateLimit(options) {
  return hookOf(new Gate(options));
}

/** @param {import('./middleware').Options} options */
function routeLimit(options) {
  return hookOf(new RouteGate(options));
}

/** @param {Gate} gate */
function hookOf(gate) {
  // After an async hook, Fastify would go on to the handler if the visitor left before the refusal was sent.
  return (/** @type {any} */ request, /** @type {any} */ reply, /** @type {(error?: unknown) => void} */ done) => {
    gate.judge(request, reply, reply.raw).then(async ({headers, refusal, isOver}) => {
      reply.headers(headers);
      if (!refusal || reply.sent || reply.raw.headersSent) return !refusal && !isOver;
      reply.code(refusal.status);
      const page = refusal.handler ? await refusal.handler(request, reply) : undefined; // as a route's, it may return its body
      if (!refusal.handler) reply.type(refusal.type).send(refusal.body);
      else if (page !== undefined && !reply.sent) reply.send(page);
      return false;
    }).then((passes) => passes && proceed(reply.raw, done), done);
  };
}

module.exports = {rateLimit, routeLimit};
