'use strict';
// The shop of tests/e2e/audit, with Express or Fastify.
const {writeSync} = require('node:fs');
const {createInterface} = require('node:readline');
const {Readable} = require('node:stream');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('../../../clients/node/src/client');

const [framework, port, nodes, ...routes] = process.argv.slice(2);
const {rateLimit} = require(`../../../clients/node/src/${framework}`);
const client = new Client(nodes, {timeoutMs: Number(process.env.TIMEOUT_MS) || undefined});
const app = require(framework)();

function limited(route) {
  const limits = route.slice(1).split('/').map((part) => part.split('-')).map(([name, kind]) => ({
    name,
    key: ({query}) => query.key,
    ...(kind && {cost: ({query}) => Number(query.cost)}),
    ...(kind === 'reserved' && {used: (request) => request.used}),
  }));
  return rateLimit({client, limits});
}

async function work(request, step) {
  const {call, ms, used} = request.query;
  await sleep(Number(ms));
  if (used === undefined) return;
  request.used = step * used;
  console.log(`${call} ${request.used}`);
}

async function* words(request) {
  for (let step = 1; step <= request.query.words; step++) {
    await work(request, step);
    yield 'word\n';
  }
  if (request.query.end === 'throw') throw new Error('on purpose');
}

async function serve(request, response) {
  const {call, end} = request.query;
  console.log(call);
  if (request.query.words === '0') {
    await work(request, 1);
    if (end === 'throw') throw new Error('on purpose');
    return response.status(end === 'reject' ? 422 : 200).send('');
  }
  if (framework === 'fastify') return response.send(Readable.from(words(request)));
  for await (const word of words(request)) {
    if (response.destroyed) break;
    response.write(word);
  }
  return response.end();
}

for (const route of routes) {
  app.get(route, framework === 'fastify' ? {onRequest: limited(route)} : limited(route), serve);
}

// As a function of audit_functions.py.
async function serveEvents({ADAPTER, RESULTS}) {
  if (framework === 'express') app.use((error, req, res, next) => (res.headersSent && !req.query.unhandled ? res.end() : next(error)));
  const handler = require(ADAPTER)(ADAPTER.startsWith('@codegenie') ? {app} : app);
  for await (const line of createInterface(process.stdin)) {
    writeSync(Number(RESULTS), `${JSON.stringify(await handler(JSON.parse(line), {}))}\n`);
  }
}

if (process.env.ADAPTER) serveEvents(process.env);
else app.listen({port: Number(port), host: '127.0.0.1'});
