'use strict';
// Middleware for Express. middleware.d.ts explains its options.
//   app.use(rateLimit({client, limit: 'web', key: (req) => addressKey(req.ip)}));
const {Gate, RouteGate} = require('./gate');

function rateLimit(options) {
  return middlewareOf(new Gate(options));
}

function routeLimit(options) {
  return middlewareOf(new RouteGate(options));
}

function middlewareOf(gate) {
  return async (req, res, next) => {
    let verdict;
    try {
      verdict = await gate.judge(req, res, res);
    } catch (error) {
      return next(error);
    }
    const {headers, refusal} = verdict;
    if (!res.headersSent) Object.entries(headers).forEach(([name, value]) => res.set(name, value));
    return refusal ? res.status(refusal.status).type(refusal.type).send(refusal.body) : next();
  };
}

module.exports = {rateLimit, routeLimit};
