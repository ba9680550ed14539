'use strict';
// Finds out when and how the work for an HTTP response ends, and replaces a failure.
const {Socket} = require('node:net');
const {clearTimeout, setImmediate, setTimeout} = require('node:timers');
const {outcomeOfStatus} = require('./calls');
const {holdEnd, keepOpen, setHeaders} = require('./holding');
const {removeLimitHeaders} = require('./limit_headers');

/** @typedef {{status: number, headers: Record<string, string>, body: string | Buffer}} Replacement */

const BODY_HEADERS = ['Content-Encoding', 'Transfer-Encoding', 'ETag'];

/**
 * Calls each `end` once. A handler goes on after its visitor has left, so its request ends only when it answers. Some handlers
 * notice the visitor's leaving and never answer: their request ends after `graceMs`. A stream that was piped never ends
 * either, so once an answer has begun, only a limit that `needsCost` waits. A `serverless` process may be frozen once it has
 * answered, so its response ends only after each `end` has resolved, and then `flush`.
 * @param {import('node:http').ServerResponse} res
 * @param {{graceMs: number, overloaded: number[], serverless: boolean, flush: () => unknown}} settings
 * @param {{end: import('./calls').End, needsCost: boolean}[]} watchers
 */
function watchResponse(res, {graceMs, overloaded, serverless, flush}, watchers) {
  const open = new Set(watchers);
  /** @type {NodeJS.Timeout | undefined} */
  let grace;
  /** @param {import('./calls').Outcome} outcome */
  function endOnce(outcome, ending = watchers) {
    clearTimeout(grace);
    return Promise.all(ending.filter((watcher) => open.delete(watcher)).map(({end}) => end(outcome)));
  }

  /** @type {any} */
  const socket = res.req.socket;
  const isAdapted = isMadeUp(res.req);
  if (serverless && !isAdapted) keepOpen(res);
  if (serverless || isAdapted) {
    holdEnd(res, (isAnswered) => endOnce(isAnswered ? outcomeOfStatus(res.statusCode, false, overloaded) : 'ignore').then(flush));
  }
  if (isAdapted) { // Express gives up on an answer that has begun by closing the socket
    const {destroy} = socket;
    socket.destroy = (/** @type {unknown} */ error) => {
      if (res.headersSent) endOnce('ignore');
      return destroy?.call(socket, error);
    };
  }

  function closed() {
    res.off('close', closed);
    if (!isAdapted) socket.off('close', closed);
    if (res.writableFinished) return endOnce(outcomeOfStatus(res.statusCode, false, overloaded));
    if (res.writableEnded) return endOnce('left');
    if (isUpgrade(res.req)) return endOnce('ignore');
    if (res.headersSent) endOnce('left', watchers.filter(({needsCost}) => !needsCost));
    if (open.size === 0) return;
    grace = setTimeout(() => endOnce('left'), graceMs).unref();
    // A closed response emits no event when its handler answers.
    const answer = res.end;
    res.end = /** @type {typeof answer} */ ((/** @type {Parameters<typeof answer>} */ ...parts) => {
      setImmediate(endOnce, 'left'); // the handler may tell its cost in its next line
      return answer.apply(res, parts);
    });
  }

  if (res.destroyed || socket.destroyed) return closed();
  res.on('close', closed);
  // The response to a pipelined request has no socket before its turn, and so does not see that close.
  if (!res.socket && !isAdapted) socket.on('close', closed);
}

/**
 * Calls `begins` once, when the handler has written the response's head.
 * @param {any} res a ServerResponse
 * @param {number[]} overloaded
 * @param {(outcome: import('./calls').Outcome) => void} begins
 */
function watchHead(res, overloaded, begins) {
  if (isUpgrade(res.req)) return begins('ignore');
  let hasBegun = false;
  for (const name of ['writeHead', 'write', 'end']) { // over HTTP/2, and once the visitor has left, the others do without writeHead()
    const own = res[name];
    res[name] = (/** @type {unknown[]} */ ...parts) => {
      const result = own.apply(res, parts);
      if (!hasBegun) begins(res.destroyed || res.req.socket?.destroyed ? 'left' : outcomeOfStatus(res.statusCode, false, overloaded));
      hasBegun = true;
      return result;
    };
  }
}

/**
 * Sends a replacement if the handler answers 500 or above, and `replacementOf` has one. The handler's other headers stay.
 * @param {any} res a ServerResponse
 * @param {(status: number) => Replacement | undefined} replacementOf
 */
function replaceFailure(res, replacementOf) {
  const {writeHead, write, end} = res;
  /** @type {Replacement | undefined} */
  let replacement;
  function replaces(ownStatus = res.statusCode, ownHeaders = {}) {
    if (replacement || res.headersSent || ownStatus < 500 || !(replacement = replacementOf(ownStatus))) return replacement !== undefined;
    const {status, headers, body} = replacement;
    setHeaders(res, ownHeaders);
    for (const name of BODY_HEADERS) res.removeHeader(name);
    removeLimitHeaders(res);
    setHeaders(res, {...headers, 'Content-Length': Buffer.byteLength(body)});
    if (res.req.httpVersionMajor !== 2) res.statusMessage = '';
    res.statusCode = status;
    return true;
  }
  const callbackIn = (/** @type {any[]} */ parts) => parts.find((part) => typeof part === 'function');
  let isEnding = false; // over HTTP/2, end() calls write()
  res.writeHead = (/** @type {any[]} */ ...parts) =>
    writeHead.apply(res, replaces(parts[0], parts.find((part) => part && typeof part === 'object')) ? [replacement?.status] : parts);
  res.write = (/** @type {any[]} */ ...parts) => {
    if (isEnding || !replaces()) return write.apply(res, parts);
    if (callbackIn(parts)) setImmediate(callbackIn(parts));
    return true;
  };
  res.end = (/** @type {any[]} */ ...parts) => {
    if (isEnding || !replaces()) return end.apply(res, parts);
    isEnding = true;
    return end.call(res, replacement?.body, callbackIn(parts));
  };
}

/**
 * Answers 503 in place of a handler. That may still be running, so its own answer is dropped, where Node would throw.
 * @param {any} res a ServerResponse
 * @param {object} headers
 */
function failInstead(res, headers) {
  setHeaders(res, headers);
  for (const name of ['setHeader', 'setHeaders', 'appendHeader', 'removeHeader', 'writeHead', 'write', 'end']) {
    const own = res[name];
    const isLate = () => (name === 'write' || name === 'end' ? res.writableEnded : res.headersSent);
    if (own) res[name] = (/** @type {unknown[]} */ ...parts) => (isLate() ? res : own.apply(res, parts));
  }
  res.statusCode = 503;
  res.end();
}

/**
 * An error handler may set `statusCode` after the head was sent, so a stream that breaks must be judged by that.
 * @param {any} res a ServerResponse
 * @returns {number}
 */
function sentStatus(res) {
  if (typeof res._header === 'string' && res._header) return Number(res._header.slice('HTTP/1.1 '.length, 'HTTP/1.1 200'.length));
  return res.stream?.sentHeaders?.[':status'] ?? res.statusCode;
}

/**
 * Whether the server has handed its socket over, as for a WebSocket. Its handler writes to that, and not to the response.
 * @param {any} request
 */
function isUpgrade(request) {
  return request?.upgrade === true;
}

/**
 * Whether an adapter has made up the request.
 * @param {import('node:http').IncomingMessage | undefined} request
 */
function isMadeUp(request) {
  return request !== undefined && !(request.socket instanceof Socket) && request.httpVersionMajor !== 2;
}

module.exports = {failInstead, isMadeUp, isUpgrade, replaceFailure, sentStatus, watchHead, watchResponse};
