'use strict';
// Part of test_serverless.py, which passes a node's address. A handler and its visitor must see the same with and without a held response.
const assert = require('node:assert/strict');
const {once} = require('node:events');
const http2 = require('node:http2');
const {text} = require('node:stream/consumers');
const express = require('express');
const fastify = require('fastify');
const {Client} = require('../../clients/node');

const client = new Client(process.argv[2], {timeoutMs: 60_000});
const limiter = (framework) => require(`../../clients/node/src/${framework}`).rateLimit({client, limit: 'held', serverless: true});
const ANSWERS = [(res) => Object.assign(res, {statusCode: 401}).end('log in'), (res) => res.writeHead(204),
  (res) => Object.assign(res, {statusCode: 304}).flushHeaders()];
const AFTERTHOUGHTS = [(res) => { res.statusCode = 200; }, (res) => res.setHeader('X-Mark', 'late'), (res) => res.removeHeader('X-Mark'),
  (res) => res.writeHead(200), (res) => res.flushHeaders()];

async function overHttp(server) {
  await once(server, 'listening');
  const reply = await fetch(`http://127.0.0.1:${server.address().port}`);
  const seen = [reply.status, reply.headers.get('x-mark'), await reply.text()];
  server.close().closeAllConnections();
  return seen;
}

async function overHttp2(app) {
  const session = http2.connect(await app.listen({port: 0, host: '127.0.0.1'}));
  const stream = session.request();
  const [headers] = await once(stream, 'response');
  const seen = [headers[':status'], headers['x-mark'], await text(stream)];
  session.close();
  await app.close();
  return seen;
}

const withExpress = (limiters, handler) => express().set('env', 'test').use([...Array(limiters).fill('express').map(limiter), handler]);
const SERVERS = {
  express: (limiters, handler) => overHttp(withExpress(limiters, handler).listen(0, '127.0.0.1')),
  fastify: (limiters, handler) => overHttp2(fastify({http2: true})
    .get('/', {onRequest: Array(limiters).fill('fastify').map(limiter)}, (request, reply) => handler(request.raw, reply.hijack().raw))),
};

async function compare(serve, answer, afterthought) {
  const results = [];
  for (const limiters of [0, 1, 2]) {
    const noticed = [];
    const seen = await serve(limiters, (req, res) => {
      res.on('error', () => {}).setHeader('X-Mark', 'early');
      answer(res);
      noticed.push(res.headersSent);
      try {
        afterthought(res);
      } catch (error) {
        noticed.push(error.code);
      }
      res.end();
    });
    results.push(JSON.stringify([seen, noticed]));
  }
  assert.equal(new Set(results).size, 1, `${serve.name}: ${answer}, then ${afterthought}: ${results.join(' ')}`);
}

// Express closes the socket for the error of the second answer.
async function lackReturn() {
  const handler = (req, res) => {
    res.status(401).send('log in');
    res.status(200).send('private');
  };
  const event = {httpMethod: 'GET', path: '/', headers: {}, multiValueHeaders: {}, requestContext: {stage: 'test', identity: {}}};
  for (const limiters of [1, 2]) {
    assert.deepEqual(await SERVERS.express(limiters, handler), [401, null, 'log in']);
    const app = withExpress(limiters, handler);
    for (const adapted of [require('serverless-http')(app), require('@codegenie/serverless-express')({app})]) {
      const {statusCode, body} = await adapted(event, {});
      assert.deepEqual([statusCode, body], [401, 'log in']);
    }
  }
}

(async () => {
  process.exitCode = 1; // if a response never ends
  await lackReturn();
  for (const serve of Object.values(SERVERS)) {
    for (const answer of ANSWERS) for (const afterthought of AFTERTHOUGHTS) await compare(serve, answer, afterthought);
  }
  // Over HTTP/2, Node resets the stream for these.
  for (const name of ['write', 'end']) for (const answer of ANSWERS) await compare(SERVERS.express, answer, (res) => res[name]('private'));
  await compare(SERVERS.express, () => {}, (res) => res.end({no: 'text'}));
  await compare(SERVERS.express, ANSWERS[0], (res) => res.req.socket.end());
  process.exitCode = 0;
})();
