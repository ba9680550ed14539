// Tests the limits of shop.mjs against a node of its own: node --test shop.test.mjs

import assert from 'node:assert/strict';
import {execFileSync, spawn} from 'node:child_process';
import {once} from 'node:events';
import {mkdtempSync, rmSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {createInterface} from 'node:readline';
import {test} from 'node:test';
import {Client} from 'brigade-client';
import {createApp} from './shop.mjs';

/** @param {import('node:test').TestContext} t */
async function throwAwayClient(t) {
  const data = mkdtempSync(`${tmpdir()}/brigade-`);
  const env = {PATH: process.env.PATH}; // without the BRIGADE_ settings of your real cluster
  const node = spawn('brigade', ['node', '--data', data, '--shards', '1',
    '--peer', '127.0.0.1:0', '--redis', '127.0.0.1:0', '--http', '127.0.0.1:0'], {env, stdio: ['ignore', 'ignore', 'pipe']});
  t.after(async () => {
    if (node.kill('SIGKILL')) await once(node, 'exit');
    rmSync(data, {recursive: true});
  });
  for await (const line of createInterface(node.stderr)) {
    if (!line.startsWith('ready ')) continue;
    const ready = Object.fromEntries(line.split(' ').map((word) => word.split('=')));
    execFileSync('brigade', ['limit', 'apply', 'limits.yaml', '--node', ready.http], {env});
    return new Client(ready.redis, {timeoutMs: 10_000, undecided: 'refuse'});
  }
  throw new Error('the node did not start');
}

test('the third export is refused, however it is spelt', async (t) => {
  const server = createApp(await throwAwayClient(t)).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const statuses = [];
  for (const path of ['/export', '/export/', '/EXPORT', '/']) {
    statuses.push((await fetch(`http://127.0.0.1:${server.address().port}${path}`)).status);
  }
  assert.deepEqual(statuses, [200, 200, 429, 200]);
});
