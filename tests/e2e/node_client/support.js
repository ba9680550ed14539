'use strict';
// What the tests of real costs share.
const {once} = require('node:events');
const net = require('node:net');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('../../../clients/node');
const {decode} = require('../../../clients/node/src/resp');
const {newClient} = require('../adapter_tests/support');

const FRAMEWORKS = ['express', 'fastify'];
const PATIENT = {timeout: 60_000};
const observer = newClient();

async function until(t, condition) {
  while (!(await condition())) await sleep(10, null, {signal: t.signal});
}

// The tokens that the node has for the test's key.
const left = async (t, limit) => (await observer.peek(limit, {key: t.name})).remaining;

// Closing sends whatever the client still has to tell.
async function expectLeft(t, client, wanted) {
  for (const isClosed of [false, true]) {
    if (isClosed) await client.close();
    for (const [limit, tokens] of Object.entries(wanted)) await until(t, async () => await left(t, limit) === tokens);
  }
}

// A client whose `commands` pass a relay. While that `isDown`, it closes connections. `meddle` gets each command and may delay it.
// It may return a reply in place of the node's, or 'lose' to drop the node's.
async function relayed(t, options = {}) {
  const [host, port] = process.env.TEST_NODE.split(':');
  const relay = {isDown: false, commands: [], meddle() {}, named: (name) => relay.commands.filter(([one]) => one === `BRIGADE.${name}`)};
  const server = net.createServer(async (socket) => {
    const node = net.connect(port, host).on('error', () => {});
    const replies = valuesOf(node);
    try {
      for await (const [words, bytes] of valuesOf(socket.unref())) {
        if (relay.isDown) break;
        relay.commands.push(words);
        const own = await relay.meddle(words);
        if (!own || own === 'lose') node.write(bytes);
        const reply = own && own !== 'lose' ? `${own}\r\n` : (await replies.next()).value[1];
        if (own === 'lose') break;
        socket.write(reply);
      }
    } catch { /* the client has closed the connection */ }
    node.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new Client(`127.0.0.1:${server.address().port}`, {timeoutMs: 60_000, ...options});
  t.after(async () => {
    relay.isDown = false;
    await client.close();
    server.close();
  });
  return {client, relay};
}

async function* valuesOf(socket) {
  let data = Buffer.alloc(0);
  for await (const part of socket) {
    data = Buffer.concat([data, part]);
    for (let found; data.length > 0 && (found = decode(data, 0)); data = data.subarray(found[1])) yield [found[0], data.subarray(0, found[1])];
  }
}

// Serves `handler` behind a middleware with these options, and perhaps a route limit. Returns a function that fetches a query.
async function site(t, framework, outer, handler, inner = undefined) {
  const {rateLimit, routeLimit} = require(`../../../clients/node/src/${framework}`);
  const [app, before] = [require(framework)(), inner ? [routeLimit(inner)] : []];
  if (framework === 'fastify') app.addHook('onRequest', rateLimit(outer)).get('/', {preHandler: before}, handler);
  else app.set('env', 'test').use(rateLimit(outer)).get('/', ...before, handler);
  const started = await app.listen({port: 0, host: '127.0.0.1'});
  const server = app.server ?? started;
  t.after(() => server.close().closeAllConnections());
  if (!server.listening) await once(server, 'listening');
  return (query = '') => fetch(`http://127.0.0.1:${server.address().port}/?${query}`);
}

// The response of node:http, which the framework then leaves alone.
const rawOf = (response) => response.hijack?.().raw ?? response;

// The statuses of so many visits, one after another.
async function statuses(visit, count, query = '') {
  const found = [];
  for (let i = 0; i < count; i++) {
    const response = await visit(query);
    await response.text();
    found.push(response.status);
  }
  return found;
}

module.exports = {FRAMEWORKS, PATIENT, expectLeft, left, rawOf, relayed, site, statuses, until};
