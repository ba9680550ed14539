'use strict';
// Which requests a middleware does not count, and what keeps a preflight from being a free call.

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
 * Whether it looks like a browser's CORS preflight, which anybody can imitate.
 * @param {any} request
 */
function isPreflight({method, headers}) {
  return method === 'OPTIONS' && Boolean(headers.origin && headers['access-control-request-method'])
    && (headers['content-length'] ?? '0') === '0' && !headers['transfer-encoding'] && !headers.authorization && !headers.cookie;
}

/** @param {any} res a ServerResponse, which then sends only its status and headers */
function withholdBody(res) {
  const {writeHead, end} = res;
  const callbackIn = (/** @type {any[]} */ parts) => parts.find((part) => typeof part === 'function');
  res.writeHead = (/** @type {number} */ status, /** @type {any[]} */ ...rest) => {
    const given = rest.find((part) => typeof part === 'object') ?? {};
    const flat = Array.isArray(given) ? given.flat() : Object.entries(given).flat();
    for (let i = 0; i < flat.length; i += 2) res.setHeader(flat[i], flat[i + 1]);
    res.removeHeader('Transfer-Encoding');
    res.setHeader('Content-Length', 0);
    return writeHead.call(res, status);
  };
  res.write = (/** @type {any[]} */ ...parts) => {
    if (!res.headersSent) res.flushHeaders();
    setImmediate(() => callbackIn(parts)?.());
    return true;
  };
  res.end = (/** @type {any[]} */ ...parts) => end.call(res, callbackIn(parts));
}

module.exports = {isPreflight, skips, withholdBody};
