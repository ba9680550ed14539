'use strict';
// Holds back the sending of a response. To its handler, what is held back behaves as if it was sent.
const {setImmediate} = require('node:timers');
const {setImmediate: nextTurn} = require('node:timers/promises');
const {isUint8Array} = require('node:util/types');

/** @type {WeakSet<object>} */
const keptSockets = new WeakSet();

/**
 * Holds back the end of the response until `settle` has resolved.
 * @param {any} res a ServerResponse
 * @param {(isAnswered: boolean) => Promise<unknown>} settle
 */
function holdEnd(res, settle) {
  const isHttp2 = res.req.httpVersionMajor === 2;
  const releaseHeaders = isHttp2 ? holdHeaders(res) : undefined;
  /** @type {(() => unknown)[]} */
  const held = [];
  let isReleased = false;

  /** @param {boolean} isAnswered */
  async function hold(isAnswered) {
    const undos = [
      override(res, {writableEnded: true, write: writeAfterEnd, addTrailers() {}}),
      isAnswered ? freezeHead(res) : override(res, {headersSent: true}),
      isHttp2 ? undefined : keepSocket(res.req.socket, held),
    ];
    await nextTurn(); // the handler may tell its cost in its next line
    await settle(isAnswered).finally(() => {
      isReleased = true;
      for (const undo of [...undos, releaseHeaders]) undo?.();
    });
    for (const call of held) call();
  }

  for (const name of ['end', 'destroy']) {
    const own = res[name];
    res[name] = (/** @type {unknown[]} */ ...parts) => {
      const body = name === 'end' && typeof parts[0] !== 'function' && parts[0];
      if (isReleased) return own.apply(res, parts);
      if (body && held.length > 0) writeAfterEnd(...parts);
      else if (body && typeof body !== 'string' && !isUint8Array(body)) return own.apply(res, parts); // it throws
      else if (held.push(() => own.apply(res, parts)) === 1) hold(name === 'end').catch((error) => name === 'end' && res.destroy(error));
      return res;
    };
  }
}

/**
 * Express closes the socket if a handler fails after its answer. That joins the `held` calls, until the returned function is called.
 * @param {any} socket
 * @param {(() => unknown)[]} held
 */
function keepSocket(socket, held) {
  if (keptSockets.has(socket)) return undefined; // pipelined requests share one
  keptSockets.add(socket);
  const later = (/** @type {string} */ name) => (/** @type {unknown[]} */ ...parts) => {
    held.push(() => socket[name](...parts));
    return socket;
  };
  const undo = override(socket, {end: later('end'), destroy: later('destroy')});
  return () => keptSockets.delete(socket) && undo();
}

/**
 * Unlike Node, it tells only the callback. An `error` event could end the process, or an adapter's call, before the first answer is sent.
 * @param {any[]} parts
 */
function writeAfterEnd(...parts) {
  const error = Object.assign(new Error('write after end'), {code: 'ERR_STREAM_WRITE_AFTER_END'});
  if (typeof parts.at(-1) === 'function') process.nextTick(parts.at(-1), error);
  return false;
}

/**
 * Keeps the status and the headers as they are, until the returned function is called.
 * @param {any} res a ServerResponse
 */
function freezeHead(res) {
  const isHttp2 = res.req.httpVersionMajor === 2;
  const refuse = () => {
    const code = isHttp2 ? 'ERR_HTTP2_HEADERS_SENT' : 'ERR_HTTP_HEADERS_SENT';
    throw Object.assign(new Error('Cannot set headers after they are sent to the client'), {code});
  };
  return override(res, {headersSent: true, statusCode: res.statusCode, statusMessage: isHttp2 ? '' : res.statusMessage, flushHeaders() {},
    setHeader: refuse, setHeaders: refuse, appendHeader: refuse, removeHeader: refuse, writeHead: refuse});
}

/**
 * Gives properties fixed values, until the returned function is called.
 * @param {any} object
 * @param {Record<string, unknown>} values
 */
function override(object, values) {
  const before = Object.entries(values).map(([name, value]) => {
    const own = Object.getOwnPropertyDescriptor(object, name);
    Object.defineProperty(object, name, {configurable: true, get: () => value, set() {}});
    return {name, own};
  });
  return () => before.forEach(({name, own}) => (own ? Object.defineProperty(object, name, own) : delete object[name]));
}

/**
 * Lets only its end complete the response. With Content-Length its last byte would, and without a body its headers.
 * @param {any} res a ServerResponse
 */
function keepOpen(res) {
  const {writeHead, flushHeaders} = res;
  const without = (/** @type {any} */ part) => (part && typeof part === 'object' && !Array.isArray(part)
    ? Object.fromEntries(Object.entries(part).filter(([name]) => name.toLowerCase() !== 'content-length')) : part);
  res.writeHead = (/** @type {unknown[]} */ ...parts) => {
    if (res.req.method === 'HEAD') return writeHead.apply(res, parts);
    res.removeHeader('Content-Length');
    return writeHead.apply(res, parts.map(without));
  };
  res.flushHeaders = () => (hasBody(res) ? flushHeaders.call(res) : res.headersSent || res.writeHead(res.statusCode));
}

/**
 * HTTP/2 sends headers as soon as they are written. This holds back those without a body, until the returned function is called.
 * @param {any} res an Http2ServerResponse
 */
function holdHeaders(res) {
  const {writeHead, write} = res;
  let holds = true;
  /** @type {(() => void) | undefined} */
  let thaw;
  res.writeHead = (/** @type {any[]} */ ...parts) => {
    if (!holds || hasBody(res, parts[0])) return writeHead.apply(res, parts);
    setHeaders(res, parts.find((part) => typeof part === 'object') ?? {});
    res.statusCode = parts[0];
    thaw ??= freezeHead(res);
    return res;
  };
  res.write = (/** @type {any[]} */ ...parts) => {
    if (hasBody(res)) return write.apply(res, parts);
    if (holds) thaw ??= freezeHead(res);
    if (typeof parts.at(-1) === 'function') setImmediate(parts.at(-1));
    return true;
  };
  return () => {
    holds = false;
    thaw?.();
  };
}

/**
 * @param {import('node:http').ServerResponse} res
 * @param {object} headers in any form that writeHead() takes
 */
function setHeaders(res, headers) {
  const pairs = Array.isArray(headers) ? headers : Object.entries(headers);
  const flat = Array.isArray(pairs[0]) ? pairs.flat() : pairs;
  for (let i = 0; i < flat.length; i += 2) res.setHeader(flat[i], flat[i + 1]);
}

/** @param {import('node:http').ServerResponse} res */
function hasBody(res, status = res.statusCode) {
  return res.req.method !== 'HEAD' && status !== 204 && status !== 304;
}

module.exports = {holdEnd, keepOpen, setHeaders};
