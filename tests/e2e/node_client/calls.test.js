'use strict';
const assert = require('node:assert/strict');
const {getEventListeners, once} = require('node:events');
const {closeSync, openSync} = require('node:fs');
const net = require('node:net');
const {test} = require('node:test');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('../../../clients/node');
const {Outage, PROBING_MS} = require('../../../clients/node/src/outage');
const {Failure, decode} = require('../../../clients/node/src/resp');
const {newClient} = require('../adapter_tests/support');

const waitMs = 600_000;
const numbers = (length) => Array.from({length}, (_, i) => i);

function useUpFiles(t) {
  const files = [];
  assert.throws(() => {
    for (;;) files.push(openSync(__filename));
  }, {code: 'EMFILE'});
  t.after(() => files.forEach((file) => closeSync(file)));
}

test('without open files, calls share a connection, or are refused if they wait', {timeout: 60_000}, async (t) => {
  const connected = newClient();
  await connected.peek('slots', {key: t.name});
  useUpFiles(t);
  const shared = await Promise.all(['slots', 'paced'].map((limit) => connected.acquire(limit, {key: t.name})));
  assert.ok(shared.every(({decided, admitted}) => decided && admitted));
  const [served] = connected.undecidedAll([{limit: 'bill', key: t.name}]).results;
  await connected.settle(served);
  while ((await connected.peek('bill', {key: t.name})).remaining !== 99) await sleep(20, null, {signal: t.signal}); // the backlog shares it too
  for (const client of [newClient(), new Client(process.env.TEST_NODE.replace(/.*:/, 'localhost:'), {timeoutMs: 60_000})]) {
    for (const [waitMs, wanted] of [[0, [false, true, undefined]], [100, [true, false, 'queue_full']]]) {
      const {decided, admitted, reason} = await client.acquire('slots', {key: 'short', waitMs});
      assert.deepEqual([decided, admitted, reason, client.counts.failovers], [...wanted, 0], client.nodes[0].trouble);
    }
  }
});

test('the probe of an outage keeps no program alive', async (t) => {
  const silent = net.createServer((socket) => socket.unref().resume().on('error', () => {})).listen(0, '127.0.0.1').unref();
  await once(silent, 'listening');
  const client = new Client(`127.0.0.1:${silent.address().port}`);
  t.after(() => client.close());
  const holding = () => process.getActiveResourcesInfo().filter((kind) => kind === 'TCPSocketWrap').length;
  const before = holding();
  while (client.counts.undecided <= client.counts.failovers) await client.peek('slots', {key: t.name}); // until a call is skipped
  await sleep(50);
  await client.peek('slots', {key: t.name});
  await sleep(50);
  assert.ok(holding() <= before);
});

test('a server that is not a current node makes each call fail with a clear error', {timeout: 60_000}, async (t) => {
  async function clientOf(reply, options) {
    const server = net.createServer((socket) => socket.unref().on('error', () => {}).on('data', (data) => {
      for (let at = 0; at < data.length; at = decode(data, at)[1]) socket.write(`${reply}\r\n`);
    })).listen(0, '127.0.0.1').unref();
    await once(server, 'listening');
    const client = new Client(`127.0.0.1:${server.address().port}`, {timeoutMs: 60_000, ...options});
    t.after(() => client.close());
    return client;
  }
  for (const options of [{}, {token: 'secret'}]) {
    const client = await clientOf('-ERR unknown command', options);
    for (const call of [() => client.acquire('slots'), () => client.acquireAll([{limit: 'slots'}]), () => client.pause('slots', 1)]) {
      await assert.rejects(call, {name: 'RequestError', message: 'unknown command'});
    }
    for (const one of [client, await clientOf('+OK', options)]) { // more calls than a line sends at once
      await Promise.all(numbers(10).map(() => assert.rejects(one.acquire('slots', {waitMs}), {name: 'RequestError', message: /is not a Brigade node/})));
    }
  }
});

test('close() lets a charge that nobody awaits reach the next node', async (t) => {
  const client = new Client(process.env.TEST_CLOSED, {fallback: process.env.TEST_NODE, timeoutMs: 60_000});
  let decision;
  client.acquire('charged', {key: t.name, cost: 3, charge: true}).then((one) => (decision = one));
  await client.close();
  assert.deepEqual([decision?.decided, decision?.remaining], [true, 7]);
});

test('a timeout is known by the classes of its error', async (t) => {
  class APIConnectionTimeoutError extends Error {}
  class Late extends APIConnectionTimeoutError {}
  const client = newClient();
  const {mock} = t.mock.method(client, 'settle');
  for (const error of [new APIConnectionTimeoutError(), new Late(), new Error('', {cause: new Late()}), new Error('timeout'), 'text', null]) {
    await assert.rejects(client.call('slots', {key: t.name}, () => Promise.reject(error)));
  }
  assert.deepEqual(mock.calls.map((call) => call.arguments[2].outcome), ['overload', 'overload', 'overload', 'ignore', 'ignore', 'ignore']);
});

test('10,000 jobs in one Promise.all are all decided, and none runs far before its turn', async (t) => {
  const [client, order] = [newClient(), []];
  t.after(() => client.close());
  await Promise.all(numbers(10_000).map((i) => client.call('paced', {key: t.name, waitMs}, () => order.push(i))));
  assert.equal(client.counts.undecided, 0);
  assert.ok(order.every((job, place) => job < place + 32));
});

test('one signal cancels calls that wait at the node, in the client and by polling', async (t) => {
  const [client, controller] = [newClient({undecided: 'admit'}), new AbortController()];
  t.after(() => client.close());
  const keys = numbers(100).map((i) => `cancelled${i}`);
  const slots = await Promise.all(keys.map((key) => client.acquire('slots', {key})));
  const {signal} = controller;
  const calls = Promise.allSettled(keys.flatMap((key) => [
    client.acquire('slots', {key, waitMs, signal}),
    client.acquireAll([{limit: 'slots', key}], {waitMs, signal}),
    client.call('slots', {key, waitMs, signal}, assert.fail),
  ]));
  assert.ok((await client.acquire('slots', {key: t.name, waitMs})).admitted, 'they hold up no other key');
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  controller.abort('gone');
  assert.deepEqual(await calls, Array(300).fill({status: 'rejected', reason: 'gone'}));
  assert.equal(getEventListeners(signal, 'abort').length, 0);
  await Promise.all(slots.map((slot) => client.settle(slot)));
  await Promise.all(keys.map((key) => client.call('slots', {key, waitMs}, () => {})));
  assert.deepEqual(client.counts, {undecided: 0, failovers: 0, unsettled: 0});
});

test('a call that is cancelled before it is sent takes nothing', async (t) => {
  const client = newClient();
  for (const options of [{key: t.name}, {key: t.name, waitMs}]) {
    const controller = new AbortController();
    const connecting = client.acquire('slots', {...options, signal: controller.signal});
    controller.abort();
    await assert.rejects(connecting, {name: 'AbortError'});
    await assert.rejects(client.acquire('slots', {...options, signal: controller.signal}), {name: 'AbortError'});
    await assert.rejects(client.acquire('slots', {...options, signal: controller}), /expected an AbortSignal/);
  }
  assert.ok((await client.acquire('slots', {key: t.name})).admitted);
});

test('an answer is read only when it is whole', () => {
  const data = Buffer.from('*7\r\n:-12\r\n$-1\r\n*2\r\n:0\r\n$4\r\n\r\né\r\n+OK\r\n-ERR no\r\n:9007199254740991\r\n$2\r\n:1\r\n');
  for (let end = 1; end < data.length; end++) assert.equal(decode(data.subarray(0, end), 0), undefined);
  assert.deepEqual(decode(Buffer.from(`:1\r\n${data}:2`), 4),
    [[-12, null, [0, '\r\né'], 'OK', new Failure('ERR no'), Number.MAX_SAFE_INTEGER, ':1'], 4 + data.length]);
});

test('a silent node stays skipped while a busy program makes its probe take long', async () => {
  const probes = [];
  const outage = new Outage({heardAt: -1, connection: () => ({probe: () => new Promise((resolve) => probes.push(resolve))})});
  outage.noteTimeout(0);
  const first = performance.now() + PROBING_MS;
  assert.equal(outage.skips(first, {}), false);
  probes[0]({isTimeout: true});
  await sleep(1);
  assert.deepEqual([first + PROBING_MS, first + 60_000].map((now) => outage.skips(now, {})), [true, true]);
  probes[1]({isTimeout: false});
  await sleep(1);
  assert.equal(outage.skips(first + 60_000, {}), false);
});
