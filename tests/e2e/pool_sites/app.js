'use strict';
// The Node sites of test_pools.py: app.js express|express4|fastify PORT.
const assert = require('node:assert/strict');
const {createHmac} = require('node:crypto');
const {existsSync} = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const {promisify} = require('node:util');
const {Pool} = require('pg');
const {Client} = require('../../../clients/node');

const [framework, port] = process.argv.slice(2);
const {NODES = '', LIMIT = '', DATABASE, POOL_SIZE, POOL_TIMEOUT_MS, GATE} = process.env;
const {rateLimit} = require(`../../../clients/node/src/${framework.replace('4', '')}`);

const client = new Client(NODES, {timeoutMs: 60_000});
const settings = {host: '127.0.0.1', port: Number(DATABASE), user: 'shop', database: 'postgres', max: Number(POOL_SIZE),
  connectionTimeoutMillis: Number(POOL_TIMEOUT_MS)};
const gate = client.gate(LIMIT, 1);
const header = (/** @type {string} */ name) => (/** @type {any} */ request) => request.headers[name];
const limiter = () => rateLimit({client, pools: GATE === '0' ? [] : [db], customer: header('x-user'),
  limits: [...['quota', 'bill', 'pace'].map((name) => ({name, key: header('x-user')})), {name: LIMIT, priority: header('x-class')}]});
/** @type {any} a Pool, or Fastify's `app.pg` */
let db;
/** @type {Map<string, Promise<void>>} */
const shared = new Map();

/** @param {string} tag */
async function file(tag) {
  while (!existsSync(tag)) await sleep(10);
}

/**
 * @param {string} tag
 * @param {() => Promise<unknown>} [meanwhile]
 */
async function query(tag, meanwhile) {
  console.log(`asks ${tag}`);
  const connection = await db.connect();
  try {
    console.log(`got ${tag}`);
    await connection.query('select 1');
    await meanwhile?.();
  } finally {
    connection.release();
  }
}

const slowQuery = () => db.query('select pg_sleep(0.05)');

/** @param {string} tag */
async function loop(tag) {
  console.log(`loops ${tag}`);
  while (!existsSync(tag)) await slowQuery();
}

/** @param {string} tag */
async function transact(tag) {
  const connection = await db.connect();
  const note = () => connection.query('insert into notes values ($1)', [tag]);
  try {
    await connection.query('begin');
    await note();
    await connection.query('declare found cursor for select * from notes where tag = $1', [tag]);
    while ((await connection.query('fetch 1 from found')).rowCount > 0);
    await note();
    await connection.query('commit');
  } finally {
    connection.release();
  }
  assert.equal((await db.query('select * from notes where tag = $1', [tag])).rowCount, 2);
}

/** @type {Record<string, (tag: string) => unknown>} */
const STEPS = {
  q: query,
  h: (tag) => query(tag, () => file(tag)),
  n: (tag) => query(tag, () => db.query('select 1')),
  w: file,
  j(tag) {
    file(tag).then(() => query(tag));
  },
  b(tag) {
    console.log(`asks ${tag}`);
    return gate.run(() => {
      console.log(`got ${tag}`);
      return file(tag);
    });
  },
  s: slowQuery,
  l: loop,
  p: (tag) => Promise.all(Array.from({length: 8}, () => loop(tag))),
  k(tag) {
    for (let i = 0; i < 8; i++) loop(tag).catch((error) => console.log(`failed ${tag} ${error}`));
  },
  t: transact,
  u(tag) {
    console.log(`shares ${tag}`);
    if (!shared.has(tag)) shared.set(tag, query(tag));
    return shared.get(tag);
  },
  r() {
    (db.pool ?? db).options.max *= 2;
  },
};

/** @param {any} request */
async function run({query: {do: steps, tag}}) {
  try {
    for (const step of steps.split(',').filter(Boolean)) await STEPS[step](tag);
  } catch (error) {
    console.log(`failed ${tag} ${error}`);
    throw error;
  }
}

/**
 * @param {any} socket
 * @param {any} request
 */
const chat = (socket, request) => run(request).then(() => socket.send('done'), () => socket.close());

async function express() {
  const [app, session] = [require(framework)(), require('express-session')];
  require('express-ws')(app);
  db = new Pool(settings);
  const store = new (require('connect-pg-simple')(session))({pool: db, createTableIfMissing: true});
  await promisify(store.set.bind(store))('ann', {cookie: {}});
  const cookie = `connect.sid=${encodeURIComponent(`s:ann.${createHmac('sha256', 'secret').update('ann').digest('base64').replace(/=+$/, '')}`)}`;
  app.use((/** @type {any} */ req, /** @type {any} */ res, /** @type {() => void} */ next) => {
    if (req.headers['x-login']) req.headers.cookie = cookie;
    next();
  });
  app.use(session({store, secret: 'secret', resave: false, saveUninitialized: false}), limiter());
  return app.ws('/socket', chat);
}

async function fastify() {
  const app = require('fastify')();
  await app.register(require('@fastify/websocket')).register(require('@fastify/postgres'), settings);
  db = app.pg;
  app.addHook('onRequest', async (/** @type {any} */ {headers}) => headers['x-login'] && db.query('select 1'));
  return app.addHook('onRequest', limiter()).get('/socket', {websocket: true}, chat);
}

(framework === 'fastify' ? fastify : express)().then(async (app) => {
  await db.query('create table if not exists notes (tag text)');
  for (const [path, statusOfError] of Object.entries({'/work': undefined, '/catch': 500, '/cope': 200})) {
    app.get(path, async (/** @type {any} */ request, /** @type {any} */ response) => {
      await run(request).catch((error) => {
        if (!statusOfError) throw error;
        response.status(statusOfError);
      });
      return response.send('done');
    });
  }
  app.get('/stream', async (/** @type {any} */ request, /** @type {any} */ response) => {
    response.hijack?.();
    const raw = response.raw ?? response;
    raw.write('begun');
    await run(request);
    raw.end('done');
  });
  app.listen({port: Number(port), host: '127.0.0.1'});
});
