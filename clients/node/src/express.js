'use strict';
// Middleware for Express. middleware.d.ts explains its options.
//   app.use(rateLimit({client, limit: 'web', key: (req) => addressKey(req.ip)}));
const {Gate, RouteGate} = require('./gate');
const {proceed} = require('./gated_requests');
const {setUsed} = require('./tracking');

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
      if (refusal) return res.headersSent ? res : await refuse(gate.refusals, refusal, headers, req, res, next);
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

async function refuse(refusals, refusal, headers, req, res, next) {
  function sendUsual(error) {
    if (error) refusals.logFailure(error);
    return res.headersSent ? res.end() : res.status(refusal.status).type(refusal.type).send(refusal.body);
  }
  if (!refusal.page) return sendUsual(refusal.stream && 'Express sends a stream or a Response only from a page');
  const [noteFailure, routersNext] = [refusals.watchPage(res, refusal, headers), req.next];
  function handOver(error) {
    req.next = routersNext;
    // Without an error, Express would go on to the handler.
    return error && error !== 'route' && error !== 'router' ? next(error) : sendUsual();
  }
  req.next = (error) => (res.headersSent ? handOver(error) : sendUsual(error)); // render() and sendFile() tell it of their failures
  try {
    return await refusal.page(req, res.status(refusal.status), handOver);
  } catch (error) {
    noteFailure(error);
    return handOver(error);
  }
}

module.exports = {rateLimit, routeLimit, setUsed};
