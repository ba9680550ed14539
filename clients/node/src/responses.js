'use strict';
// Finds out when and how the work for an HTTP response ends.
const {clearTimeout, setImmediate, setTimeout} = require('node:timers');
const {outcomeOfStatus} = require('./calls');

/**
 * Calls each `end` once. A handler goes on after its visitor has left, so its request ends only when it answers. Some handlers
 * notice the visitor's leaving and never answer: their request ends after `graceMs`. A stream that was piped never ends
 * either, so once an answer has begun, only a limit that `needsCost` waits.
 * @param {import('node:http').ServerResponse} res
 * @param {{graceMs: number, overloaded: number[]}} settings
 * @param {{end: import('./calls').End, needsCost: boolean}[]} watchers
 */
function watchResponse(res, {graceMs, overloaded}, watchers) {
  const open = new Set(watchers);
  /** @type {NodeJS.Timeout | undefined} */
  let grace;
  /** @param {import('./calls').Outcome} outcome */
  function endOnce(outcome, ending = watchers) {
    clearTimeout(grace);
    for (const watcher of ending) if (open.delete(watcher)) watcher.end(outcome);
  }

  const {socket} = res.req;
  function closed() {
    res.off('close', closed);
    socket.off('close', closed);
    if (res.writableFinished) return endOnce(outcomeOfStatus(res.statusCode, false, overloaded));
    if (res.writableEnded) return endOnce('left');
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
  if (!res.socket) socket.on('close', closed);
}

module.exports = {watchResponse};
