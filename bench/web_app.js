'use strict';
// The Express application of row 51, with the variables of web_app.py: web_app.js HOST PORT
const {SIDE, ADDRESSES = '', LIMITS = ''} = process.env;
const limits = Object.entries(JSON.parse(LIMITS));
const key = (/** @type {any} */ req) => req.headers['x-customer'];
const app = require('express')();

if (SIDE === 'redis') {
  const redis = new (require('ioredis'))(ADDRESSES);
  for (const [prefix, [limit, seconds]] of limits) {
    const store = new (require('rate-limit-redis').RedisStore)({prefix, sendCommand: redis.call.bind(redis)});
    app.use(require('express-rate-limit').rateLimit({limit, windowMs: 1000 * seconds, keyGenerator: key, store}));
  }
} else if (SIDE === 'brigade') {
  const client = new (require('../clients/node/src/client').Client)(ADDRESSES, {timeoutMs: 30_000});
  app.use(require('../clients/node/src/express').rateLimit({client, limits: limits.map(([name]) => ({name, key}))}));
}
app.get('/items/:number', (/** @type {any} */ req, /** @type {any} */ res) => res.json({number: Number(req.params.number)}));
app.listen(Number(process.argv[3]), process.argv[2]).keepAliveTimeout = 600_000;
