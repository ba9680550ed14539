'use strict';
// Reservations that are renewed while their work runs.
const assert = require('node:assert/strict');
const {once} = require('node:events');
const {test} = require('node:test');
const {PACE} = require('../../../clients/node/src/renewals');
const {newClient} = require('../adapter_tests/support');
const {FRAMEWORKS, PATIENT, expectLeft, left, rawOf, relayed, site, until} = require('./support');

const NEVER_MS = 3_600_000;

function setPace(t, renewingMs, reportMs) {
  const usual = {...PACE};
  Object.assign(PACE, {renewingMs, reportMs});
  t.after(() => Object.assign(PACE, usual));
}

const renewedWith = (relay, cost) => relay.named('RENEW').filter((words) => words[2] === cost).length;

for (const framework of FRAMEWORKS) {
  const {setUsed} = require(`../../../clients/node/src/${framework}`);

  for (const limit of ['bill', 'quota', 'slow', 'sliding']) {
    test(`${framework}: a stream renews its reservation of ${limit} with the cost so far`, PATIENT, async (t) => {
      setPace(t, 20, NEVER_MS);
      const [{client, relay}, running, used] = [await relayed(t), Promise.withResolvers(), t.mock.fn(() => 45)];
      const visit = await site(t, framework, {client, limits: [{name: limit, key: () => t.name, cost: 10, used}]}, (request, response) => {
        running.resolve([request, rawOf(response)]);
      });
      const [visited, [request, raw]] = [visit(), await running.promise];
      raw.write('word');
      await until(t, () => renewedWith(relay, undefined) > 1);
      setUsed(request, limit, 30);
      await until(t, async () => await left(t, limit) === 70);
      assert.equal(used.mock.callCount(), 0);
      raw.end();
      await (await visited).text();
      await expectLeft(t, client, {[limit]: 55});
      assert.equal(client.counts.unsettled, 0);
    });
  }
}

test('a WebSocket is renewed, and billed its last report', PATIENT, async (t) => {
  setPace(t, NEVER_MS, 20);
  const [{client}, app, {routeLimit, setUsed}] = [await relayed(t), require('fastify')(), require('../../../clients/node/src/fastify')];
  await app.register(require('@fastify/websocket'));
  app.get('/', {websocket: true, preHandler: routeLimit({client, limits: [{name: 'bill', key: () => t.name, reserve: true}]})},
    (socket, request) => socket.on('message', (cost) => setUsed(request, 'bill', Number(cost))));
  const socket = new (require('ws'))((await app.listen({port: 0, host: '127.0.0.1'})).replace('http', 'ws'));
  t.after(() => app.close());
  await once(socket, 'open');
  socket.send('30');
  await until(t, async () => await left(t, 'bill') === 70);
  socket.send('45', () => socket.close());
  await expectLeft(t, client, {bill: 55});
});

test('only the first report is sent early, and a short call sends none', PATIENT, async (t) => {
  setPace(t, NEVER_MS, 20);
  const [{client, relay}, options] = [await relayed(t), {key: t.name, cost: 10, reserve: true}];
  await client.call('bill', options, (call) => (call.cost = 1));
  await client.call('bill', options, async (first) => {
    first.cost = 2;
    await until(t, () => renewedWith(relay, '2'));
    first.cost = 3;
    await client.call('bill', options, (second) => until(t, () => renewedWith(relay, String(second.cost = 4))));
  });
  assert.deepEqual([relay.named('RENEW').map((words) => words[2]), await left(t, 'bill')], [['2', '4'], 92]);
});

test('a slot is renewed by the hold that its own decision tells', PATIENT, async (t) => {
  setPace(t, NEVER_MS, NEVER_MS);
  const {client, relay} = await relayed(t);
  await client.call('slots', {key: t.name}, () => client.call('jobs', {key: t.name}, async ({decision}) => {
    await until(t, () => relay.named('RENEW').length > 1);
    assert.deepEqual(new Set(relay.named('RENEW').map(([, id]) => id)), new Set([decision.reservation]));
  }));
});

test('renew() takes a reservation and its cost so far', PATIENT, async (t) => {
  const client = newClient();
  const decision = await client.acquire('slow', {key: t.name, cost: 10, reserve: true});
  assert.deepEqual([await client.renew(decision), await client.renew(decision, 30.5), await left(t, 'slow')], [540_000, 540_000, 69]);
  await client.settle(decision, 45);
  assert.equal(await left(t, 'slow'), 55);
});

test('a reservation that has ended is counted once, and an older node is not complained about', PATIENT, async (t) => {
  setPace(t, 20, NEVER_MS);
  const [{client, relay}, {mock}] = [await relayed(t), t.mock.method(console, 'error', () => {})];
  relay.meddle = ([name]) => name === 'BRIGADE.RENEW' && '-ERR this reservation has no slot';
  await client.call('bill', {key: t.name, reserve: true}, async ({decision}) => {
    await until(t, () => relay.named('RENEW').length > 2);
    assert.equal(mock.callCount(), 0);
    await newClient().settle(decision, 1);
    relay.meddle = () => {};
    await until(t, () => client.counts.unsettled === 1);
  });
  assert.deepEqual([client.counts.unsettled, mock.callCount()], [1, 1]);
});

for (const [end, billed] of [['ends', 45], ['is closed', 30]]) {
  test(`an undecided call of 32 minutes that ${end} is billed its real cost`, PATIENT, async (t) => {
    setPace(t, 20, NEVER_MS);
    const [{client, relay}, now] = [await relayed(t), performance.now.bind(performance)];
    let skippedMs = 0;
    t.mock.method(performance, 'now', () => now() + skippedMs);
    const {mock} = t.mock.method(client, 'renew');
    relay.isDown = true;
    await client.call('bill', {key: t.name, cost: 10, reserve: true}, async (call) => {
      call.cost = 30;
      for (relay.isDown = false; skippedMs < 32 * 60_000;) {
        skippedMs += 60_000;
        mock.resetCalls();
        await until(t, () => mock.callCount() > 0);
        await client.flush(); // before the clock makes a report too old
      }
      if (end === 'is closed') await client.close();
      else call.cost = 45;
    });
    await expectLeft(t, client, {bill: 100 - billed});
    assert.equal(client.counts.unsettled, 0);
  });
}
