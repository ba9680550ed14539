'use strict';
// Bills and local rates while no node decides.
const assert = require('node:assert/strict');
const {test} = require('node:test');
const {Window} = require('../../../clients/node/src/local_buckets');
const {FRAMEWORKS, PATIENT, left, relayed, site, statuses} = require('./support');

const ALL = {localRates: {'*': '100%'}};

async function passes(count, ask) {
  let admitted = 0;
  for (let i = 0; i < count; i++) admitted += await ask();
  return admitted;
}

// Lets the clock of this process jump.
function clockOf(t) {
  const [now, clock] = [performance.now.bind(performance), {skippedMs: 0}];
  t.mock.method(performance, 'now', () => now() + clock.skippedMs);
  return clock;
}

test('a plain acquire is billed in an outage', PATIENT, async (t) => {
  const {client, relay} = await relayed(t);
  for (let i = 0; i < 40; i++) {
    relay.isDown = i >= 10;
    assert.ok((await client.acquire('bill', {key: t.name})).admitted);
  }
  relay.isDown = false;
  await client.close();
  assert.deepEqual([await left(t, 'bill'), client.counts.undecided, client.counts.unsettled], [60, 30, 0]);
});

// The limit has 100 tokens. Of 30 calls with this estimate and real cost, so many pass.
for (const [limit, cost, used, wanted] of [['slow', 40, 1, 30], ['slow', 1, 60, 2], ['lenient', 10, 60, 10], ['lenient', 40, 1, 30],
  ['sliding', 40, 1, 30], ['sliding', 1, 60, 2], ['bill', 1, 60, 2], ['metered', 10, 10, 10]]) {
  test(`${limit}: an outage admits what the node admits, of calls that reserve ${cost} and use ${used}`, PATIENT, async (t) => {
    const {client, relay} = await relayed(t, ALL);
    for (relay.isDown of [false, true]) {
      assert.equal(await passes(30, () => client.call(limit, {key: t.name, cost, reserve: true}, (call) => (call.cost = used) > 0)
        .catch((error) => error.decision.admitted)), wanted);
    }
  });
}

test('a charge reaches the local bucket, whose debt is one burst at most and refuses a cost of 0', PATIENT, async (t) => {
  const [{client, relay}, key, clock] = [await relayed(t, ALL), t.name, clockOf(t)];
  await client.acquire('slow', {key});
  relay.isDown = true;
  assert.equal(await passes(20, async () => {
    const {admitted} = await client.acquire('slow', {key, cost: 0});
    if (admitted) await client.acquire('slow', {key, cost: 40, charge: true});
    return admitted;
  }), 3);
  await client.acquire('slow', {key, cost: 1000, charge: true});
  for (const [days, wanted] of [[99, [false, 5000]], [101, [true, -1]]]) {
    clock.skippedMs = days * 86_400_000;
    const {admitted, retryAfterMs} = await client.acquire('slow', {key, cost: 0});
    assert.deepEqual([admitted, retryAfterMs], wanted);
  }
});

test('a fixed cost is taken back only in full, and once', PATIENT, async (t) => {
  const {client, relay} = await relayed(t, {localRates: {slow: '100/w'}});
  relay.isDown = true;
  const [kept, dropped] = [await client.acquire('slow', {cost: 30}), await client.acquire('slow', {cost: 20})];
  for (const [decision, cost] of [[kept, 1], [dropped, 0], [dropped, 0]]) await client.settle(decision, cost);
  assert.equal((await client.acquire('slow', {cost: 0})).remaining, 70);
});

test('a sliding window does not refill within its length', PATIENT, async (t) => {
  const [{client, relay}, clock] = [await relayed(t, ALL), clockOf(t)];
  const ask = async () => (await client.acquire('sliding', {key: t.name, cost: 10})).admitted;
  await ask();
  relay.isDown = true;
  for (const [minutes, calls, wanted] of [[0, 4, 4], [15, 20, 6], [28, 20, 0], [32, 20, 4]]) {
    clock.skippedMs = minutes * 60_000;
    assert.equal(await passes(calls, ask), wanted);
  }
});

test('a window rounds its times up, and a refund after its entry has left changes nothing', () => {
  const [window, entries] = [new Window(), new Set()];
  for (let now = 0; now < 51_200; now++) {
    window.refill(102_400, 0.5, now);
    entries.add(window.take(2));
  }
  assert.deepEqual([entries.size, window.tokens, window.waitMs(2), window.waitMs(3)], [513, 0, 1, 101]);
  window.refill(102_400, 0.5, 51_200);
  window.giveBack(2, [...entries][0]);
  assert.equal(window.tokens, 2);
});

test('under a rate of 0, a key keeps its plan, and an unseen key gets the smallest', PATIENT, async (t) => {
  const {client, relay} = await relayed(t, ALL);
  for (const key of ['ann', 'acme']) await client.acquire('members', {key});
  relay.isDown = true;
  for (const [key, wanted] of [['ann', 2], ['acme', 5], ['unseen', 2]]) {
    assert.equal(await passes(10, async () => (await client.acquire('members', {key})).admitted), wanted);
  }
});

for (const framework of FRAMEWORKS) {
  const answer = ({query}, response) => response.status(Number(query.status)).send('hello');

  test(`${framework}: in an outage, failures are free for a quota and count for a rate`, PATIENT, async (t) => {
    const {client, relay} = await relayed(t, ALL);
    const [quota, rate] = await Promise.all(['bill', 'slow'].map((name) => site(t, framework, {client, limits: [{name, key: () => t.name, cost: 40}]}, answer)));
    for (const visit of [quota, rate]) await statuses(visit, 1, 'status=200');
    relay.isDown = true;
    assert.deepEqual([await statuses(quota, 4, 'status=500'), await statuses(rate, 3, 'status=500')], [[500, 500, 500, 500], [500, 500, 429]]);
  });

  test(`${framework}: a process that starts in an outage limits failures, and bills none`, PATIENT, async (t) => {
    const {client, relay} = await relayed(t, {localRates: {bill: '3/d'}});
    relay.isDown = true;
    const visit = await site(t, framework, {client, limit: 'bill', key: () => t.name}, answer);
    assert.deepEqual([await statuses(visit, 1, 'status=200'), await statuses(visit, 3, 'status=500')], [[200], [500, 500, 429]]);
    relay.isDown = false;
    await client.close();
    assert.equal(await left(t, 'bill'), 99);
  });

  test(`${framework}: in an outage, a route's refusal is refunded as by the node`, PATIENT, async (t) => {
    const [{client, relay}, key] = [await relayed(t, ALL), () => t.name];
    const visit = await site(t, framework, {client, limits: ['sliding', 'slow', 'bill'].map((name) => ({name, key}))}, answer, {client, limit: 'once', key});
    await statuses(visit, 1, 'status=200');
    relay.isDown = true;
    assert.deepEqual(await statuses(visit, 3, 'status=200'), [200, 429, 429]);
    for (const limit of ['sliding', 'slow', 'bill']) assert.equal((await client.acquire(limit, {key: t.name, cost: 0})).remaining, 99);
  });
}
