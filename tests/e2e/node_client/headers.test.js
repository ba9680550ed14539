'use strict';
// X-RateLimit-*, and limits that have their own set or no headers.
const assert = require('node:assert/strict');
const {once} = require('node:events');
const http2 = require('node:http2');
const {test} = require('node:test');
const {newClient} = require('../adapter_tests/support');
const {FRAMEWORKS, PATIENT, rawOf, site} = require('./support');

const client = newClient();
const setOf = ({headers}, suffix = '') => ['Limit', 'Remaining', 'Reset'].map((name) => headers.get(`X-RateLimit-${name}${suffix}`));
const hello = (request, response) => response.send('hello');
const upstream = (left) => ({'X-RateLimit-Limit': '5000', ...(left && {'x-ratelimit-remaining': left})});

// How a handler passes on its upstream's headers.
const FORMS = {
  'the framework': (response, headers) => (response.headers ?? response.set).call(response, headers).send('hello'),
  'an object': (response, headers) => rawOf(response).writeHead(200, 'Fine', headers).end(),
  'a list': (response, headers) => rawOf(response).writeHead(200, Object.entries(headers).flat()).end(),
  'pairs': (response, headers) => rawOf(response).writeHead(200, Object.entries(headers)).end(),
};

for (const framework of FRAMEWORKS) {
  for (const [form, send] of Object.entries(FORMS)) {
    for (const serverless of [false, true]) {
      test(`${framework}: the whole set with the fewest left wins, by ${form}, serverless ${serverless}`, PATIENT, async (t) => {
        const visit = await site(t, framework, {client, serverless, headers: false, xRateLimit: true, limit: 'quota', key: () => t.name},
          ({query}, response) => void send(response, upstream(query.left)));
        for (const [i, left] of ['4321', 'many', '1, 2', ''].entries()) {
          assert.match(setOf(await visit(`left=${left}`)).join(' '), RegExp(`^100 ${99 - i} \\d+$`));
        }
        assert.deepEqual(setOf(await visit('left=3')), ['5000', '3', null]);
      });
    }
  }

  test(`${framework}: other repeated headers stay`, PATIENT, async (t) => {
    const visit = await site(t, framework, {client, xRateLimit: true, limit: 'quota', key: () => t.name},
      (request, response) => void rawOf(response).writeHead(200, ['Set-Cookie', 'a=1', 'X-RateLimit-Remaining', '500', 'Set-Cookie', 'b=2']).end());
    const response = await visit();
    assert.deepEqual([response.headers.getSetCookie(), setOf(response)[1]], [['a=1', 'b=2'], '99']);
  });

  test(`${framework}: a refusal's own set wins, and Reset can be a Unix time`, PATIENT, async (t) => {
    const common = {client, xRateLimit: 'unix'};
    const refusal = () => (request, response) => void FORMS['the framework'](response, upstream('0'));
    const visit = await site(t, framework, {...common, limits: [{name: 'quota', key: () => t.name, cost: 45}]}, hello,
      {...common, refusal, limits: [{name: 'bill', key: () => t.name, cost: 60}]});
    assert.equal(setOf(await visit())[1], '40');
    const [before, refused, after] = [Date.now(), await visit(), Date.now()];
    const [size, left, reset] = setOf(refused);
    const decidedAt = 1000 * (reset - refused.headers.get('Retry-After'));
    assert.deepEqual([refused.status, size, left], [429, '100', '40']);
    assert.ok(decidedAt >= before && decidedAt < after + 1000, reset);
  });

  test(`${framework}: limits with a suffix share a set of their own`, PATIENT, async (t) => {
    const key = () => t.name;
    const limits = [{name: 'quota', key}, {name: 'bill', key, cost: 5, suffix: '-tokens'}, {name: 'words', key, cost: 10, suffix: '-Tokens'}];
    for (const [xRateLimit, wanted] of [[true, ['99', '90']], [false, [null, '80']]]) {
      const visit = await site(t, framework, {client, limits, xRateLimit},
        (request, response) => response.header('X-RateLimit-Remaining-tokens', '95').send('hello'));
      const response = await visit();
      assert.deepEqual([setOf(response)[1], setOf(response, '-tokens')[1]], wanted);
      assert.match(response.headers.get('RateLimit'), /^"quota";.*, "bill";.*, "words";/);
    }
  });

  test(`${framework}: a limit without headers shows only in its refusal`, PATIENT, async (t) => {
    const [key, hidden] = [() => t.name, {name: 'once', key: () => t.name, headers: false}];
    const visit = await site(t, framework, {client, xRateLimit: true, limits: [hidden, {name: 'quota', key}]}, hello);
    for (const status of [200, 429]) {
      const response = await visit();
      assert.deepEqual([response.status, setOf(response)[0]], [status, '100']);
      for (const name of ['RateLimit', 'RateLimit-Policy']) assert.match(response.headers.get(name), /^"quota";[^,]*$/);
    }
    const {headers} = await (await site(t, framework, {client, xRateLimit: true, limits: [hidden]}, hello))();
    assert.deepEqual([...headers.keys()].filter((name) => /limit|retry|brigade/.test(name)), ['brigade-limit', 'brigade-reason', 'retry-after']);
  });

  test(`${framework}: a wrong suffix is an error`, () => {
    const {rateLimit} = require(`../../../clients/node/src/${framework}`);
    for (const suffix of ['', '-', 'tokens', '-a b', '-a\n', `-${'a'.repeat(33)}`]) {
      assert.throws(() => rateLimit({client, limits: [{name: 'quota', suffix}]}), /expected a suffix/);
    }
  });
}

test('a response over HTTP/2 has one set', PATIENT, async (t) => {
  const {rateLimit} = require('../../../clients/node/src/fastify');
  const app = require('fastify')({http2: true}).addHook('onRequest', rateLimit({client, xRateLimit: true, limit: 'quota', key: () => t.name}))
    .get('/raw', (request, reply) => void rawOf(reply).end('hello')).get('/', (request, reply) => reply.headers(upstream('4321')).send('hello'));
  const session = http2.connect(await app.listen({port: 0, host: '127.0.0.1'}));
  t.after(() => session.close() ?? app.close());
  for (const [path, left] of [['/', '99'], ['/raw', '98']]) {
    const [headers] = await once(session.request({':path': path}).resume(), 'response');
    assert.equal(headers['x-ratelimit-remaining'], left);
  }
});
