'use strict';
// Puts a gate before a Pool of node-pg, whose query() goes through its connect().
const {AsyncResource} = require('node:async_hooks');
const {gatedRequests} = require('./gated_requests');
const {PoolBusy} = require('./pool_busy');
const {JOIN, RESIZE} = require('./pool_gate');

/** @typedef {(error?: Error, connection?: any, release?: (error?: unknown) => void) => void} Connected */

const UNBOUNDED = 1e9; // places, for a `max` that has become infinite
/** @type {WeakSet<object>} */
const guarded = new WeakSet();
const timeoutError = () => new Error('timeout exceeded when trying to connect'); // as node-pg says it

/**
 * @param {any} given a Pool, or the `app.pg` of Fastify's plugin
 * @param {import('./reception').Reception} reception of the middleware that names it
 * @param {(size: number) => any} gateOf
 */
function guardPool(given, reception, gateOf) {
  const pool = given?.pool ?? given;
  if (typeof pool?.connect !== 'function' || typeof pool.query !== 'function' || !Number.isInteger(Number(pool.options?.max))) {
    throw new TypeError('brigade: pools: expected a Pool of node-pg with a finite max. For anything else, use client.gate()');
  }
  if (guarded.has(pool)) return;
  guardConnect(pool, gateOf(Number(pool.options.max)), reception);
  guardQuery(pool);
  guarded.add(pool);
}

/**
 * @param {any} pool
 * @param {any} gate
 * @param {import('./reception').Reception} reception
 */
function guardConnect(pool, gate, reception) {
  const connect = pool.connect.bind(pool);
  // node-pg too heeds a new `max` at its next checkout or release.
  const resize = () => gate[RESIZE](pool.options.max < UNBOUNDED ? Math.ceil(pool.options.max) : UNBOUNDED);
  const asPlaced = divertBoundConnects(pool, checkOut);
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
    }, reception, ms > 0 ? {ms, error: timeoutError} : undefined);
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
      // A new socket would keep this request's context for all later ones.
      gatedRequests.current.run(undefined, asPlaced, () => connect(connected));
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

/**
 * A connect() that was bound before the gate came, as Fastify's plugin does, is still node-pg's own. That hands each checkout to
 * newClient() or to its queue, so those send it to the gate unless it has a place.
 * @param {any} pool
 * @param {(done: Connected) => void} checkOut
 * @returns {(connect: () => void) => void} runs a checkout that has a place
 */
function divertBoundConnects(pool, checkOut) {
  const pending = pool._pendingQueue;
  // Another connect() may call node-pg's only later, and that checkout would then need a second place.
  if (!Array.isArray(pending) || ownerOf(pool, 'connect') !== ownerOf(pool, 'newClient')) return (connect) => connect();
  const placed = new WeakSet(pending);
  let hasPlace = false;
  for (const [object, name] of [[pool, 'newClient'], [pending, 'push']]) {
    const own = object[name];
    Object.defineProperty(object, name, {configurable: true, writable: true, value(/** @type {{callback: Connected, timedOut?: boolean}} */ item) {
      if (hasPlace) placed.add(item);
      if (placed.has(item)) own.call(object, item);
      else checkOut((error, connection, release) => (item.timedOut ? release?.() : item.callback(error, connection, release)));
    }});
  }
  return (connect) => {
    hasPlace = true;
    try {
      connect();
    } finally {
      hasPlace = false;
    }
  };
}

/**
 * @param {object} object
 * @param {string} name
 * @returns {object | null} itself, or the prototype from which it has that property
 */
function ownerOf(object, name) {
  return object === null || Object.hasOwn(object, name) ? object : ownerOf(Object.getPrototypeOf(object), name);
}

/** @param {any} pool */
function guardQuery(pool) {
  const query = pool.query.bind(pool);
  pool.query = (/** @type {any[]} */ ...parts) =>
    query(...parts.map((part) => (typeof part === 'function' ? AsyncResource.bind(part) : part)))?.catch((/** @type {unknown} */ error) => {
      if (error instanceof PoolBusy) error.dropTraceback(); // node-pg has given it one
      throw error;
    });
}

module.exports = {guardPool};
