'use strict';
// Middleware for Express. middleware.d.ts explains its options.
//   app.use(rateLimit({client, limit: 'web', key: (req) => addressKey(req.ip)}));
const {Gate} = require('./gate');

function rateLimit(options) {
  const gate = new Gate(options);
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

module.exports = {rateLimit};
