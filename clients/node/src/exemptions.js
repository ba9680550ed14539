'use strict';
// Which requests a middleware skips.

/**
 * The paths by which the framework's router knows the request, and how it compares them.
 * @param {any} request
 */
function routingOf({url, baseUrl, path, app, routeOptions}) {
  if (baseUrl === undefined) { // Fastify has found the route already
    return {paths: [url.split('?', 1)[0], routeOptions?.url ?? ''], heedsCase: true, isStrict: true};
  }
  const paths = path === '/' ? [baseUrl + path, baseUrl] : [baseUrl + path, path]; // the rule '/' does not mean every mount
  return {paths, heedsCase: app?.enabled('case sensitive routing'), isStrict: app?.enabled('strict routing')};
}

/**
 * @param {string} rule
 * @param {any} request
 */
function skips(rule, request) {
  if (!rule.startsWith('/')) return rule.toUpperCase() === request.method;
  const {paths, heedsCase, isStrict} = routingOf(request);
  const [wanted, ...routed] = [rule, ...paths].filter(Boolean).map((text) => (heedsCase ? text : text.toLowerCase()));
  if (!wanted.endsWith('*')) return routed.some((path) => path === wanted || (!isStrict && path === `${wanted}/`));
  // Something behind the middleware may resolve the dots.
  return !/(\.|%2e){2}/i.test(paths[0]) && routed.some((path) => path.startsWith(wanted.replace(/\*+$/, '')) || `${path}/**` === wanted);
}

/**
 * @param {import('./middleware').Skip | import('./middleware').Skip[]} rules
 * @param {any} request
 */
async function isSkipped(rules, request) {
  for (const rule of Array.isArray(rules) ? rules : [rules]) {
    if (typeof rule === 'function' ? await rule(request) : skips(rule, request)) return true;
  }
  return false;
}

module.exports = {isSkipped};
