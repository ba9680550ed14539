'use strict';
// Middleware for Express. middleware.d.ts explains its options.
//   app.use(rateLimit({client, limit: 'web', key: (req) => addressKey(req.ip)}));
const {Gate, RouteGate} = require('./gate');
const {proceed} = require('./gated_requests');

function rateLimit(options) {
  return middlewareOf(new Gate(options));
}

function routeLimit(options) {
  return middlewareOf(new RouteGate(options));
}

function middlewareOf(gate) {
  const middleware = async (req, res, next) => {
    // Behind express-ws the socket is open already, and a message would be lost before the handler listens.
    const held = req.ws && req.socket?.readableFlowing ? req.socket.pause() : undefined;
    try { // Express 4 does not catch what an async function throws
      const {headers, refusal, isOver} = await gate.judge(req, res, res);
      if (isOver) return res;
      if (!res.headersSent) Object.entries(headers).forEach(([name, value]) => res.set(name, value));
      if (refusal?.handler && !res.headersSent) return await refusal.handler(req, res.status(refusal.status));
      if (refusal) return res.headersSent ? res : res.status(refusal.status).type(refusal.type).send(refusal.body);
    } catch (error) {
      return next(error);
    } finally {
      held?.resume();
    }
    return proceed(res, next);
  };
  return (req, res, next) => {
    if (!res?.ws || res.ws !== req) return middleware(req, res, next);
    // A route of express-ws passes (socket, req, next), and closes a socket that no handler has taken.
    res.wsHandled = false;
    return middleware(res, res.res, next);
  };
}

module.exports = {rateLimit, routeLimit};
