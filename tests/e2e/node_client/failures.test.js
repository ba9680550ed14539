'use strict';
// What a request costs that fails, or that a route limit refuses. The route limits come last, since they change the whole process.
const assert = require('node:assert/strict');
const {test} = require('node:test');
const {FRAMEWORKS, PATIENT, expectLeft, rawOf, relayed, site, statuses, until} = require('./support');

const fail = () => JSON.parse('');

for (const framework of FRAMEWORKS) {
  const {setUsed} = require(`../../../clients/node/src/${framework}`);

  for (const serverless of [false, true]) {
    test(`${framework}: a failure costs a quota nothing, and counts for a rate, serverless ${serverless}`, PATIENT, async (t) => {
      const [{client, relay}, key] = [await relayed(t), () => t.name];
      const limits = [...['bill', 'quota', 'slow', 'sliding'].map((name) => ({name, key})), ...['words', 'lenient'].map((name) => ({name, key, cost: 10, used: fail}))];
      const visit = await site(t, framework, {client, limits, serverless}, ({query}, response) => response.status(Number(query.status ?? fail())).send('hello'));
      assert.deepEqual([...await statuses(visit, 2), ...await statuses(visit, 2, 'status=503'), ...await statuses(visit, 1, 'status=200')], [500, 500, 503, 503, 200]);
      if (serverless) assert.equal(relay.named('USED').length, 3);
      await expectLeft(t, client, {bill: 99, quota: 99, words: 90, slow: 95, sliding: 95, lenient: 50});
      const reserved = relay.named('ACQUIREALL').map((words) => words.filter((word) => word === 'RESERVE').length);
      assert.deepEqual([reserved, relay.named('USED').length, client.counts.unsettled], [[6, 3, 3, 3, 3], 3, 0]);
    });
  }

  // The estimate is 10. `used` and the handler report what the query says.
  for (const [query, billed] of Object.entries({'status=200': 10, 'status=200&set=5,30': 30, 'status=200&set=30&used=4': 4, 'status=200&set=-1': 10,
    'status=404': 0, 'status=404&set=3': 3, 'status=500': 0, 'status=500&set=3': 3, 'status=500&used=4': 4, 'breaks=1': 10, 'breaks=1&set=3': 3})) {
    test(`${framework}: ${query} is billed ${billed}`, PATIENT, async (t) => {
      const [{client, relay}, key] = [await relayed(t), () => t.name];
      const limits = [{name: 'words', key, cost: 10, used: ({query: {used}}) => used && Number(used)}];
      const visit = await site(t, framework, {client, limits}, (request, response) => {
        for (const cost of request.query.set?.split(',') ?? []) setUsed(request, 'words', Number(cost));
        if (!request.query.breaks) return response.status(Number(request.query.status)).send('hello');
        const raw = rawOf(response);
        return void raw.write('word', () => Object.assign(raw, {statusCode: 500}).end()); // as an error handler does
      });
      await statuses(visit, 1, query);
      await until(t, () => relay.named('SETTLE').length === 1);
      await expectLeft(t, client, {words: 100 - billed});
    });
  }

  test(`${framework}: setUsed() reaches the limit that it names, if that reserves`, PATIENT, async (t) => {
    const [{client}, key] = [await relayed(t), () => t.name];
    const limits = [{name: 'slow', key, cost: 10, reserve: true}, {name: 'sliding', key, cost: 10, reserve: true}, {name: 'quota', key, cost: 10}];
    await statuses(await site(t, framework, {client, limits}, (request, response) => {
      for (const [limit, cost] of [['slow', 25], ['sliding', 2], ['quota', 1]]) setUsed(request, limit, cost);
      return response.send('hello');
    }), 1);
    await expectLeft(t, client, {slow: 75, sliding: 98, quota: 90});
  });
}

test('a fixed cost of 0 is not reserved, so it passes an empty quota', PATIENT, async (t) => {
  const {client, relay} = await relayed(t);
  await client.acquire('quota', {key: t.name, cost: 100});
  const visit = await site(t, 'express', {client, limits: [{name: 'quota', key: () => t.name, cost: 0}]}, (request, response) => response.send('hello'));
  assert.deepEqual([await statuses(visit, 2), relay.commands.flat().includes('RESERVE')], [[200, 200], false]);
});

test('traits are asked for only where they are needed, and again after 10 s', PATIENT, async (t) => {
  const {client, relay} = await relayed(t);
  let now = performance.now();
  t.mock.method(performance, 'now', () => now);
  await client.acquire('slow', {key: t.name});
  for (const ms of [0, 9000, 2000, 0]) {
    now += ms;
    await client.call('slow', {key: t.name}, () => {});
  }
  assert.deepEqual(relay.named('ACQUIRE').map((words) => words.includes('TERMS')), [false, true, false, true, false]);
});

const REFUSALS = {
  'returns': () => {},
  'throws': () => Promise.reject(Object.assign(new Error('slow down'), {status: 429})),
  'has a bug': fail,
};

for (const framework of FRAMEWORKS) {
  for (const [how, refusal] of Object.entries(REFUSALS)) {
    test(`${framework}: only short rates count a request that its route refuses, if refusal ${how}`, PATIENT, async (t) => {
      const [{client}, key] = [await relayed(t), () => t.name];
      const limits = ['bill', 'quota', 'sliding', 'hourly', 'brief'].map((name) => ({name, key}));
      const visit = await site(t, framework, {client, limits}, (request, response) => response.send('hello'), {client, limit: 'once', key, refusal});
      assert.deepEqual(await statuses(visit, 1), [200]);
      const {status, headers} = await visit();
      assert.deepEqual([status, headers.get('Brigade-Limit'), headers.has('Retry-After'), headers.has('RateLimit')], [429, 'once', true, true]);
      await expectLeft(t, client, {bill: 99, quota: 99, sliding: 99, hourly: 6, brief: 0});
    });
  }
}

for (const [limit, key] of [['tiered', 'slow'], ['closed', 'fast']]) {
  test(`a route's refusal is refunded to a plan of the limit ${limit}`, PATIENT, async (t) => {
    const {client} = await relayed(t);
    const visit = await site(t, 'express', {client, limit, key: () => key}, (request, response) => response.send('hello'),
      {client, limit: 'once', key: () => t.name});
    assert.deepEqual(await statuses(visit, 3), [200, 429, 429]);
    await until(t, async () => (await client.peek(limit, {key})).remaining === 9);
  });
}

test('a refusal that answers by itself, and returns later, is refunded', PATIENT, async (t) => {
  const [{client}, key] = [await relayed(t), () => t.name];
  const refusal = ({res}) => new Promise((resolve) => res.on('close', () => setImmediate(resolve)).sendStatus(429));
  const visit = await site(t, 'express', {client, limit: 'quota', key}, (request, response) => response.send('hello'), {client, limit: 'once', key, refusal});
  assert.deepEqual(await statuses(visit, 3), [200, 429, 429]);
  await expectLeft(t, client, {quota: 99});
});
