'use strict';
// The Node sites of test_middleware_contract.py: app.js express|express4|fastify PORT. MODE says which limiters they have.
const {Readable} = require('node:stream');
const {setInterval: every, setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('../../../clients/node');

const [framework, port] = process.argv.slice(2);
const {MODE, NODES} = process.env;
const USER = {name: 'ann', password_hash: 'secret'};
const SIGN_IN_MS = 300;

const client = new Client(NODES, {timeoutMs: 60_000, localRates: {outer: '2/d'}});
const userOf = (request) => request.headers['x-user'];
const key = (request) => (request.headers['x-slow'] ? sleep(SIGN_IN_MS, userOf(request)) : userOf(request));
const note = (what, request) => console.log(`${what} ${userOf(request)}`);
const ticks = () => Readable.from(every(100, 'tick\n'));
const {rateLimit, routeLimit} = require(`../../../clients/node/src/${framework.replace('4', '')}`);
const PAGE = '<h1>Slow down</h1>';
const PAGES = {
  html: (request, response) => response.type('text/html').send(PAGE),
  late: (request, response) => (framework === 'fastify' ? response.type('text/html') && sleep(1, PAGE) : void setTimeout(() => response.send(PAGE), 1)),
  away: (request, response) => (framework === 'fastify' ? response.redirect('/plans', 303) : response.redirect(303, '/plans')),
  failing: () => Promise.reject(Object.assign(new Error(), {status: 429})),
};
const options = {client, refusal: (request) => PAGES[request.headers['x-page']], ...(MODE === 'both' && {xRateLimit: true})};
const outer = ['middleware', 'both'].includes(MODE)
  && rateLimit({...options, limits: ['outer', 'outer-quota', 'outer-bill', 'outer-slot'].map((name) => ({name, key: userOf}))});
const inner = ['route', 'both'].includes(MODE)
  ? [routeLimit({...options, limits: [{name: 'inner', key}, {name: 'inner-bill', key: userOf}, {name: 'inner-slot', key: userOf}]})] : [];
const echo = (socket) => socket.on('message', (message) => socket.send(String(message)));
const signIn = (request, response, next) => setTimeout(next, SIGN_IN_MS);

function express() {
  const app = require(framework)();
  require('express-ws')(app);
  app.use((req, res, next) => {
    next();
    if (req.path === '/overtaken') res.sendStatus(503);
  });
  if (outer) app.use(outer);
  const route = (path, handler, ...layers) => app.get(path, ...layers, ...inner, handler);
  function hello(req, res) {
    note('ran', req);
    if (!res.headersSent) res.status(201).set('X-Own', 'yes').send('hello');
  }

  route('/plain', hello);
  route('/serialised', (req, res) => res.json(USER), (req, res, next) => {
    const {json} = res;
    res.json = ({name}) => json.call(res, {name});
    next();
  });
  route('/guarded', hello);
  route('/failing', () => JSON.parse(''));
  route('/missing', (req, res, next) => next({status: 404}));
  route('/async', async (req, res) => hello(req, await sleep(1, res)));
  route('/stream', (req, res) => Readable.from(['one\n', 'two\n']).pipe(res));
  route('/endless', (req, res) => ticks().pipe(res));
  route('/late', hello, (req, res, next) => {
    setTimeout(() => res.sendStatus(503), SIGN_IN_MS / 10);
    next();
  }, signIn);
  route('/slow', hello, signIn);
  route('/overtaken', hello);
  if (inner.length > 0) app.use('/echo', ...inner);
  app.ws('/echo', echo);
  app.use((error, req, res, next) => (res.headersSent ? next(error) : res.status(error.status ?? 500).send('sorry')));
  app.listen(Number(port), '127.0.0.1');
}

async function fastify() {
  const app = require('fastify')();
  await app.register(require('@fastify/websocket'));
  app.addHook('onRequest', (request, reply, done) => {
    done();
    if (request.url === '/overtaken') reply.code(503).send();
  });
  if (outer) app.addHook('onRequest', outer);
  const route = (path, handler, {before = [], ...options} = {}) => app.get(path, {preHandler: [...before, ...inner], ...options}, handler);
  function hello(request, reply) {
    note('ran', request);
    return reply.code(201).header('X-Own', 'yes').send('hello');
  }

  app.setErrorHandler((error, request, reply) => reply.code(error.status ?? 500).send('sorry'));
  route('/plain', hello);
  const shown = {type: 'object', properties: {name: {type: 'string'}}};
  route('/serialised', async () => USER, {schema: {response: {default: shown}}});
  route('/guarded', hello, {errorHandler: (error, request, reply) => reply.code(500).send('sorry')});
  route('/failing', async () => JSON.parse(''));
  route('/missing', () => Promise.reject(Object.assign(new Error(), {status: 404})));
  route('/async', (request, reply) => sleep(1).then(() => hello(request, reply)));
  route('/stream', async () => Readable.from(['one\n', 'two\n']));
  route('/endless', async () => ticks());
  route('/late', () => {}, {before: [(request, reply, done) => { // its answer is still being sent when the limit decides
    setTimeout(() => reply.raw.writeHead(503).write('late'), SIGN_IN_MS / 10);
    setTimeout(() => reply.raw.end(), 2 * SIGN_IN_MS);
    done();
  }, signIn]});
  route('/slow', hello, {before: [signIn]});
  route('/overtaken', hello);
  route('/socket', () => {}, {websocket: true});
  route('/echo', echo, {websocket: true});
  await app.listen({port: Number(port), host: '127.0.0.1'});
}

(framework === 'fastify' ? fastify : express)();
