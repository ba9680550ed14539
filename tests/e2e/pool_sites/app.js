'use strict';
// The Node sites of test_pools.py: app.js express|fastify PORT.
const {existsSync} = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const {Pool} = require('pg');
const {Client} = require('../../../clients/node');

const [framework, port] = process.argv.slice(2);
const {NODES = '', LIMIT = '', DATABASE, POOL_TIMEOUT_MS} = process.env;
const {rateLimit} = require(`../../../clients/node/src/${framework}`);

const client = new Client(NODES, {timeoutMs: 60_000});
const pool = new Pool({host: '127.0.0.1', port: Number(DATABASE), user: 'shop', database: 'postgres', max: 1,
  connectionTimeoutMillis: Number(POOL_TIMEOUT_MS)});
const gate = client.gate(LIMIT, 1);
const header = (/** @type {string} */ name) => (/** @type {any} */ request) => request.headers[name];
const limiter = rateLimit({client, pools: [pool], customer: header('x-user'),
  limits: [...['quota', 'bill', 'pace'].map((name) => ({name, key: header('x-user')})), {name: LIMIT, priority: header('x-class')}]});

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
  const connection = await pool.connect();
  try {
    console.log(`got ${tag}`);
    await connection.query('select 1');
    await meanwhile?.();
  } finally {
    connection.release();
  }
}

/** @type {Record<string, (tag: string) => unknown>} */
const STEPS = {
  q: query,
  h: (tag) => query(tag, () => file(tag)),
  n: (tag) => query(tag, () => pool.query('select 1')),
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
};

const app = require(framework)();
if (framework === 'fastify') app.addHook('onRequest', limiter);
else app.use(limiter);
for (const [path, statusOfError] of Object.entries({'/work': undefined, '/catch': 500, '/cope': 200})) {
  app.get(path, async (/** @type {any} */ {query: {do: steps, tag}}, /** @type {any} */ response) => {
    try {
      for (const step of steps.split(',').filter(Boolean)) await STEPS[step](tag);
    } catch (error) {
      console.log(`failed ${tag} ${error}`);
      if (!statusOfError) throw error;
      response.status(statusOfError);
    }
    return response.send('done');
  });
}
app.get('/stream', async (/** @type {any} */ {query: {tag}}, /** @type {any} */ response) => {
  response.hijack?.();
  const raw = response.raw ?? response;
  raw.write('begun');
  await query(tag);
  raw.end();
});
app.listen({port: Number(port), host: '127.0.0.1'});
