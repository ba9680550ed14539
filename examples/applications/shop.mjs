// The site of shop.py in Express. shop.test.mjs runs it.

import express from 'express';
import {addressKey} from 'brigade-client';
import {rateLimit, routeLimit} from 'brigade-client/express';

const sessions = new Map([['session=s3cret', 'ann']]); // stands for your session store
/** @typedef {import('node:http').IncomingMessage} Request */
/** @typedef {import('node:http').ServerResponse} Response */

/** @param {Request} req */
const address = (req) => addressKey(req.socket.remoteAddress, {forwardedFor: req.headers['x-forwarded-for'], proxies: 0});
/** @param {Request} req */
const user = (req) => sessions.get(req.headers.cookie ?? '');
/** @param {Request} req */
const visitor = (req) => (user(req) ? `user:${user(req)}` : address(req));

/** @param {string} text */
const page = (text) => (/** @type {Request} */ req, /** @type {Response} */ res) => res.end(text);

/** @param {import('brigade-client').Client} client */
export function createApp(client) {
  return express()
    .use(rateLimit({client, skip: ['/health'], limits: [
      {name: 'address', key: address},
      {name: 'user', key: user, skip: (req) => !user(req)},
    ]}))
    .get('/', page('hello\n'))
    .get('/export', routeLimit({client, limit: 'export', key: visitor}), page('your data\n'));
}
