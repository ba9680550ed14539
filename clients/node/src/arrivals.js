'use strict';
// What a middleware tells a ceiling about a request: its route, its visitor, and how long it has waited at this server.
const {eventLoop} = require('./event_loop');

/**
 * @typedef {{queued: number, busy?: number, stamped?: number}} Wait in milliseconds
 * @typedef {{route: string, words: (string | number)[]}} Arrival
 */

// The option of an acquire that has its Arrival. An application's own acquire() passes it on with the others.
const ARRIVAL = Symbol('brigade.arrival');
const UNMATCHED = '*'; // the route of all requests that the router does not know
const ROUTE_MAX = 188; // bytes, which leaves room for the process
const VISITOR_MAX = 55; // bytes, as of an IPv6 address with its port
const SEGMENT_MAX = 24; // bytes of a path's segment that is not taken for an id
const YEAR_MS = 365 * 86_400_000;
const STAMP = /^(?:t=)?(\d{1,20}(?:\.\d{1,9})?)$/; // a repeated header has a comma

/**
 * @param {unknown} name of the route
 * @param {any} request the framework's
 * @param {Wait} wait
 * @returns {Arrival}
 */
function arrivalOf(name, request, {queued, busy, stamped} = {queued: 0}) {
  let route = String(name).slice(0, ROUTE_MAX) || UNMATCHED;
  while (Buffer.byteLength(route) > ROUTE_MAX) route = route.slice(0, -1);
  route += `#${process.pid}@${visitorOf(request)}`;
  const words = ['ROUTE', route, 'QUEUED', Math.round(queued)];
  if (stamped !== undefined) words.push('STAMPED', Math.round(stamped));
  if (busy !== undefined) words.push('BUSY', Math.round(busy));
  return {route, words};
}

/**
 * Only the last address counts, because a visitor can forge the others.
 * @param {any} request
 */
function visitorOf({headers, socket}) {
  return String(headers?.['x-forwarded-for'] ?? socket?.remoteAddress ?? '').slice(-VISITOR_MAX).split(/[^\w.:[\]]/).pop();
}

/**
 * @param {any} request an IncomingMessage
 * @returns {Promise<Wait>}
 */
async function waitOf({socket, headers}) {
  const wait = await eventLoop.measure(socket?.server);
  const [stamp, now] = [Number(STAMP.exec(headers['x-request-start'] ?? '')?.[1]), Date.now()];
  // At most one unit gives a date within a year.
  return {...wait, stamped: [1e3, 1, 1e-3, 1e-6].map((unit) => now - stamp * unit).find((age) => Math.abs(age) <= YEAR_MS)};
}

/**
 * Express knows the pattern only inside a route, and never that of a mount.
 * @param {any} request the framework's
 */
function routeOf(request) {
  if (request.is404) return UNMATCHED;
  const pattern = request.route?.path ? guessed(request.baseUrl) + request.route.path : request.routeOptions?.url ?? request.routerPath;
  return `${request.method} ${pattern ?? guessed(request.originalUrl ?? request.url)}`;
}

function guessed(url = '') {
  return url.split('?', 1)[0].split('/', 4).map((segment) => (segment.length > SEGMENT_MAX || /\d/.test(segment) ? '*' : segment)).join('/');
}

exports.ARRIVAL = ARRIVAL;
exports.arrivalOf = arrivalOf;
exports.routeOf = routeOf;
exports.visitorOf = visitorOf;
exports.waitOf = waitOf;
