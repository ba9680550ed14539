'use strict';
// A site of gates.test.js whose pool is full, and whose handlers expect no error: careless_site.js FRAMEWORK. It prints its port.
const {setTimeout: sleep} = require('node:timers/promises');
const {Pool} = require('pg');
const {Client} = require('../../../clients/node');

const framework = process.argv[2];
const app = require(framework)(); // Brigade comes later, and so misses Fastify's announcement
const {rateLimit} = require(`../../../clients/node/src/${framework.replace('4', '')}`);

const pool = new Pool({host: '127.0.0.1', port: Number(process.env.DATABASE), user: 'shop', database: 'postgres', max: 1});
const limiter = rateLimit({client: new Client(String(process.env.TEST_NODE), {timeoutMs: 60_000}), limit: 'brief', pools: [pool]});
const query = () => pool.query('select 1');
/** @type {Promise<unknown> | undefined} */
let shared;
let wake = () => {};

/** @type {Record<string, () => Promise<unknown>>} */
const WORK = {
  awaited: query,
  shared: () => (shared ??= query()),
  async two() {
    for (const one of [query(), query()].reverse()) await one;
  },
  wrapped: () => query().catch((/** @type {Error} */ cause) => Promise.reject(new Error('query failed', {cause}))),
  callback: () => new Promise((resolve) => {
    pool.query('select 1', (/** @type {any[]} */ ...[, result]) => resolve(result.rows));
  }),
  forgotten: () => new Promise((resolve) => { // it answers long after its 503
    query();
    wake = () => resolve(undefined);
  }),
  async alive() {
    wake();
    await sleep(1);
  },
};

process.on('unhandledRejection', () => process.exit(1));
if (framework === 'fastify') app.addHook('onRequest', limiter);
else app.use(limiter);
app.get('/:name', async (/** @type {any} */ {params}, /** @type {any} */ response) => {
  response.header('X-Own', 'kept');
  await WORK[params.name]();
  return response.send('done');
});
pool.connect().then(async () => {
  const started = await app.listen({port: 0, host: '127.0.0.1'});
  await sleep(300); // for the gate's terms; without them it only refuses later
  console.log(String((app.server ?? started).address().port));
});
