'use strict';
// The limiter for rate-limiter-flexible.
const assert = require('node:assert/strict');
const {randomUUID} = require('node:crypto');
const {test} = require('node:test');
const {setTimeout: sleep} = require('node:timers/promises');
const flexible = require('rate-limiter-flexible');
const {brigadeLimiter} = require('../../../clients/node/src/rate_limiter_flexible');
const {captureWarnings, clientWithoutNodes, newClient} = require('./support');

const client = newClient();
const limiter = (options) => brigadeLimiter(flexible, {client, points: 2, duration: 86_400, keyPrefix: randomUUID(), ...options});

function refusal(error) {
  if (error instanceof flexible.RateLimiterRes) return error;
  throw error;
}

// Whether each cost is admitted, one after the other.
async function admits(one, costs = [1, 1, 1], key = 'me') {
  const admitted = [];
  for (const cost of costs) admitted.push(await one.consume(key, cost).then(() => true, (error) => !refusal(error)));
  return admitted;
}

test('admits what the memory limiter admits', async () => {
  for (const [points, duration, costs] of [[0, 60], [-1, 60], [0.5, 60], [2.5, 86_400], [2, 0], [2, 86_400.5], [2, 86_400, [1e20]],
    [Number.MAX_SAFE_INTEGER, 1], [1e12, 0], [1e15, 86_400, [4e14, 4e14, 4e14]]]) {
    assert.deepEqual(await admits(limiter({points, duration}), costs),
      await admits(new flexible.RateLimiterMemory({points, duration}), costs), `${points} in ${duration} s`);
  }
  assert.deepEqual(await admits(limiter({points: Infinity})), [true, true, true]);
  assert.equal((await limiter({points: 0}).get('me')).remainingPoints, 0);
});

test('counts in a declared sliding window', async () => {
  const one = limiter({declared: 'sliding'});
  assert.deepEqual(await admits(one), [true, true, false]);
  for (const result of [await one.consume('me').catch(refusal), await one.get('me')]) assert(result.msBeforeNext > 80_000_000);
  assert.equal((await one.get('you')).remainingPoints, 2);
  await assert.rejects(one.block('me', 1), /declared/);
  assert.throws(() => limiter({declared: 'sliding', blockDuration: 1}), /declared/);
});

test('keeps the bucket of earlier releases', async () => {
  await limiter({points: 5, keyPrefix: 'flex'}).consume('me');
  assert.equal((await client.throttle('flex:me', 4, 5, 86_400, 0)).remaining, 4);
});

test('msBeforeNext is long enough, and not rounded up to a second', async () => {
  const one = limiter({duration: 0.25});
  for (let refusals = 0; refusals < 4;) {
    const [first] = await Promise.allSettled([1, 2, 3].map(() => one.consume('me'))).then((all) => all.filter(({reason}) => reason));
    if (!first) continue;
    refusals++;
    assert(refusal(first.reason).msBeforeNext <= 126);
    await sleep(first.reason.msBeforeNext + 1); // a timer may fire up to 1 ms early
    await one.consume('me');
  }
});

test('points, duration and customDuration may change', async () => {
  const one = limiter();
  one.points = 1;
  assert.deepEqual(await admits(one), [true, false, false]);
  one.duration = 3600;
  assert.equal((await one.consume('a')).msBeforeNext > 4e6, false);
  assert.equal((await one.consume('b', 1, {customDuration: 7200})).msBeforeNext > 4e6, true);
});

test('insuranceLimiter decides when no node does, and only then', async () => {
  const insurance = () => new flexible.RateLimiterMemory({points: 1, duration: 86_400});
  assert.deepEqual(await admits(limiter({insuranceLimiter: insurance()})), [true, true, false]);
  for (const down of [clientWithoutNodes(), clientWithoutNodes({undecided: 'refuse'}), newClient({token: 'wrong'})]) {
    const one = limiter({client: down, insuranceLimiter: insurance()});
    assert.deepEqual(await admits(one), [true, false, false]);
    assert.equal((await one.get('me')).consumedPoints, 3);
  }
});

test('without insurance no decision is an error, unless the client is told to admit', async () => {
  for (const options of [{}, {blockDuration: 1}, {declared: 'sliding'}]) {
    const one = limiter({client: clientWithoutNodes(), ...options});
    for (const method of ['consume', 'get']) await assert.rejects(one[method]('me'), /no node decided/);
  }
  const admitting = clientWithoutNodes({undecided: 'admit'});
  assert.deepEqual(await admits(limiter({client: admitting})), [true, true, true]);
  await assert.rejects(limiter({client: admitting, rejectIfRedisNotReady: true}).consume('me'), /no node decided/);
});

test('execEvenly spaces out what is admitted', async () => {
  const one = limiter({points: 10_000, execEvenly: true, execEvenlyMinDelayMs: 0, duration: 1000});
  const begun = performance.now();
  await Promise.all([1, 2, 3].map(() => one.consume('me')));
  assert(performance.now() - begun >= 190); // the third is due after two tokens of 100 ms
});

test('inMemoryBlockOnConsumed blocks in this process', async () => {
  const one = limiter({inMemoryBlockOnConsumed: 4, inMemoryBlockDuration: 1_000_000});
  await admits(one, [1, 1]);
  const wait = async () => (await one.consume('me').catch(refusal)).msBeforeNext;
  assert.deepEqual([await wait() > 1e8, await wait() > 1e8, await wait() > 1e8], [false, true, true]);
  assert.deepEqual(await admits(one, [1], 'another'), [true]);
  one.deleteInMemoryBlockedAll();
  assert(await wait() < 1e8);
});

test('blockDuration bans a refused key for every process, for that long', async () => {
  const options = {duration: 0.2, keyPrefix: randomUUID()};
  const [one, other] = [limiter({...options, blockDuration: 900}), limiter(options)];
  let refused;
  while (!refused) refused = await one.consume('me', 2).then(() => undefined, refusal);
  assert.equal(refused.msBeforeNext, 900_000);
  assert.equal((await one.consume('costly', 3).catch(refusal)).msBeforeNext, 900_000);
  one.blockDuration = 0.001;
  assert.deepEqual(await admits(one, [3], 'brief'), [false]);
  await sleep(300);
  assert.deepEqual(await admits(one, [1], 'brief'), [true]);
  for (const key of ['me', 'costly']) assert.deepEqual(await admits(other, [1], key), [false]);
  const {consumedPoints, msBeforeNext} = await other.get('me');
  assert(consumedPoints > 2 && msBeforeNext > 800_000);
});

test('block() bans a key at once, and replaces its ban', async () => {
  const one = limiter();
  assert.equal((await one.block('me', 0)).msBeforeNext, -1);
  assert.deepEqual([await admits(one, [1]), await admits(one, [1], 'another')], [[false], [true]]);
  assert.equal((await one.block('me', 0.05)).msBeforeNext, 50);
  await sleep(100);
  assert.deepEqual(await admits(one), [true, true, false]);
  await assert.rejects(one.block('me', -1), /seconds/);
  await assert.rejects(limiter({client: clientWithoutNodes()}).block('me', 5), /no node decided/);
});

test('odd keys are limited, and objects without text are errors', async () => {
  for (const key of ['x'.repeat(300_000), '', Buffer.from([0xff])]) {
    assert.deepEqual(await admits(limiter(), [1, 1, 1], key), [true, true, false]);
  }
  await assert.rejects(limiter().consume(Promise.resolve('me')), /await it/);
});

test("works inside the library's wrappers", async () => {
  assert.deepEqual(await admits(new flexible.BurstyRateLimiter(limiter({points: 0}), limiter())), [true, true, false]);
  assert.deepEqual(await admits(new flexible.RLWrapperTimeouts({limiter: limiter(), timeoutMs: 60_000})), [true, true, false]);
  const queue = new flexible.RateLimiterQueue(limiter({points: 1, duration: 0.05}));
  assert.deepEqual(await Promise.all([1, 2, 3].map(() => queue.removeTokens(1))), [0, 0, 0]);
});

test('names what it cannot honour', async (t) => {
  const warnings = captureWarnings(t);
  limiter({blockDuration: 900, execEvenly: false, storeClient: undefined});
  assert.equal(warnings(), '');
  for (const [name, value] of Object.entries({blockOnConsumed: 5, inMemoryBlockDuration: 9, storeClient: {},
    customIncrTtlLuaScript: 'x', insuranceLimiter: {}, points: 'many'})) {
    assert(!warnings().includes(name));
    limiter({[name]: value});
    assert(warnings().includes(name), name);
  }
  assert.deepEqual(await admits(limiter(), [0.5, 0.5, 0.5]), [true, true, false]);
  assert.match(warnings(), /rounded up/);
});
