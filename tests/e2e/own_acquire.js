'use strict';
// The Node part of test_own_acquire.py, which passes a node's address.
const assert = require('node:assert/strict');
const {EventEmitter} = require('node:events');
const {Client} = require('../../clients/node/src/client');
const {Gate} = require('../../clients/node/src/gate');

class Priced extends Client {
  acquire(limit, options) {
    return super.acquire(limit, {...options, cost: 10});
  }
}

class Both extends Priced {
  acquireAll(requests) {
    return super.acquireAll(requests.map((one) => ({...one, cost: 3})));
  }
}

const visit = (client, key, raw) => new Gate({client, limit: 'web', key: () => key}).judge({}, {}, raw);
const status = async (client, key) => (await visit(client, key)).refusal?.status;

async function realClients() {
  const [plain, priced, both] = [Client, Priced, Both].map((Kind) => new Kind(process.argv[2], {timeoutMs: 60_000}));
  const charged = async (key) => 15 - (await plain.peek('web', {key})).remaining;
  const proxy = new Proxy(priced, {get: (target, name) => target[name].bind?.(target) ?? target[name]});
  for (const [key, client, cost] of [['js-plain', plain, 1], ['js-priced', priced, 10], ['js-proxy', proxy, 10], ['js-both', both, 3]]) {
    assert.deepEqual([await status(client, key), await charged(key)], [undefined, cost], key);
  }
  assert.equal(await status(priced, 'js-priced'), 429);
  assert.ok((await visit(plain, 'js-plain')).headers.RateLimit);
  assert.deepEqual(await new Gate({client: priced, limit: 'deleted'}).judge({}), {headers: {}});
  await new Gate({client: priced, limits: [{name: 'web', key: () => 'js-listed'}]}).judge({});
  assert.equal(await charged('js-listed'), 1);
  Client.prototype.acquire = async () => ({decided: true, admitted: false});
  assert.equal(await status(plain, 'js-plain'), 429);
  for (const client of [plain, priced, both]) client.close();
}

async function stubs() {
  for (const [decided, admitted, expected] of [[true, true, undefined], [true, false, 429], [false, false, 503]]) {
    const acquire = async () => ({decided, admitted});
    const acquireAll = async () => ({decided, admitted, results: []});
    for (const stub of [{acquire}, {acquireAll}, {acquire, acquireAll() {}}, {acquire() {}, acquireAll}]) {
      assert.equal(await status(stub), expected);
    }
  }
  const busy = await visit({acquire: async () => ({decided: true, admitted: false, retryAfterMs: 20, reason: 'server_busy'})});
  assert.deepEqual([busy.refusal.status, busy.headers], [503, {'Retry-After': '1', 'Brigade-Limit': 'web', 'Brigade-Reason': 'server_busy'}]);
  const outcomes = [];
  const raw = Object.assign(new EventEmitter(), {req: {socket: new EventEmitter()}, end() {}, writableFinished: true, statusCode: 503});
  await visit({acquire: async () => ({admitted: true, reservation: 'slot'}), begin: () => (outcome) => outcomes.push(outcome)}, 'a', raw);
  raw.emit('close');
  await new Promise(setImmediate);
  assert.deepEqual(outcomes, ['overload']);
}

stubs().then(realClients);
