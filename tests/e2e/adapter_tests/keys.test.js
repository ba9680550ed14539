'use strict';
// Keys and costs of the Node client and its Express middleware.
const assert = require('node:assert/strict');
const {test} = require('node:test');
const {RequestError} = require('../../../clients/node');
const {rateLimit} = require('../../../clients/node/src/express');
const {captureWarnings, newClient, serve} = require('./support');

const client = newClient();
const users = (...names) => names.map((user) => ({user}));

test('spends what the other languages spend', async () => {
  for (const key of [Buffer.from([0xff, 0xfe]), 'é'.repeat(40_000)]) assert((await client.acquire('shared', {key})).admitted);
  for (const [i, cost] of JSON.parse(process.env.TEST_COSTS).entries()) {
    assert((await client.acquire('costs', {key: `node/acquire/${i}`, cost})).admitted);
    assert((await client.acquire('costs', {key: `node/charge/${i}`, cost, charge: true})).admitted);
    const reserved = await client.acquire('costs', {key: `node/settle/${i}`, cost: 5.5 + 1e-8, reserve: true});
    assert((await client.settle(reserved, cost)).settled);
  }
});

test('invalid costs are errors', async () => {
  for (const cost of [-1, -0.5, -1e-9, NaN, Infinity, 1e13, 1e30]) {
    await assert.rejects(client.acquire('two', {key: 'node invalid', cost}), RequestError);
  }
});

test('a key has the bucket of its text', async () => {
  for (const [key, text] of [[Buffer.from('js-buffer'), 'js-buffer'], [new TextEncoder().encode('js-array'), 'js-array'],
    [4712, '4712'], [4713n, '4713'], [{toString: () => 'js-named'}, 'js-named'], [['js', 1], 'js,1']]) {
    await client.acquire('two', {key});
    assert.equal((await client.peek('two', {key: text})).remaining, 1, text);
  }
});

test('a record is no key, and its error names only the type', async () => {
  class User {
    hash = 'secret';

    constructor(text) {
      this.toString = () => text;
    }
  }
  for (const key of [new Date(0), new URL('https://a.example/?search=1'), '{a: 1}', ['a', 1], new User('YQ=='), new User('CN=ann')]) {
    assert((await client.peek('two', {key})).admitted);
  }
  for (const key of [new User('{ name: ann, hash: secret }'), ['a', new User('User(hash=secret)')]]) {
    await assert.rejects(client.acquire('two', {key}), ({message, status}) => /type User is not a key/.test(message) && !/secret/.test(message) && status === 500);
  }
});

test('objects without text are no keys', async () => {
  for (const key of [{}, Object.create(null), Promise.resolve('a'), () => 'a', new Map(), ['a', [{}]]]) {
    await assert.rejects(client.acquire('two', {key}), TypeError);
    await assert.rejects(client.acquire('two', {key: 'a', id: key}), TypeError);
    await assert.rejects(client.throttle(key, 1, 1, 1), TypeError);
  }
});

test('an async key function is awaited', async (t) => {
  const post = await serve(t, rateLimit({client, limit: 'two', key: async (req) => `js async ${req.body.user}`}));
  assert.deepEqual(await post(...users(1, 1, 1, 2, 3, 4)), [200, 200, 429, 200, 200, 200]);
});

test('no key that a visitor sends passes a limit, or is a 500', async (t) => {
  const post = await serve(t, rateLimit({client, limit: 'two', key: (req) => req.body.user}));
  for (const user of ['js'.repeat(150_000), 'js'.repeat(150_001), 'js\ud800']) {
    assert.deepEqual(await post(...users(user, user, user)), [200, 200, 429]);
  }
  assert.deepEqual((await post(...users(null, null, null, '', [], ['']))).slice(2), [429, 429, 429, 429]);
  assert.deepEqual(await post(...users({}, {toString: 1}, [{}])), [400, 400, 400]);
});

test('a forbidden key is refused', async (t) => {
  t.mock.method(console, 'error', () => {});
  const restricted = newClient({token: process.env.TEST_EU_TOKEN});
  const post = await serve(t, rateLimit({client: restricted, limit: 'two', key: (req) => req.body.user}));
  assert.deepEqual(await post(...users('eu:js', `eu:${'js'.repeat(40_000)}`, 'us:1', null)), [200, 200, 429, 429]);
});

test('an unknown limit follows `undecided`, and its refusal is free', async (t) => {
  const {mock} = t.mock.method(console, 'error', () => {});
  for (const [undecided, statuses, left] of [['admit', [200, 200, 429], 0], ['refuse', [503, 503, 503], 2]]) {
    const [key, own] = [`js unknown ${undecided}`, newClient({undecided})];
    const post = await serve(t, rateLimit({client: own, limits: ['two', 'typo'].map((name) => ({name, key: () => key}))}));
    assert.deepEqual(await post({}, {}, {}), statuses);
    assert.equal((await client.peek('two', {key})).remaining, left);
    await own.close();
  }
  assert.match(mock.calls[0].arguments[0], /\(limit typo\)/);
});

test('the middleware names an unknown option, and throws if the limit would not hold without it', (t) => {
  const [warnings, key] = [captureWarnings(t), () => 'a'];
  rateLimit({client, limit: 'two', key, keyPrefix: 'a', message: 'slow down'});
  rateLimit({client, limits: [{name: 'two', key, cost: 2, used: () => 1}, {name: 'all', note: 'a'}]});
  assert.match(warnings(), /keyPrefix[^]*message/);
  for (const options of [{limit: 'two', keyGenerator: key}, {limits: [{name: 'two', keyGenerator: key}]}, {limit: 'two', key, cost: 2}]) {
    assert.throws(() => rateLimit({client, ...options}), /keyGenerator|cost/);
  }
  assert.throws(() => rateLimit({client, limits: [{limit: 'two', key}]}), /needs a name/);
});
