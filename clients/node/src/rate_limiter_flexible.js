'use strict';
// A limiter for rate-limiter-flexible (5 and newer), beside its RateLimiterRedis: {points: 5, duration: 60} is a bucket of 5
// tokens for each key in the whole cluster, and 5 more in a minute. Nothing has to be declared. The library is handed in:
// this package may lie where it is not found.
const {setTimeout: sleep} = require('node:timers/promises');
const {RequestError} = require('./client');
const {keyWord} = require('./keys');
const {MemoryBlocks} = require('./memory_blocks');
const {DeclaredQuota, Quota, TOKENS_MAX} = require('./quota');
const {NoDecision} = require('./undecided');
const {Warnings} = require('./warnings');

const IMPOSSIBLE = ['penalty', 'reward', 'set', 'delete'];
const BAN_MAX_MS = 3650 * 86_400_000;
const TIMER_MAX_MS = 2 ** 31 - 1;

const banMs = (seconds) => Math.min(Math.ceil(1000 * seconds), BAN_MAX_MS);

function brigadeLimiter({RateLimiterCompatibleAbstract, RateLimiterMemory, RateLimiterRes}, options) {
  const {client, points, duration, keyPrefix = 'rlflx', blockDuration, blockOnConsumed, execEvenly, execEvenlyMinDelayMs,
    inMemoryBlockOnConsumed, inMemoryBlockDuration, insuranceLimiter, rejectIfRedisNotReady, declared, ...others} = options;
  if (typeof duration !== 'number' || !(duration >= 0)) throw new TypeError('brigade: duration must be seconds, 0 or more');
  if (declared && blockDuration > 0) throw new TypeError('brigade: blockDuration is not possible with `declared`: give the limit a `ban`');
  const warnings = new Warnings(`rate-limiter-flexible (${keyPrefix})`);
  warnings.ignored(others);
  if (Number.isNaN(Number(points))) warnings.say('points is not a number: everything is refused');
  if (blockOnConsumed > 0) warnings.say('blockOnConsumed has no effect: use blockDuration, or inMemoryBlockOnConsumed');
  if (inMemoryBlockDuration > 0 && !(inMemoryBlockOnConsumed > 0)) {
    warnings.say('inMemoryBlockDuration has no effect without inMemoryBlockOnConsumed');
  }
  const newBlocks = () => (inMemoryBlockOnConsumed > 0 ? new MemoryBlocks(RateLimiterMemory) : undefined);

  class RateLimiterBrigade extends RateLimiterCompatibleAbstract {
    // A program may change these later, as with the library's own limiters.
    keyPrefix = keyPrefix;
    points = points;
    duration = duration;
    blockDuration = blockDuration ?? 0;
    execEvenly = Boolean(execEvenly);
    execEvenlyMinDelayMs = execEvenlyMinDelayMs;
    #insurance;
    #blocks = newBlocks();

    get insuranceLimiter() { return this.#insurance; }

    set insuranceLimiter(limiter) {
      this.#insurance = typeof limiter?.consume === 'function' ? limiter : undefined;
      if (this.#insurance) Object.assign(limiter, {blockDuration: this.blockDuration, execEvenly: this.execEvenly});
      else if (limiter) warnings.say('insuranceLimiter has no effect: it is not a limiter');
    }

    // Rejects with a RateLimiterRes when refused, with an Error when nobody decided, unless the client is told to admit then.
    consume(key, pointsToConsume = 1, callOptions = {}) {
      return this.#insured(this.#consume(key, Number(pointsToConsume), this.#seconds(callOptions)),
        (limiter) => limiter.consume(key, pointsToConsume, callOptions));
    }

    get(key, callOptions = {}) {
      return this.#insured(this.#ask(key, 0, this.#seconds(callOptions)).then(({result}) => result),
        (limiter) => limiter.get(key, callOptions));
    }

    // Bans the key in the whole cluster. The library's 0 means for ever, which is ten years here.
    block(key, secDuration, callOptions = {}) {
      return this.#insured(this.#block(key, Number(secDuration), this.#seconds(callOptions)),
        (limiter) => limiter.block(key, secDuration, callOptions));
    }

    deleteInMemoryBlockedAll() {
      this.#blocks = newBlocks();
    }

    #insured(asked, askInsurance) {
      return asked.catch((error) => {
        if (this.#insurance && (error instanceof NoDecision || error instanceof RequestError)) return askInsurance(this.#insurance);
        throw error;
      });
    }

    // The library's 0 means that points never come back.
    #seconds(callOptions) {
      return Number(callOptions?.customDuration >= 0 ? callOptions.customDuration : this.duration) || Infinity;
    }

    async #block(key, blockSeconds, seconds) {
      if (!(blockSeconds >= 0)) throw new TypeError('brigade: block() needs seconds, 0 or more');
      if (declared) throw new Error('brigade: block() is not possible with `declared`: use `brigade ban`');
      const amount = Number(this.points);
      if (amount === Infinity) throw new Error('brigade: block() is not possible with points of Infinity: no node is asked');
      const blockMs = banMs(blockSeconds || Infinity);
      if (amount >= 1) { // with less, every key is refused anyway
        const quota = new Quota(amount, seconds);
        const word = keyWord(key, `${this.keyPrefix}:`);
        const {decided, admitted, reason} = await quota.throttle(client, word, 0, {blockMs});
        if (!decided || reason === 'queue_full') throw new NoDecision();
        if (admitted) throw new Error('brigade: the key is not blocked: its shard has as many bans as it can keep');
      }
      return new RateLimiterRes(0, blockSeconds === 0 ? -1 : blockMs, amount + 1, false);
    }

    // With blockDuration the first refusal bans the key, as in the library. That includes a cost above `points`.
    async #throttle(word, quota, quantity, fits) {
      if (declared) return quota.ask(client, declared, word, quantity);
      if (this.blockDuration > 0) {
        const ban = {after: 1, withinMs: 1, forMs: banMs(this.blockDuration)};
        return quota.throttle(client, word, fits || quota.tokens >= TOKENS_MAX ? quantity : quota.tokens + 1, {ban});
      }
      return quota.throttle(client, word, quantity);
    }

    async #consume(key, cost, seconds) {
      if (!(cost >= 0)) throw new RequestError({code: 'ERR', text: 'ERR expected points to consume of at least 0'});
      if (cost % 1 > 0) warnings.say('points to consume that are not a whole number are rounded up');
      const blocks = this.#blocks;
      const name = blocks && Buffer.from(keyWord(key)).toString('latin1');
      const blockedMs = blocks ? await blocks.msLeft(name) : 0;
      if (blockedMs > 0) throw new RateLimiterRes(0, blockedMs);
      const {admitted, result, ahead = 0, msPerToken = 0} = await this.#ask(key, cost, seconds);
      if (!admitted) {
        const refused = blocks && await blocks.countRefused(name, cost, seconds === Infinity ? 0 : seconds);
        if (blocks && result.consumedPoints - cost + refused >= inMemoryBlockOnConsumed) {
          if (inMemoryBlockDuration > 0) result.msBeforeNext = 1000 * inMemoryBlockDuration;
          await blocks.block(name, result.msBeforeNext);
        }
        throw result;
      }
      if (this.execEvenly && ahead > 0 && seconds < Infinity) { // each waits for the tokens that were taken before it
        const delay = Math.min(ahead * Math.max(msPerToken, this.execEvenlyMinDelayMs ?? 0), TIMER_MAX_MS);
        result.msBeforeNext = Math.max(0, Math.ceil(result.msBeforeNext - delay));
        await sleep(delay);
      }
      return result;
    }

    // The library counts what is refused, too: above `points` it blocks. get() says so when consume() would refuse.
    async #ask(key, cost, seconds) {
      const word = keyWord(key, `${this.keyPrefix}:`);
      const amount = Number(this.points);
      const windowMs = seconds === Infinity ? -1 : Math.ceil(1000 * seconds);
      if (amount === Infinity) return {admitted: true, result: new RateLimiterRes(amount, 0, cost, true)};
      if (!(amount >= 1)) return {admitted: cost === 0 && amount >= 0, result: new RateLimiterRes(0, windowMs, cost || 1, false)};
      const quota = new (declared ? DeclaredQuota : Quota)(amount, seconds);
      const fits = cost <= amount;
      const quantity = fits ? quota.quantity(cost) : 0;
      const decision = await this.#throttle(word, quota, quantity, fits);
      const {decided, remaining} = decision;
      if (!decided && (!decision.admitted || this.#insurance || rejectIfRedisNotReady)) throw new NoDecision();
      if (!decided) return {admitted: fits, result: new RateLimiterRes(amount, fits ? 0 : windowMs, cost, true)};
      const admitted = decision.admitted && fits;
      const used = quota.tokens - remaining;
      const banned = !decision.admitted && (this.blockDuration > 0 || cost === 0); // only a ban refuses a cost of 0
      let wait = windowMs;
      if (admitted && seconds < Infinity) wait = quota.waitMs(decision.resetAfterMs, used);
      else if (banned && decision.retryAfterMs >= 0 && (seconds < Infinity || cost === 0)) wait = decision.retryAfterMs;
      else if (!fits && this.blockDuration > 0) wait = banMs(this.blockDuration);
      else if (decision.retryAfterMs >= 0 && seconds < Infinity) wait = quota.waitMs(decision.retryAfterMs, quantity - remaining);
      const consumed = used * quota.unit + (admitted ? Number(cost === 0 && remaining <= 0) : cost || 1);
      const result = new RateLimiterRes(remaining * quota.unit, wait, consumed, admitted ? used === quantity : used === 0);
      return {admitted, result, ahead: used - quantity, msPerToken: quota.msFor(1)};
    }
  }

  for (const name of IMPOSSIBLE) {
    RateLimiterBrigade.prototype[name] = async () => {
      throw new Error(`brigade: ${name}() is not possible: a bucket is changed by consume() alone`);
    };
  }
  return Object.assign(new RateLimiterBrigade(), {insuranceLimiter});
}

module.exports = {brigadeLimiter};
