'use strict';
// Puts a gate before a Pool of node-pg, whose query() goes through its connect().
const {AsyncResource} = require('node:async_hooks');
const {gatedRequests} = require('./gated_requests');
const {JOIN, PoolBusy, RESIZE} = require('./pool_gate');

/** @typedef {(error?: Error, connection?: any, release?: (error?: unknown) => void) => void} Connected */

const UNBOUNDED = 1e9; // places, for a `max` that has become infinite
/** @type {WeakSet<object>} */
const guarded = new WeakSet();
const timeoutError = () => new Error('timeout exceeded when trying to connect'); // as node-pg says it

/**
 * @param {any} pool
 * @param {(size: number) => any} gateOf
 */
function guardPool(pool, gateOf) {
  if (typeof pool?.connect !== 'function' || typeof pool.query !== 'function' || !Number.isInteger(Number(pool.options?.max))) {
    throw new TypeError('brigade: pools: expected a Pool of node-pg with a finite max. For anything else, use client.gate()');
  }
  if (guarded.has(pool)) return;
  guardConnect(pool, gateOf(Number(pool.options.max)));
  guardQuery(pool);
  guarded.add(pool);
}

/**
 * @param {any} pool
 * @param {any} gate
 */
function guardConnect(pool, gate) {
  const connect = pool.connect.bind(pool);
  // node-pg too heeds a new `max` at its next checkout or release.
  const resize = () => gate[RESIZE](pool.options.max < UNBOUNDED ? Math.ceil(pool.options.max) : UNBOUNDED);
  let waiting = 0;

  /** @param {Connected} done */
  function checkOut(done) {
    const scope = new AsyncResource('brigade.checkout'); // another request's release wakes it
    const ms = Number(pool.options.connectionTimeoutMillis);
    resize();
    waiting++;
    gate[JOIN]((/** @type {Error | undefined} */ refusal, /** @type {() => void} */ leave) => {
      waiting--;
      if (refusal) scope.runInAsyncScope(done, undefined, refusal, undefined, leave);
      else take(leave, (...told) => scope.runInAsyncScope(done, undefined, ...told));
    }, ms > 0 ? {ms, error: timeoutError} : undefined);
  }

  /**
   * @param {() => void} leave
   * @param {Connected} done
   */
  function take(leave, done) {
    let hasAnswered = false;
    /** @type {Connected} */
    const connected = (error, connection, release) => {
      hasAnswered = true;
      if (error) {
        leave();
        return done(error, undefined, leave);
      }
      connection.release = (/** @type {unknown} */ failure) => {
        resize();
        leave(); // the next waiter goes on only after this turn
        release?.(failure);
      };
      return done(undefined, connection, connection.release);
    };
    try {
      gatedRequests.current.run(undefined, connect, connected); // a new socket would keep this request's context for all later ones
    } catch (error) {
      if (hasAnswered) throw error;
      connected(/** @type {Error} */ (error)); // such as a malformed connection string
    }
  }

  pool.connect = (/** @type {Connected | undefined} */ done) => {
    if (pool.ending) return connect(done);
    if (done) return checkOut(done);
    return new Promise((resolve, reject) => {
      checkOut((error, connection) => (error ? reject(error) : resolve(connection)));
    });
  };
  Object.defineProperty(pool, 'waitingCount', {configurable: true, get: () => waiting + Reflect.get(Object.getPrototypeOf(pool), 'waitingCount', pool)});
}

/** @param {any} pool */
function guardQuery(pool) {
  const query = pool.query.bind(pool);
  pool.query = (/** @type {any[]} */ ...parts) =>
    query(...parts.map((part) => (typeof part === 'function' ? AsyncResource.bind(part) : part)))?.catch((/** @type {unknown} */ error) => {
      if (error instanceof PoolBusy) error.stack = String(error); // node-pg has given it a traceback
      throw error;
    });
}

module.exports = {guardPool};
