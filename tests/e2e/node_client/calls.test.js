'use strict';
const assert = require('node:assert/strict');
const {test} = require('node:test');
const {newClient} = require('../adapter_tests/support');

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
