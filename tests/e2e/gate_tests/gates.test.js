'use strict';
const assert = require('node:assert/strict');
const {AsyncLocalStorage} = require('node:async_hooks');
const {execFileSync, spawn, spawnSync} = require('node:child_process');
const {EventEmitter, once} = require('node:events');
const http = require('node:http');
const http2 = require('node:http2');
const {text} = require('node:stream/consumers');
const {test} = require('node:test');
const {setImmediate: nextTurn, setTimeout: sleep} = require('node:timers/promises');
const {format} = require('node:util');
const {Pool} = require('pg');
const {Client, PoolBusy} = require('../../../clients/node');
const {rateLimit} = require('../../../clients/node/src/express');
const {rateLimit: hook} = require('../../../clients/node/src/fastify');
const {GateReports} = require('../../../clients/node/src/gate_reports');

/** @typedef {import('node:test').TestContext} Test */

const client = new Client(String(process.env.TEST_NODE), {timeoutMs: 60_000});
const LEARNING_MS = 300; // a gate that has no terms by then only refuses later
const POOL = {host: '127.0.0.1', port: Number(process.env.DATABASE), user: 'shop', database: 'postgres', max: 1, allowExitOnIdle: true};

function guardedPool(options = {}) {
  const pool = new Pool({...POOL, ...options});
  return {pool, limiter: rateLimit({client, limit: 'pace', pools: [pool], skip: '/health'})};
}

/** @param {Test} t */
async function fullGate(t, limit = 'brief') {
  const gate = client.gate(limit, 1);
  const leave = await gate.enter();
  t.after(leave);
  await sleep(LEARNING_MS);
  return {gate, leave};
}

/**
 * @param {Test} t
 * @param {any} app of Express
 */
async function serve(t, app) {
  const server = app.listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

/**
 * @param {Test} t
 * @param {any} app of Fastify
 */
function listen(t, app) {
  t.after(() => app.close());
  return app.listen({port: 0, host: '127.0.0.1'});
}

/**
 * Takes its only connection, and waits for its gate to learn the terms.
 * @param {any} pool
 */
async function fill(pool) {
  const held = await pool.connect();
  await sleep(LEARNING_MS);
  return held;
}

/** @param {Response} response */
const refusalOf = async (response) => [response.status, response.headers.get('Brigade-Reason'), await response.text()];
const BUSY = [503, 'pool_busy', 'server busy\n'];

/** @param {(req: any, res: any) => Promise<unknown>} work */
const handler = (work) => (/** @type {any} */ req, /** @type {any} */ res, /** @type {any} */ next) => work(req, res).catch(next);

test('callbacks keep their own context, and a destroyed connection frees its place', async () => {
  const [{pool}, own] = [guardedPool(), new AsyncLocalStorage()];
  const first = await own.run('first', () => pool.connect());
  const seen = Promise.all([
    new Promise((resolve) => {
      own.run('connect', () => pool.connect((/** @type {unknown} */ error, /** @type {any} */ connection, /** @type {() => void} */ release) => {
        release();
        resolve([error, own.getStore(), connection.release === release]);
      }));
    }),
    new Promise((resolve) => {
      own.run('query', () => pool.query('select $1::int as n', [7], (/** @type {unknown} */ error, /** @type {any} */ {rows}) =>
        resolve([error, own.getStore(), rows[0].n])));
    }),
  ]);
  assert.equal(pool.waitingCount, 2);
  first.release(true);
  assert.deepEqual(await seen, [[undefined, 'connect', true], [undefined, 'query', 7]]);
  assert.throws(first.release, /already been released/);
  await pool.end();
});

test('a pool that ends finishes what has a place, and fails the waiters', async () => {
  const {pool} = guardedPool();
  const [served, waiter, ended] = await Promise.allSettled([pool.query('select 1'), pool.query('select 1'), pool.end()]);
  assert.deepEqual([served.status, ended.status], ['fulfilled', 'fulfilled']);
  assert.match(waiter.status === 'rejected' && waiter.reason.message, /after calling end/);
});

test('a checkout that fails gives its place back', async () => {
  for (const options of [{user: 'nobody'}, {connectionString: 'postgres://127.0.0.1:port/'}]) {
    const {pool} = guardedPool(options);
    await Promise.all([assert.rejects(pool.connect()), assert.rejects(pool.query('select 1'))]);
  }
});

test('a pool gets one gate, and anything else an error', () => {
  const {pool} = guardedPool();
  const {connect} = pool;
  rateLimit({client, limit: 'pace', pools: [pool]});
  assert.equal(pool.connect, connect);
  for (const wrong of [{}, new Pool({max: Infinity})]) assert.throws(() => rateLimit({client, limit: 'pace', pools: [wrong]}), /client\.gate/);
  assert.throws(() => client.gate('pace', 0), RangeError);
  assert.throws(() => client.gate('pace', 1, {name: 'é'.repeat(33)}), RangeError);
});

test('a gate keeps no process alive', () => {
  const program = `const gate = new (require('${require.resolve('../../../clients/node')}').Client)(process.env.TEST_NODE).gate('pace', 1);
    gate.enter().then(() => console.log('entered'), gate.enter());`;
  assert.equal(execFileSync(process.execPath, ['-e', program], {encoding: 'utf8'}), 'entered\n');
});

for (const framework of ['express', 'express4']) {
  test(`${framework}: a late body keeps its request, a skipped path is never refused, and no traceback is logged`, async (t) => {
    const {pool, limiter} = guardedPool();
    const [held, events] = [await pool.connect(), new EventEmitter()];
    t.after(() => held.end());
    t.mock.method(console, 'error', (/** @type {unknown} */ what) => events.emit('logged', format(what)));
    const app = require(framework)().use(limiter, (/** @type {any} */ req, /** @type {any} */ res, /** @type {() => void} */ next) => {
      req.on('end', next).resume();
      events.emit('reads');
    }, handler(async (req, res) => res.json((await pool.query('select 1')).rowCount)));
    const [url, agent] = [await serve(t, app), new http.Agent({keepAlive: true, maxSockets: 1})];
    const [post, logged] = [http.request(url, {method: 'POST', agent}), once(events, 'logged')];
    post.write('first');
    await once(events, 'reads');
    const [refused] = await once(post.end('last'), 'response');
    assert.deepEqual([refused.statusCode, refused.statusMessage, await text(refused)], [503, 'Service Unavailable', 'server busy\n']);
    assert.match((await logged)[0], /^\[?PoolBusy: limit pace: the pool is busy]?$/);
    const skipped = once(http.get(`${url}/health`, {agent}), 'response');
    assert.equal((await fetch(url)).status, 503);
    held.release();
    assert.equal((await skipped)[0].statusCode, 200);
  });
}

test('the refusal replaces a streamed failure and keeps other headers, but no answer below 500', async (t) => {
  const {gate} = await fullGate(t);
  const limiter = rateLimit({client, limit: 'pace', refusal: async (_, {reason}) => ({reason})});
  const url = await serve(t, require('express')().use(limiter, handler(async (req, res) => {
    await assert.rejects(gate.enter(), PoolBusy);
    res.writeHead(Number(req.query.status), {'Access-Control-Allow-Origin': '*', 'Content-Length': 4, 'ETag': 'own'});
    res.write('oo', () => res.end('ps'));
  })));
  const [replaced, kept] = await Promise.all([502, 409].map((status) => fetch(`${url}?status=${status}`)));
  assert.deepEqual([replaced.status, await replaced.json(), kept.status, await kept.text()], [503, {reason: 'pool_busy'}, 409, 'oops']);
  assert.deepEqual(['Access-Control-Allow-Origin', 'ETag', 'RateLimit'].map((name) => replaced.headers.get(name)), ['*', null, null]);
});

for (const serverless of [false, true]) {
  test(`Fastify answers a refusal over HTTP/2, with serverless: ${serverless}`, async (t) => {
    const {gate} = await fullGate(t);
    const app = require('fastify')({http2: true}).addHook('onRequest', hook({client, limit: 'pace', serverless})).post('/', () => gate.run(() => 'done'));
    const session = http2.connect(await app.listen({port: 0, host: '127.0.0.1'}));
    t.after(() => Promise.all([session.close(), app.close()]));
    const stream = session.request({':method': 'POST', 'content-type': 'application/json'}).end('{}');
    const [headers] = await once(stream, 'response');
    assert.deepEqual([headers[':status'], headers['brigade-reason'], await text(stream)], [503, 'pool_busy', 'server busy\n']);
  });
}

test('a job that already waits is spared, but not the other checkouts of a refused request', async (t) => {
  const {gate, leave} = await fullGate(t);
  /** @type {Promise<string>[]} */
  const jobs = [];
  const url = await serve(t, require('express')().use(rateLimit({client, limit: 'pace'}), handler(async (req, res) => {
    const first = req.query.waits && gate.enter();
    jobs.push(gate.run(() => 'served').catch(({name}) => name));
    await first;
    res.end();
  })));
  assert.deepEqual([(await fetch(url)).status, (await fetch(`${url}?waits=1`)).status, await jobs[1]], [200, 503, 'PoolBusy']);
  leave();
  assert.equal(await jobs[0], 'served');
});

test('the gate follows the size of its pool', async () => {
  const {pool} = guardedPool();
  const first = await pool.connect();
  pool.options.max = Infinity;
  const second = await pool.connect();
  pool.options.max = 1;
  const third = pool.connect();
  first.release();
  await nextTurn();
  assert.equal(pool.waitingCount, 1);
  second.release();
  (await third).release();
});

for (const named of ['app.pg', 'app.pg.pool']) {
  test(`app.pg.connect() waits at the gate of ${named}`, async (t) => {
    const app = require('fastify')();
    await app.register(require('@fastify/postgres'), {...POOL, connectionTimeoutMillis: 60_000});
    app.addHook('onRequest', hook({client, limit: 'brief', pools: [named === 'app.pg' ? app.pg : app.pg.pool]}));
    const url = await listen(t, app.get('/', async () => (await app.pg.connect()).release() ?? 'done'));
    const held = await fill(app.pg);
    assert.deepEqual(await refusalOf(await fetch(url)), BUSY);
    const waiter = app.pg.connect();
    held.release(true);
    (await waiter).release();
    assert.equal((await fetch(url)).status, 200);
  });
}

test('a bound connect() that has timed out takes no place, and a subclass needs only one', async () => {
  class Slow extends Pool {
    connect = (/** @type {unknown} */ done) => nextTurn().then(() => super.connect(done));
  }
  const [pool, slow] = [new Pool(POOL), new Slow(POOL)];
  const connect = pool.connect.bind(pool);
  rateLimit({client, limit: 'pace', pools: [pool, slow]});
  const held = await connect();
  pool.options.connectionTimeoutMillis = 1;
  await Promise.all([assert.rejects(connect(), /timeout exceeded/), sleep(10)]);
  pool.options.connectionTimeoutMillis = 0;
  held.release();
  for (const one of [pool, slow]) assert.equal((await one.query('select 1')).rowCount, 1);
});

/**
 * Serves a login that reads the pool, then the limiter, and then an empty page.
 * @param {Test} t
 * @param {string} framework
 * @param {object} options of the limiter
 * @param {(request: any) => Promise<unknown>} login
 */
function serveLogin(t, framework, options, login) {
  const app = require(framework)();
  if (framework === 'fastify') return listen(t, app.addHook('onRequest', login).addHook('onRequest', hook(options)).get('/*', async () => 'done'));
  app.set('env', 'test').use((/** @type {any[]} */ ...[req, , next]) => login(req).then(() => next(), next));
  return serve(t, app.use(rateLimit(options), (/** @type {any[]} */ ...[, res]) => res.send('done')));
}

for (const framework of ['express', 'express4', 'fastify']) {
  test(`${framework}: logins before the limiter are ordered by customer and class`, async (t) => {
    const [pool, served, events] = [new Pool(POOL), /** @type {string[]} */ ([]), new EventEmitter()];
    const limits = [{name: 'patient', priority: (/** @type {any} */ {query}) => query.class}];
    const url = await serveLogin(t, framework, {client, limits, pools: [pool], customer: async (/** @type {any} */ {query}) => query.user}, async ({query}) => {
      events.emit('asks');
      await pool.query('select 1');
      served.push(query.user);
    });
    const [held, visits] = [await fill(pool), []];
    for (const user of ['last&class=batch', 'heavy', 'heavy', 'light']) {
      visits.push(fetch(`${url}/?user=${user}`));
      await once(events, 'asks');
    }
    await nextTurn();
    held.release();
    await Promise.all(visits);
    assert.deepEqual(served, ['light', 'heavy', 'heavy', 'last']);
  });

  test(`${framework}: a login is refused also if \`customer\` waits for it, but not on a skipped path`, async (t) => {
    const [pool, events] = [new Pool(POOL), new EventEmitter()];
    const user = (/** @type {any} */ request) => (request.user ??= pool.query('select 1').then(() => 'ann'));
    const url = await serveLogin(t, framework, {client, limit: 'brief', pools: [pool], customer: user, skip: '/health'}, async (request) => {
      events.emit('asks');
      await user(request);
    });
    const [held, skipped] = [await fill(pool), fetch(`${url}/health`)];
    await once(events, 'asks');
    assert.deepEqual(await refusalOf(await fetch(url)), BUSY);
    held.release();
    assert.equal((await skipped).status, 200);
  });
}

test('behind a login, a request has the class that the limiter knows', async (t) => {
  const [pool, served, events] = [new Pool(POOL), /** @type {string[]} */ ([]), new EventEmitter()];
  const [bare, app] = [await fullGate(t, 'patient'), require('express')()];
  app.use((/** @type {any[]} */ ...[req, , next]) => {
    events.emit('asks');
    pool.query('select 1').then(() => Object.assign(req, {user: req.query.user})).then(() => next(), next);
  });
  app.use(rateLimit({client, pools: [pool], limits: [{name: 'patient', priority: (/** @type {any} */ {user}) => (user ? undefined : 'batch')}]}));
  app.use((/** @type {any} */ req, /** @type {any} */ res) => {
    bare.gate.run(() => served.push(req.user)).then(() => res.end());
    events.emit('waits');
  });
  const [url, visits] = [await serve(t, app), []];
  for (const user of ['', 'ann']) {
    const held = await fill(pool);
    visits.push(fetch(`${url}/?user=${user}`));
    await once(events, 'asks');
    await nextTurn();
    held.release();
    await once(events, 'waits');
  }
  bare.leave();
  await Promise.all(visits);
  assert.deepEqual(served, ['ann', '']);
});

test('a `customer` that fails leaves the address, and its own checkout and that of `refusal` can be refused', async (t) => {
  const [pool, {mock}] = [new Pool(POOL), t.mock.method(console, 'error', () => {})];
  const read = () => pool.query('select 1');
  const customer = (/** @type {any} */ req) => (req.query.reads ? read() : req.user.id);
  const url = await serveLogin(t, 'express', {client, limit: 'brief', pools: [pool], customer, refusal: read}, async () => {});
  const held = await fill(pool);
  t.after(() => held.release());
  assert.equal((await fetch(url)).status, 200);
  assert.match(String(mock.calls[0].arguments[0]), /`customer` failed/);
  assert.deepEqual(await refusalOf(await fetch(`${url}?reads=1`)), BUSY);
});

test('each request on a kept connection is a new one, also for a standalone gate before the limiter', async (t) => {
  const [gate, agent] = [client.gate('alone', 1), new http.Agent({keepAlive: true, maxSockets: 1})];
  const url = await serveLogin(t, 'express', {client, limit: 'alone'}, () => gate.run(() => {}));
  const visit = async () => (await once(http.get(url, {agent}), 'response'))[0].resume().statusCode;
  assert.equal(await visit(), 200);
  const leave = await gate.enter();
  await sleep(LEARNING_MS);
  assert.equal(await visit(), 503);
  leave();
  assert.equal(await visit(), 200);
});

test('a hook before the limiter is refused also in a request that no HTTP server has announced', async (t) => {
  const [pool, app] = [new Pool(POOL), require('fastify')()];
  app.addHook('onRequest', () => pool.query('select 1')).addHook('onRequest', hook({client, limit: 'brief', pools: [pool]})).get('/', async () => 'done');
  const held = await fill(pool);
  t.after(() => held.release());
  const {statusCode, body} = await app.inject('/');
  assert.deepEqual([statusCode, body], [503, 'server busy\n']);
});

for (const framework of ['express', 'express4', 'fastify']) {
  test(`${framework}: all who share a refused query get 503 and their own body, whatever the error handler answers`, async (t) => {
    const [pool, app, visitors] = [new Pool(POOL), require(framework)(), ['ann', 'bob', 'eve']];
    const options = {client, limit: 'brief', pools: [pool], refusal: (/** @type {any} */ {query}) => query.user};
    const events = new EventEmitter();
    let arrived = 0;
    /** @type {Promise<unknown> | undefined} */
    let shared;
    async function work(/** @type {any} */ {query}) {
      if (++arrived === visitors.length) setImmediate(() => events.emit('all'));
      await (shared ??= once(events, 'all').then(() => pool.query('select 1'))).catch((error) => Promise.reject(query.user === 'eve' ? new Error('own') : error));
    }
    const sorry = (/** @type {any} */ error, /** @type {any} */ response) => response.status(500).send(error.stack);
    const url = await (framework === 'fastify'
      ? listen(t, app.addHook('onRequest', hook(options)).setErrorHandler((/** @type {any[]} */ ...[error, , reply]) => sorry(error, reply)).get('/', work))
      : serve(t, app.use(rateLimit(options), handler(work), (error, req, res, next) => (res.headersSent ? next(error) : sorry(error, res)))));
    const [held, visits] = [await fill(pool), []];
    t.after(() => held.release());
    for (const user of visitors) {
      visits.push(fetch(`${url}/?user=${user}`).then(refusalOf));
      while (arrived < visits.length) await sleep(5);
    }
    const [ann, bob, eve] = await Promise.all(visits);
    assert.deepEqual([ann, bob, eve.slice(0, 2)], [[503, 'pool_busy', 'ann'], [503, 'pool_busy', 'bob'], [500, null]]);
  });

  test(`${framework}: a refusal that nothing handles gives 503, and the process lives`, {timeout: 60_000}, async (t) => {
    const site = spawn(process.execPath, [require.resolve('./careless_site.js'), framework], {stdio: ['ignore', 'pipe', 'ignore']});
    t.after(() => site.kill());
    const url = `http://127.0.0.1:${Number((await once(site.stdout, 'data'))[0])}`;
    for (const path of ['awaited', 'shared', 'shared', 'two', 'wrapped', 'callback', 'forgotten']) {
      const response = await fetch(`${url}/${path}`);
      assert.deepEqual([...await refusalOf(response), response.headers.get('X-Own')], [...BUSY, 'kept'], path);
    }
    assert.equal((await fetch(`${url}/alive`)).status, 200);
  });
}

test('Fastify finds a refusal in the error that wraps it', async (t) => {
  const app = require('fastify')().addHook('onRequest', hook({client, limit: 'pace'}));
  const error = new Error('query failed', {cause: new PoolBusy('pace')});
  client.gate('pace', 1);
  assert.deepEqual(await refusalOf(await fetch(await listen(t, app.get('/', () => Promise.reject(error))))), BUSY);
});

test('other errors that nothing handles are left to Node and to the program', () => {
  const gate = `new (require('${require.resolve('../../../clients/node')}').Client)(process.env.TEST_NODE).gate('pace', 1);`;
  const status = (/** @type {string} */ program, /** @type {string[]} */ ...flags) => spawnSync(process.execPath, [...flags, '-e', gate + program]).status;
  assert.deepEqual([status('Promise.reject()'), status('setImmediate(JSON.parse)'), status('Promise.reject()', '--unhandled-rejections=warn'),
    status("process.on('unhandledRejection', () => process.exit(9)); Promise.reject()")], [1, 1, 0, 9]);
});

test('a report names the 64 customers that were refused most, by their first 1,024 bytes', async () => {
  /** @type {any[][]} */
  const sent = [];
  const reports = new GateReports('pool', ['api'], async (words) => sent.push(words) && ['api', 0, 3000, []]);
  for (const customer of [...Array(3).fill('é'.repeat(600)), ...Array(2).fill(Buffer.of(255)), ...Array(9).fill(''), ...Array(5000).keys()]) {
    reports.count('refused', 0, typeof customer === 'number' ? String(customer) : customer);
  }
  while (sent.length < 1) await sleep(10);
  reports.count('entered', 0, 'ann');
  while (sent.length < 2) await sleep(10);
  assert.deepEqual(sent[0].slice(5, 11), ['api', '@REFUSED', Buffer.from('é'.repeat(512)), 3, Buffer.of(255), 2]);
  assert.deepEqual(sent.map(({length}) => length), [7 + 2 * 64, 6]);
});
