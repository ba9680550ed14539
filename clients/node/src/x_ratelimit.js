'use strict';
// X-RateLimit-Limit, -Remaining and -Reset, which have room for one limit.

const X_RATELIMIT = ['X-RateLimit-Limit', 'X-RateLimit-Remaining', 'X-RateLimit-Reset'];

/**
 * Those of the limit that refuses, or else the one with the fewest tokens. A limit with only slots has no `t`, and is left out.
 * There are none if an earlier limiter has shown as few tokens.
 * @param {import('./client').Decisions} decisions
 * @param {any} response
 * @returns {Record<string, string>}
 */
function xRateLimitHeaders({admitted, refusedBy, retryAfterMs, headers}, response) {
  const states = headers?.RateLimit?.split(', ') ?? [];
  const shown = (headers?.['RateLimit-Policy']?.split(', ') ?? [])
    .map((policy, i) => /^"(.+)";q=(\d+);w=.*;r=(\d+);t=(\d+)/.exec(policy + states[i])?.slice(1) ?? [])
    .filter((one) => one.length > 0).sort((a, b) => Number(a[2]) - Number(b[2]));
  const [name, ...values] = shown.find((one) => one[0] === refusedBy) ?? shown[0] ?? [];
  if (!name || (admitted && Number(response.getHeader(X_RATELIMIT[1])) <= Number(values[1]))) return {};
  if (name === refusedBy && retryAfterMs >= 0) values[2] = String(Math.max(1, Math.ceil(retryAfterMs / 1000)));
  return Object.fromEntries(values.map((value, i) => [X_RATELIMIT[i], value]));
}

module.exports = {X_RATELIMIT, xRateLimitHeaders};
