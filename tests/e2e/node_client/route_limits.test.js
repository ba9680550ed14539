'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const net = require('node:net');
const {pipeline} = require('node:stream');
const {test} = require('node:test');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('../../../clients/node');
const {captureWarnings, newClient} = require('../adapter_tests/support');

// Each serves one route, behind a middleware and a route limit.
const SERVERS = {
  express: async (outer, inner) => require('express')().use(outer).get('/', inner, (req, res) => res.status(404).send()).listen(0, '127.0.0.1'),
  async fastify(outer, inner) {
    const app = require('fastify')().addHook('onRequest', outer).get('/', {preHandler: inner}, (request, reply) => reply.code(404).send());
    await app.listen({port: 0, host: '127.0.0.1'});
    return app.server;
  },
};

async function serve(t, framework, outer, inner) {
  const {rateLimit, routeLimit} = require(`../../../clients/node/src/${framework}`);
  const server = await SERVERS[framework](rateLimit(outer), routeLimit(inner));
  t.after(() => server.close().closeAllConnections());
  if (!server.listening) await once(server, 'listening');
  return () => fetch(`http://127.0.0.1:${server.address().port}/`);
}

// Leads to the node unless it is down.
async function relayOf(t, isDown) {
  const [host, port] = process.env.TEST_NODE.split(':');
  const server = net.createServer((socket) => (isDown() ? socket.destroy() : pipeline(socket, net.connect(port, host), socket, () => {})));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${server.address().port}`;
}

for (const framework of Object.keys(SERVERS)) {
  for (const how of ['by a node', 'in a function', 'by a local rate']) {
    test(`${framework}: no quota bills a request that its route refuses ${how}`, {timeout: 60_000}, async (t) => {
      let isDown = how === 'by a local rate';
      const client = new Client(await relayOf(t, () => isDown), {timeoutMs: 60_000, localRates: {once: '1/d'}});
      t.after(() => client.close());
      const [key, common] = [() => t.name, {client, serverless: how === 'in a function'}];
      // An undecided call only adds to the error of a quota that is not strict.
      const limits = [{name: 'bill', key}, {name: 'words', key, cost: 10, used: () => 1}, ...(isDown ? [] : [{name: 'quota', key}])];
      const visit = await serve(t, framework, {...common, limits}, {...common, limit: 'once', key});
      const responses = [await visit(), await visit(), await visit()];
      assert.deepEqual(responses.map(({status}) => status), [404, 429, 429]);
      const {headers} = responses[2];
      assert.deepEqual([headers.get('Brigade-Limit'), headers.get('Brigade-Reason'), headers.has('Retry-After')], ['once', 'empty', true]);
      for (const name of isDown ? [] : ['RateLimit', 'RateLimit-Policy']) assert.match(headers.get(name), /^"bill";.*, "quota";.*, "once";/);
      isDown = false;
      for (const isClosed of [false, true]) { // closing sends whatever the client still has to tell
        if (isClosed) await client.close();
        for (const {name} of limits) while ((await client.peek(name, {key: t.name})).remaining !== 99) await sleep(20, null, {signal: t.signal});
      }
    });
  }
}

for (const framework of ['express', 'express4']) {
  test(`${framework}: a limit on a route of express-ws counts its sockets`, {timeout: 60_000}, async (t) => {
    const [app, {routeLimit}] = [require(framework)(), require('../../../clients/node/src/express')];
    require('express-ws')(app);
    app.ws('/', routeLimit({client: newClient(), limit: 'once', key: () => t.name}), (socket) => socket.on('message', (text) => socket.send(text)));
    const server = app.listen(0, '127.0.0.1');
    t.after(() => server.close());
    await once(server, 'listening');
    for (const event of ['message', 'close']) {
      const socket = new (require('ws'))(`ws://127.0.0.1:${server.address().port}/`);
      t.after(() => socket.terminate());
      socket.on('open', () => socket.send('hello'));
      assert.equal(await Promise.race(['message', 'close'].map((name) => once(socket, name).then(() => name))), event);
    }
  });
}

test('short rates and ceilings are reserved only until their first admission, and a missing key is told once', async (t) => {
  const [client, warnings] = [newClient(), captureWarnings(t)];
  const {mock} = t.mock.method(client, 'acquireAll');
  const visit = await serve(t, 'express', {client, limits: [{name: 'quick', key() {}}, {name: 'ceiling'}]}, {client, limit: 'once', skip: 'GET'});
  for (let i = 0; i < 3; i++) await visit();
  assert.deepEqual(mock.calls.map((call) => call.arguments[0].filter(({reserve}) => reserve).length), [2, 0, 0]);
  assert.match(warnings(), /^.*limit quick: requests without a key share one bucket.*$/);
});
