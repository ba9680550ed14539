// A user's program, which must pass `tsc --strict`. It is not run.
import express, {Request} from 'express';
import {rateLimit as libraryLimit} from 'express-rate-limit';
import fastify, {FastifyRequest} from 'fastify';
import * as flexible from 'rate-limiter-flexible';
import {Client, Decision, Options, PoolBusy, RefusedError, addressKey} from 'brigade-client';
import {rateLimit, routeLimit, setUsed} from 'brigade-client/express';
import {BrigadeStore} from 'brigade-client/express-rate-limit';
import {rateLimit as hook, routeLimit as routeHook, setUsed as setCost} from 'brigade-client/fastify';
import {brigadeLimiter} from 'brigade-client/rate-limiter-flexible';

const client = new Client('127.0.0.1:7421', {undecided: 'refuse', localRates: {web: '100/m'}});

const app = express();
app.use(rateLimit({client, limit: 'web', key: (req) => addressKey(req.ip), skip: ['/health']}));
app.use(libraryLimit({limit: 5, store: new BrigadeStore(client)}));
app.get('/:id', routeLimit({client, limit: 'web', key: (req: Request) => req.headers['x-user']}), (req, res) => res.send(req.params.id));

const limit = hook({client, limits: [{name: 'web', key: (request: FastifyRequest) => request.ip, cost: 0.5}]});
fastify().addHook('onRequest', limit).get('/', {preHandler: routeHook({client, limit: 'web'})}, async () => 'hello');

app.use(rateLimit({client, xRateLimit: 'unix', limits: [{name: 'llm', reserve: true, suffix: '-tokens'}, {name: 'cents', headers: false}]}));
app.get('/', (req) => setUsed(req, 'llm', 5));
fastify().get('/', async (request) => setCost(request, 'llm', 5));

brigadeLimiter(flexible, {client, points: 5, duration: 60});

// Without local rates, these are all the sources.
const SOURCES = {local: 0, borrowed: 1, home: 2, strict: 3, shadow: 4, none: 5};

export async function sources(options: Options, error: unknown): Promise<number[]> {
  const plain = new Client('127.0.0.1:7421', options);
  const decision: Decision = await new Client('127.0.0.1:7421', {timeoutMs: 50}).acquire('web');
  rateLimit({client: plain, limit: 'web', refusal: (_, {results}) => SOURCES[results[0].source]});
  libraryLimit({store: new BrigadeStore(plain)});
  return [
    SOURCES[decision.source],
    await plain.call('web', (call) => SOURCES[call.decision.source]),
    error instanceof RefusedError ? SOURCES[error.decision.source] : 0,
    {...SOURCES, client: 6}[(await client.acquire('web')).source],
    // @ts-expect-error: a local rate is one more source
    SOURCES[(await client.acquire('web')).source],
  ];
}

export function gated(pool: object): Promise<number> {
  rateLimit({client, limit: 'api', pools: [pool], customer: (request) => request.user.id});
  return client.gate('api', 10, {name: 'gpu'}).run(async () => 1).catch((error) => (error instanceof PoolBusy ? error.limit.length : -1));
}

export async function work(signal: AbortSignal): Promise<number> {
  const decision = await client.acquire('llm', {key: 'alice', cost: 0.5, reserve: true});
  await client.renew(decision, 0.1);
  await client.settle(decision, 0.25, {outcome: 'ok'});
  // @ts-expect-error: the types are not `any`
  await client.acquire('llm', {cost: 'much'});
  try {
    return await client.call('partner', {waitMs: 1000, signal, undecided: 'admit'}, async (call) => call.decision.remaining);
  } catch (error) {
    return error instanceof RefusedError ? error.decision.retryAfterMs : 0;
  }
}
