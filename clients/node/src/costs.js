'use strict';
// Checks a cost, and writes it as the Redis protocol needs it, rounded as POST /v1/acquire rounds it.

const MICRO = 1_000_000; // a node counts in millionths of a token
const MICRO_MAX = 2 ** 60;
const COST_MAX = 1e12;

/**
 * Rounds up to a millionth. What is no valid cost is passed on, for the node to refuse with its usual message.
 * @param {unknown} cost
 * @returns {unknown}
 */
function costWord(cost) {
  if (typeof cost !== 'number' || Number.isInteger(cost)) return cost;
  const exact = cost * MICRO;
  if (!(exact >= 0 && exact <= MICRO_MAX)) return cost.toExponential();
  // 0.1 * 1e6 may come out a hair above 100000, which is not a finer amount.
  const micro = Math.abs(exact - Math.round(exact)) < 1e-3 ? Math.round(exact) : Math.ceil(exact);
  const digits = String(BigInt(micro)).padStart(7, '0');
  return `${digits.slice(0, -6)}.${digits.slice(-6)}`;
}

/**
 * @param {unknown} cost
 * @returns {cost is number}
 */
function isCost(cost) {
  return typeof cost === 'number' && cost >= 0 && cost <= COST_MAX;
}

/**
 * For a middleware. A node would reject any other, and the visitor, who may have chosen it, would pass.
 * @param {unknown} cost
 */
function checkedCost(cost) {
  if (isCost(cost)) return cost;
  throw new RangeError('brigade: expected a cost from 0 to 1e12');
}

module.exports = {checkedCost, costWord, isCost};
