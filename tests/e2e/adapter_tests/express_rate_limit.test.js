'use strict';
// The store for express-rate-limit.
const assert = require('node:assert/strict');
const {spawnSync} = require('node:child_process');
const {randomUUID} = require('node:crypto');
const {once} = require('node:events');
const {createServer} = require('node:net');
const {test} = require('node:test');
const {setTimeout: sleep} = require('node:timers/promises');
const {rateLimit} = require('express-rate-limit');
const {Client} = require('../../../clients/node');
const {BrigadeStore} = require('../../../clients/node/src/express_rate_limit');
const {captureWarnings, clientWithoutNodes, newClient, serve} = require('./support');

const DAY_MS = 86_400_000;
const client = newClient();
const thrice = (user = 'me') => [{user}, {user}, {user}];

function limiter(options, asked = client, prefix = randomUUID()) {
  return rateLimit({windowMs: DAY_MS, validate: false, standardHeaders: 'draft-8', keyGenerator: async (req) => req.body.user,
    store: new BrigadeStore(asked, {prefix}), ...options});
}

test('every limit admits what the memory store admits', async (t) => {
  for (const limit of [0, -1, 0.5, 2, 2.5, '2', 1e15, Number.MAX_VALUE, Infinity]) {
    const [ours, theirs] = [await serve(t, limiter({limit})), await serve(t, limiter({limit, store: undefined}))];
    assert.deepEqual(await ours(...thrice()), await theirs(...thrice()), `limit: ${limit}`);
  }
});

test('a window that never ends', async (t) => {
  for (const windowMs of [1e15, Infinity]) {
    const post = await serve(t, limiter({limit: 2, windowMs}));
    assert.deepEqual(await post(...thrice()), [200, 200, 429]);
  }
});

test('a window need not be whole seconds', async (t) => {
  for (const [limit, windowMs] of [[2, 100], [2, 100 / 3], [20, 1001]]) {
    const post = await serve(t, limiter({limit, windowMs}));
    const begun = performance.now();
    const statuses = await post(...Array(limit + 10).fill({user: 'me'}));
    const admitted = statuses.filter((status) => status === 200).length;
    assert(admitted >= limit && admitted <= limit * (1 + (performance.now() - begun) / windowMs), `${admitted} were admitted`);
    for (let i = 0; i < 6; i++) {
      await sleep(1.1 * windowMs / limit + 1);
      assert.deepEqual(await post({user: 'me'}), [200], `windowMs: ${windowMs}`);
    }
  }
});

test('counts in a declared sliding window', async (t) => {
  const store = new BrigadeStore(client, {prefix: randomUUID(), declared: 'sliding'});
  assert.deepEqual(await (await serve(t, limiter({limit: 2, store})))(...thrice()), [200, 200, 429]);
  for (const {resetTime} of [await store.increment('me'), await store.get('me')]) assert(resetTime - Date.now() > 0.9 * DAY_MS);
  assert.equal((await store.get('you')).totalHits, 0);
});

test('keeps the bucket of earlier releases', async (t) => {
  await (await serve(t, limiter({limit: 5}, client, 'old:')))({user: 'me'});
  assert.equal((await client.throttle('old:me', 4, 5, 86_400, 0)).remaining, 4);
});

test('no key that a visitor sends passes a limit, or is a 500', async (t) => {
  captureWarnings(t);
  for (const passOnStoreError of [false, true]) {
    const options = {limit: 2, passOnStoreError, standardHeaders: false};
    const post = await serve(t, limiter(options));
    for (const user of ['x'.repeat(300_000), '', null]) assert.deepEqual(await post(...thrice(user)), [200, 200, 429]);
    assert.deepEqual(await post({user: {}}), [passOnStoreError ? 429 : 400]);
    const restricted = await serve(t, limiter(options, newClient({token: process.env.TEST_EU_TOKEN}), ''));
    assert.deepEqual(await restricted({user: 'eu:1'}, {user: 'us:1'}), [200, 429]);
  }
});

test('no decision is an error of the store, unless the client has an answer', async (t) => {
  t.mock.method(console, 'error', () => {});
  for (const [passOnStoreError, undecided, status] of [[false, undefined, 500], [true, undefined, 200], [false, 'admit', 200],
    [false, 'refuse', 429], [true, 'refuse', 200]]) {
    for (const declared of [undefined, 'sliding']) {
      const store = new BrigadeStore(clientWithoutNodes({undecided}), {declared});
      assert.deepEqual(await (await serve(t, limiter({limit: 2, passOnStoreError, store})))({user: 'me'}), [status]);
    }
  }
  const store = new BrigadeStore(clientWithoutNodes({localRates: {sliding: '2/d'}}), {declared: 'sliding'});
  assert.deepEqual(await (await serve(t, limiter({limit: 2, store})))(...thrice()), [200, 200, 429]);
});

test('waits as long as an election takes', async (t) => {
  const silent = createServer((socket) => socket.unref()).listen(0, '127.0.0.1');
  t.after(() => silent.close());
  await once(silent, 'listening');
  const [store, begun] = [new BrigadeStore(new Client(`127.0.0.1:${silent.address().port}`)), performance.now()];
  limiter({limit: 2, store});
  await assert.rejects(store.increment('me'), /no node decided/);
  assert(performance.now() - begun > 2000);
  assert.equal(store.client.timeoutMs, 80);
  await store.client.close();
});

test('names what it cannot honour', (t) => {
  const warnings = captureWarnings(t);
  limiter({limit: 2, windowMs: 250});
  assert.equal(warnings(), '');
  limiter({limit: 2, windowMs: 0, store: new BrigadeStore(client, {resetExpiryOnChange: true})});
  for (const name of [/windowMs/, /resetExpiryOnChange/]) assert.match(warnings(), name);
});

test('a limit that is no number stops the program', () => {
  const {status, stderr} = spawnSync(process.execPath, ['-e', `const {BrigadeStore} = require('../../../clients/node/src/express_rate_limit');
    require('express-rate-limit').rateLimit({limit: Number(undefined), store: new BrigadeStore(require('./support').newClient())});`], {encoding: 'utf8'});
  assert.equal(status, 1);
  assert.match(stderr, /limit must be a number/);
});
