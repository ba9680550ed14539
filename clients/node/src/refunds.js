'use strict';
// Which fixed costs a middleware may have to take back: a quota's if the request fails, and those of long limits if a route's limit or a
// gate refuses it later. That can cost a settlement for each request, so a limit's traits decide.
const {LONG_MS} = require('./limits');

/** @typedef {import('./limits').Traits} Traits */

// An option of an acquire: the cost is fixed, but may be taken back in full. A strict quota needs no `reserve` for that.
const REFUNDABLE = Symbol('brigade.refundable');
// A method of an admission of acquireAll(): nobody is served, so the call is taken back like one that was cancelled.
const CALL_OFF = Symbol('brigade.callOff');
// A method of what begin() returns for an undecided, refundable call: it will not be taken back, so its report need not wait for its end.
const FIX = Symbol('brigade.fix');

const routeLimits = {
  exist: false,
  /** @type {WeakSet<import('node:http').ServerResponse>} */
  refused: new WeakSet(),
};

/** @param {Traits | undefined} traits */
function isRefundable(traits) {
  if (!traits) return true;
  if (traits.kind === 'quota') return traits.mode !== 'regional' || routeLimits.exist; // a reservation must go to the far owner
  return routeLimits.exist && (traits.kind === 'sliding' || traits.windowMs >= LONG_MS || traits.isBlocked || traits.hasSlowKeys === true);
}

/** @param {Traits | undefined} traits */
function isStrictQuota(traits) {
  return traits?.kind === 'quota' && traits.mode === 'strict';
}

exports.CALL_OFF = CALL_OFF;
exports.FIX = FIX;
exports.REFUNDABLE = REFUNDABLE;
exports.isRefundable = isRefundable;
exports.isStrictQuota = isStrictQuota;
exports.routeLimits = routeLimits;
