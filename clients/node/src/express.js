'use strict';
// Middleware for Express. `key` is given the request and says who is limited, for a limit with `per: key`. It may be async:
//   app.use(rateLimit({client, limit: 'web', key: (req) => addressKey(req.ip)}));
// `graceMs`: how long a handler whose visitor has left keeps its slot without answering.
const {RequestError} = require('./client');
const {forbidsKey, keyWord} = require('./keys');
const {watchResponse} = require('./responses');
const {Warnings} = require('./warnings');

const SAID_AGAIN_AFTER_MS = 60_000;

function rateLimit({client, limit, key, graceMs = 2000, ...others}) {
  new Warnings(`rateLimit (${limit})`).ignored(others);
  let said = -Infinity;

  // A limit that somebody deleted must not take the whole site down. A forbidden key must not get a visitor in.
  function undecided(error) {
    if (!(error instanceof RequestError)) throw error;
    if (performance.now() - said > SAID_AGAIN_AFTER_MS) {
      said = performance.now();
      console.error(`brigade: limit ${limit}: ${error.message}`);
    }
    return forbidsKey(error) ? {decided: true, admitted: false, retryAfterMs: -2} : client.undecided();
  }

  // Visitors without a key share one: without any the limit could not count them.
  async function keyOf(req) {
    const word = keyWord((await key(req)) || '-');
    return word.length > 0 ? word : '-';
  }

  return async (req, res, next) => {
    let decision;
    try {
      decision = await client.acquire(limit, {key: key && await keyOf(req)}).catch(undecided);
    } catch (error) {
      return next(error);
    }
    if (decision.admitted) {
      if (decision.reservation || decision.wantsReport) watchResponse(res, graceMs, client.begin(limit, decision));
      return next();
    }
    res.type('text/plain');
    if (!decision.decided) return res.status(503).send('no decision\n');
    if (decision.retryAfterMs >= 0) res.set('Retry-After', String(Math.max(1, Math.ceil(decision.retryAfterMs / 1000))));
    return res.status(429).send('too many requests\n');
  };
}

module.exports = {rateLimit};
