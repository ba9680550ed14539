'use strict';
// A hook for Fastify. middleware.d.ts explains its options.
//   app.addHook('onRequest', rateLimit({client, limit: 'web', key: (request) => addressKey(request.ip)}));
const {Gate} = require('./gate');

/** @param {import('./middleware').Options} options */
function rateLimit(options) {
  const gate = new Gate(options);
  return async (/** @type {any} */ request, /** @type {any} */ reply) => {
    const {headers, refusal} = await gate.judge(request, reply, reply.raw);
    reply.headers(headers);
    return refusal && reply.code(refusal.status).type(refusal.type).send(refusal.body);
  };
}

module.exports = {rateLimit};
