'use strict';
// Finds out when and how the work for an HTTP response ends.
const {clearTimeout, setTimeout} = require('node:timers');
const {outcomeOfStatus} = require('./calls');

/**
 * Calls `end` once. A handler goes on after its visitor has left, so its request ends only when it answers. Some handlers
 * notice the visitor's leaving and never answer: their request ends after `graceMs`.
 * @param {import('node:http').ServerResponse} res
 * @param {{graceMs: number, overloaded: number[]}} settings
 * @param {import('./calls').End} end
 */
function watchResponse(res, {graceMs, overloaded}, end) {
  let ended = false;
  /** @type {NodeJS.Timeout | undefined} */
  let grace;
  /** @param {import('./calls').Outcome} outcome */
  function endOnce(outcome) {
    clearTimeout(grace);
    if (!ended) end(outcome);
    ended = true;
  }

  const {socket} = res.req;
  function closed() {
    res.off('close', closed);
    socket.off('close', closed);
    if (res.writableFinished) return endOnce(outcomeOfStatus(res.statusCode, false, overloaded));
    if (res.headersSent) return endOnce('left');
    grace = setTimeout(() => endOnce('left'), graceMs).unref();
    // A closed response emits no event when its handler answers.
    const answer = res.end;
    res.end = /** @type {typeof answer} */ ((/** @type {Parameters<typeof answer>} */ ...parts) => {
      endOnce('left');
      return answer.apply(res, parts);
    });
  }

  if (res.destroyed || socket.destroyed) return closed();
  res.on('close', closed);
  // The response to a pipelined request has no socket before its turn, and so does not see that close.
  if (!res.socket) socket.on('close', closed);
}

module.exports = {watchResponse};
