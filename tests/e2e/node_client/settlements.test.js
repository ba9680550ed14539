'use strict';
// Settlements that are late, or that do not take effect.
const assert = require('node:assert/strict');
const {test} = require('node:test');
const {newClient} = require('../adapter_tests/support');
const {FRAMEWORKS, PATIENT, left, relayed, site, statuses, until} = require('./support');

for (const isQueued of [false, true]) {
  test(`a settlement without effect is counted, and logged once a minute, queued ${isQueued}`, PATIENT, async (t) => {
    const [{client, relay}, {mock}] = [await relayed(t), t.mock.method(console, 'error', () => {})];
    for (const count of [1, 2]) {
      const decision = await client.acquire('bill', {key: t.name, cost: 10, reserve: true});
      await newClient().settle(decision, 1);
      relay.meddle = ([name]) => isQueued && name === 'BRIGADE.SETTLE' && '-UNAVAILABLE no leader';
      assert.equal((await client.settle(decision, 5)).settled, false);
      relay.meddle = () => {};
      await until(t, () => client.counts.unsettled === count);
    }
    assert.equal(mock.callCount(), 1);
    assert.match(mock.calls[0].arguments[0], /settlement.*CONFLICT/);
  });
}

test('a conflict that an earlier attempt explains is not counted', PATIENT, async (t) => {
  const {client, relay} = await relayed(t);
  const [twice, lost] = await Promise.all([1, 2].map(() => client.acquire('bill', {key: t.name, cost: 10, reserve: true})));
  for (const cost of [1, 2]) await client.settle(twice, cost);
  relay.meddle = ([name]) => name === 'BRIGADE.SETTLE' && (relay.named('SETTLE').length === 3 ? 'lose' : '-CONFLICT settled before');
  await client.settle(lost, 1);
  await client.close();
  assert.deepEqual([await left(t, 'bill'), relay.named('SETTLE').length, client.counts.unsettled], [98, 4, 0]);
});

for (const framework of FRAMEWORKS) {
  test(`${framework}: a request that overtakes the settlement of the last is not refused`, PATIENT, async (t) => {
    const {client, relay} = await relayed(t);
    const limits = [{name: 'bill', key: () => t.name, cost: 60, used: () => 2}];
    const [first, second] = await Promise.all([1, 2].map(() => site(t, framework, {client, limits}, (request, response) => response.send('hello'))));
    const [refusal, acquireAll] = [Promise.withResolvers(), client.acquireAll.bind(client)];
    t.mock.method(client, 'acquireAll', async (requests) => {
      const decisions = await acquireAll(requests);
      if (decisions.reason === 'empty') refusal.resolve();
      return decisions;
    });
    relay.meddle = ([name]) => name === 'BRIGADE.SETTLE' && refusal.promise;
    assert.deepEqual([...await statuses(first, 1), ...await statuses(second, 1)], [200, 200]);
    await until(t, async () => await left(t, 'bill') === 96);
  });
}

test("a retry that overtakes a strict quota's refund is not refused", PATIENT, async (t) => {
  const {client, relay} = await relayed(t);
  const limits = [{name: 'bill', key: () => t.name, cost: 100}];
  const visit = await site(t, 'express', {client, limits}, ({query}, response) => response.sendStatus(Number(query.status)));
  const [refusal, acquireAll] = [Promise.withResolvers(), client.acquireAll.bind(client)];
  t.mock.method(client, 'acquireAll', async (requests) => {
    const decisions = await acquireAll(requests);
    if (decisions.reason === 'empty') refusal.resolve();
    return decisions;
  });
  relay.meddle = ([name]) => name === 'BRIGADE.USED' && refusal.promise;
  assert.deepEqual(await statuses(visit, 1, 'status=500'), [500]); // only the first request is reserved
  await until(t, async () => await left(t, 'bill') === 100);
  assert.deepEqual([...await statuses(visit, 1, 'status=500'), ...await statuses(visit, 2, 'status=200')], [500, 200, 429]);
});
