'use strict';
// What the Node tests share. They are run by tests/e2e/client_adapters.
const {once} = require('node:events');
const express = require('express');
const {Client} = require('../../../clients/node');

const newClient = (options = {}) => new Client(process.env.TEST_NODE, {timeoutMs: 60_000, ...options});
const clientWithoutNodes = (options = {}) => new Client(process.env.TEST_CLOSED, options);

// The warnings that are printed from now on, as one text.
function captureWarnings(t) {
  const {mock} = t.mock.method(console, 'warn', () => {});
  return () => mock.calls.map((call) => call.arguments[0]).join('\n');
}

// Serves the middleware. The result posts one request for each JSON body, and returns the statuses.
async function serve(t, middleware) {
  const app = express().set('env', 'test').use(express.json({limit: '1mb'}), middleware, (req, res) => res.send('hello'));
  const server = app.listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return async (...bodies) => {
    const statuses = [];
    for (const body of bodies) {
      const response = await fetch(`http://127.0.0.1:${server.address().port}/`,
        {method: 'POST', headers: {'content-type': 'application/json'}, body: JSON.stringify(body)});
      await response.text();
      statuses.push(response.status);
    }
    return statuses;
  };
}

module.exports = {captureWarnings, clientWithoutNodes, newClient, serve};
