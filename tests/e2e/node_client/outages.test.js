'use strict';
// Bills and local rates while no node decides.
const assert = require('node:assert/strict');
const {test} = require('node:test');
const {PATIENT, left, relayed} = require('./support');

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
