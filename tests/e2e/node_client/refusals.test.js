'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const {createReadStream} = require('node:fs');
const {Readable} = require('node:stream');
const {test} = require('node:test');
const {newClient} = require('../adapter_tests/support');

const [USUAL, OWN] = ['too many requests\n', 'slow down'];
const MISSING = `${__filename}.missing`;
const known = () => Object.assign(new Error(OWN), {isKnown: true});
const fail = () => JSON.parse('');

// What `refusal` is, and the body that the visitor gets.
/** @typedef {Record<string, [() => unknown, string]>} Forms */
/** @type {Forms} */
const COMMON = {
  'bytes': [() => new TextEncoder().encode(OWN), OWN],
  'an error': [known, OWN],
  'a rejection': [() => Promise.reject(known()), OWN],
  'a failure': [fail, USUAL],
  'a value that JSON cannot hold': [() => ({tokens: 1n}), USUAL],
  'a page that fails': [() => fail, USUAL],
};
/** @type {Forms} */
const EXPRESS = {
  'a page that passes an error on': [() => (/** @type {any[]} */ ...[, , next]) => next(known()), OWN],
  'a page without its template': [() => (/** @type {any[]} */ ...[, res]) => res.render('missing.js'), USUAL],
  'a page without its file': [() => (/** @type {any[]} */ ...[, res]) => res.sendFile(MISSING), USUAL],
  'a stream': [() => createReadStream(MISSING), USUAL],
};
/** @type {Forms} */
const FASTIFY = {
  'a stream': [() => Readable.from([OWN]), OWN],
  'a stream that fails': [() => createReadStream(MISSING), USUAL],
  'a web stream': [() => new Response(OWN).body, OWN],
  'a Response': [() => new Response(OWN), OWN],
};

/**
 * Returns the status and the body of a refusal, which must have its headers.
 * @param {import('node:test').TestContext} t
 * @param {string} framework
 * @param {() => unknown} refusal
 * @param {boolean} hasErrorHandler
 */
async function refused(t, framework, refusal, hasErrorHandler) {
  const {rateLimit} = require(`../../../clients/node/src/${framework.replace('4', '')}`);
  const [app, limiter] = [require(framework)(), rateLimit({client, limit: 'once', key: () => `${t.name} ${hasErrorHandler}`, refusal})];
  const answer = (/** @type {any} */ error, /** @type {any} */ response) => response.status(error.isKnown ? 429 : 500).send(error.message);
  if (framework === 'fastify') app.addHook('onRequest', limiter);
  else app.engine('js', () => {}).use(limiter);
  app.get('/', (/** @type {any[]} */ ...[, response]) => response.send('served'));
  if (hasErrorHandler && framework === 'fastify') app.setErrorHandler((/** @type {any[]} */ ...[error, , reply]) => answer(error, reply));
  else if (hasErrorHandler) app.use((error, req, res, next) => (res.headersSent ? next(error) : answer(error, res)));
  const started = await app.listen({port: 0, host: '127.0.0.1'});
  const server = app.server ?? started;
  t.after(() => server.close().closeAllConnections());
  if (!server.listening) await once(server, 'listening');
  const url = `http://127.0.0.1:${server.address().port}/`;
  assert.equal(await (await fetch(url)).text(), 'served');
  const response = await fetch(url);
  assert.deepEqual(['Retry-After', 'RateLimit', 'Brigade-Limit'].filter((name) => !response.headers.has(name)), []);
  return [response.status, await response.text()];
}

const client = newClient();
for (const [framework, forms] of Object.entries({express: EXPRESS, express4: EXPRESS, fastify: FASTIFY})) {
  for (const [name, [refusal, body]] of Object.entries({...COMMON, ...forms})) {
    test(`${framework}: refusal gives ${name}`, {timeout: 60_000}, async (t) => {
      const {mock} = t.mock.method(console, 'error', () => {});
      for (const hasErrorHandler of body === USUAL ? [true, false] : [true]) {
        mock.resetCalls();
        assert.deepEqual(await refused(t, framework, refusal, hasErrorHandler), [429, body]);
        assert.equal(mock.calls.some((call) => String(call.arguments[0]).includes('`refusal` failed')), body === USUAL);
      }
    });
  }

  test(`${framework}: no page lets a refused request through`, {timeout: 60_000}, async (t) => {
    t.mock.method(console, 'error', () => {});
    const page = (/** @type {any[]} */ ...[, , next]) => (next ? next() : Promise.reject());
    assert.deepEqual(await refused(t, framework, () => page, false), [429, USUAL]);
  });
}
