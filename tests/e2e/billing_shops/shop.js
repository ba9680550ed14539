'use strict';
// The shops of test_billing_shops.py in Node: shop.js FRAMEWORK PORT NODES TIMEOUT_MS
const {existsSync} = require('node:fs');
const {Readable} = require('node:stream');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('../../../clients/node');

const [framework, port, nodes, timeoutMs] = process.argv.slice(2);
const {rateLimit} = require(`../../../clients/node/src/${framework}`);
const key = (request) => request.headers['x-api-key'];
const limits = [{name: 'shop-used', key, cost: 100, used: (request) => request.used, skip: async ({headers}) => 'x-guest' in headers},
  {name: 'shop-fixed', key, skip: ['/unpriced/*']},
  {name: 'shop-busy', key: (request) => request.headers['x-visitor'] ?? key(request), skip: 'HEAD'}];
const limited = rateLimit({client: new Client(nodes, {timeoutMs: Number(timeoutMs), fallback: process.env.FALLBACK}), skip: ['/health', '/static/**'],
  graceMs: Number(process.env.GRACE_MS ?? 600_000),
  refusal: (request, {reason}) => request.headers['x-own-refusal'] && `own ${reason}`,
  route: (request) => request.headers['x-route'],
  ...(process.env.ONLY ? {limit: process.env.ONLY} : {limits})});
const app = require(framework)({http2: Boolean(process.env.HTTP2)});
if (framework === 'fastify') app.addHook('onRequest', limited);
else app.use(limited);

app.get('/answer', (request, reply) => {
  if (request.query.used) request.used = Number(request.query.used);
  reply.status(Number(request.query.status)).send('paid');
});

app.get('/users/:name', (request, reply) => reply.send(request.params.name));

app.get('/outlasting', async (_request, reply) => {
  console.error('outlasting its visitor');
  await new Promise((closed) => (reply.raw ?? reply).on('close', closed));
  await sleep(500);
  return reply.send('late');
});

app.get('/blocking', ({query}, reply) => {
  console.error(`blocked until ${query.until}`);
  while (!existsSync(query.until)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  reply.send('done');
});

app.get('/sized', (request, reply) => {
  const raw = framework === 'fastify' ? reply.hijack().raw : reply;
  raw.writeHead(200, {'Content-Length': 4}).write('paid', () => raw.end());
});

app.get('/early', (request, reply) => {
  const raw = framework === 'fastify' ? reply.hijack().raw : reply;
  raw.writeHead(Number(request.query.status), {'X-Early': 'yes'}).flushHeaders();
  raw.write('pa', () => raw.end('id'));
});

app.get('/page', (request, reply) => {
  const raw = framework === 'fastify' ? reply.hijack().raw : reply;
  raw.write('x'.repeat(request.query.size), () => raw.end());
});

function chosen(request, reply) {
  console.error(`ran ${request.originalUrl.split('?')[0]}`);
  request.used = 0;
  reply.status(Number(request.query.status)).header(request.query.header, request.query.value ?? 'Origin').send(request.query.body ?? '');
}

app.all('/chosen/:any', chosen);
const origin = ['https://app.example'];
const paid = (request, reply) => reply.send('paid');
if (framework === 'fastify') {
  app.register(async (shared) => {
    await shared.register(require('@fastify/cors'), {origin});
    shared.all('/paid', paid);
  }, {prefix: '/cors'});
} else {
  app.use('/mounted', chosen);
  app.all('/cors/paid', require('cors')({origin}), paid);
}

app.options('/piped', (request, reply) => {
  new Readable({read() { this.push('word'); }}).pipe(framework === 'fastify' ? reply.hijack().raw : reply);
});

for (const path of ['/health', '/static', framework === 'fastify' ? '/static/*' : '/static/*file']) {
  app.get(path, (request, reply) => reply.send('free'));
}

for (const path of ['/stream', '/failing-stream']) {
  app.all(path, async (request, reply) => {
    const raw = framework === 'fastify' ? reply.hijack().raw : reply;
    while (!raw.destroyed) {
      raw.write('word');
      await sleep(20);
      if (path === '/failing-stream') raw.destroy();
    }
    await sleep(20);
    raw.end();
    request.used = 30;
  });
}

app.listen({port: Number(port), host: '127.0.0.1'});
