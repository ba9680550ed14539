'use strict';
// The Node client writes concurrent calls together. A scripted server shows what arrives on which connection.
const assert = require('node:assert/strict');
const {once} = require('node:events');
const net = require('node:net');
const {test} = require('node:test');
const {Client} = require('../../../clients/node');
const {decode} = require('../../../clients/node/src/resp');

// Admits every request and reports its COST as what remains. A connection stops answering at the limit `stuck`.
async function scripted(t, options) {
  const connections = []; // the commands of each
  const server = net.createServer((socket) => {
    const commands = [];
    let unread = Buffer.alloc(0);
    connections.push(commands);
    socket.on('error', () => {}).on('data', (part) => {
      unread = Buffer.concat([unread, part]);
      for (let found; unread.length > 0 && (found = decode(unread, 0)); unread = unread.subarray(found[1])) {
        const [words] = found;
        commands.push(words);
        server.emit('command', words);
        if (commands.some(([, limit]) => limit === 'stuck')) continue;
        socket.write(`*5\r\n:1\r\n:${words[words.indexOf('COST') + 1]}\r\n:-1\r\n$5\r\nlocal\r\n$-1\r\n`);
      }
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new Client(`127.0.0.1:${server.address().port}`, {timeoutMs: 30_000, ...options});
  t.after(() => {
    client.close();
    server.close();
  });
  return {client, server, connections};
}

test('concurrent calls share one write, and each gets its own answer', async (t) => {
  const {client, connections} = await scripted(t);
  await client.acquire('api');
  const write = t.mock.method(client.nodes[0].connections[0].socket, 'write');
  const costs = Array.from({length: 32}, (_, i) => i + 1);
  const decisions = await Promise.all(costs.map((cost) => client.acquire('api', {cost, key: cost % 2 ? 'é' : Buffer.from('é')})));
  assert.deepEqual(decisions.map(({remaining}) => remaining), costs);
  assert.equal(write.mock.callCount(), 1);
  assert.deepEqual(connections[0].slice(1).map((words) => words[3]), costs.map(() => 'é'));
});

test('a limit without answers does not hold up another', async (t) => {
  const {client} = await scripted(t);
  const stuck = client.acquire('stuck');
  assert.equal((await client.acquire('api')).decided, true);
  client.close();
  assert.equal((await stuck).decided, false);
});

test('all calls of a batch time out', async (t) => {
  const {client} = await scripted(t, {timeoutMs: 30});
  const decisions = await Promise.all([1, 2, 3].map(() => client.acquire('stuck')));
  assert.deepEqual(decisions.map(({decided}) => decided), [false, false, false]);
});

test('close() sends the calls that nobody awaited', {timeout: 30_000}, async (t) => {
  const {client, server} = await scripted(t);
  await client.acquire('api');
  const arrived = once(server, 'command');
  client.acquire('api', {cost: 7, charge: true});
  client.close();
  assert.deepEqual((await arrived)[0].slice(0, 5), ['BRIGADE.ACQUIRE', 'api', 'COST', '7', 'CHARGE']);
});
