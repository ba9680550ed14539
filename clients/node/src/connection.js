'use strict';
const net = require('node:net');
const {clearTimeout, setImmediate, setTimeout} = require('node:timers');
const tls = require('node:tls');
const {Outage} = require('./outage');
const {Failure, SHORTAGE, Silence, decode, encode} = require('./resp');
const {isShortage} = require('./shortage');

// To one node. Requests share them when there are more: a thousand at once must not open a thousand.
const CONNECTIONS_MAX = 16;
const STEP_MS = 10; // that a connection's clock counts at a time, see #tick()
const TRUSTED_MS = 1000; // after its last answer, in which a connection gets a request without a PING first
const KEEPALIVE_MS = 30_000; // after which TCP probes an idle connection, so that gateways remember it
const OPENING_MS = 5000; // for which a connection goes on opening, for later calls
const LISTENING_MS = 600_000; // for which a connection is kept for a late answer: as long as a reservation can be settled
const SETTLING_MS = 2000; // for which such an answer may delay the end of the program
const CHOOSING_MS = 50; // in which a local rate may still refuse an unanswered call, whose request is then withdrawn
const SHARING_MS = 5000; // after a shortage, in which requests share the open connections
const GRACE_MS = 1000; // for which a server's own node may decide nothing before it counts as failed
const LEFT_ALONE_MS = 2000; // for which a node that failed is asked last
const PING = encode(['PING']);
const REMOTE = encode(['CLIENT', 'REMOTE']); // this server is not the one beside the node

const LEFT = new Silence(true, false, 'the client was closed');

function openSocket({host, port, isSealed, trust: ownTrust}, usualTrust, onOpen) {
  const trust = ownTrust ?? usualTrust;
  const to = {host, port, noDelay: true};
  return (trust || isSealed ? tls.connect({...trust, ...to}, onOpen) : net.connect(to, onOpen)).unref();
}

class Connection {
  #unsent = []; // requests of this turn of the event loop
  #timer; // undefined: the clock stands still, since nothing is awaited
  #clock = 0; // milliseconds in which answers could be read
  #tickedAt = 0;
  #opening; // the timer that ends it unless it opens
  #hasAdvanced = false; // its opening, since the last tick
  #openedAt;
  #heardAt; // the time of the latest answer

  constructor(node, {token, tls: trust}, connectingMs) {
    this.pending = []; // requests in the order of their answers
    this.batch = undefined; // what its unsent requests have in common, see Node.connection()
    this.isOpen = false;
    this.closed = false;
    this.data = null;
    this.refused = null; // the answer to a wrong token
    this.leaves = false; // its node is drained or full, or nobody waits for its answers
    const begun = performance.now();
    this.#opening = setTimeout(() => this.close(), Math.max(OPENING_MS, connectingMs)).unref();
    this.socket = openSocket(node, trust, () => {
      node.openingMs = performance.now() - begun;
      this.#open(token || node.password, node.isFallback);
    });
    for (const stage of ['lookup', 'connect', 'secureConnect']) this.socket.once(stage, () => (this.#hasAdvanced = true));
    this.socket.on('data', (part) => {
      this.#heardAt = node.heardAt = performance.now();
      this.#receive(part);
    });
    let cause = 'closed by the node';
    this.socket.on('error', (error) => {
      cause = error.message || error.code;
      if (this.isOpen || !isShortage(error)) return;
      node.shortUntil = performance.now() + SHARING_MS;
      for (const request of this.pending) this.#end(request, SHORTAGE);
      this.close();
    });
    this.socket.on('close', () => this.close(cause));
  }

  #open(token, isRemote) {
    clearTimeout(this.#opening);
    this.isOpen = true;
    this.#openedAt = performance.now();
    this.socket.setKeepAlive(true, KEEPALIVE_MS);
    const waiting = this.pending.splice(0).filter(({answered}) => !answered);
    if (token) this.ask(encode(['AUTH', token]), TRUSTED_MS);
    this.login = this.pending[0];
    if (isRemote) this.ask(REMOTE, TRUSTED_MS);
    this.pending = this.pending.concat(waiting);
    this.#unsent = this.#unsent.concat(waiting.map(({bytes}) => bytes));
    this.#flush();
  }

  get isNew() {
    return this.#heardAt === undefined;
  }

  // Whether its node may have stopped, or a gateway may have forgotten it, since it opened or last answered.
  get isIdle() {
    return performance.now() - (this.#heardAt ?? this.#openedAt) > TRUSTED_MS;
  }

  // `held`: a request that waits for this answer. leave() sends it, and then answers LEFT.
  ping(ms, held = '', stop = undefined) {
    const pong = this.ask(PING, ms, undefined, stop);
    if (!this.closed) this.pending.at(-1).held = held;
    return pong;
  }

  // Like ping(), or ask() if it has `bytes`, but on an open connection it keeps no program from ending.
  probe(ms, bytes = undefined) {
    const answer = bytes ? this.ask(bytes, ms) : this.ping(ms);
    if (!this.closed) this.pending.at(-1).isProbe = true;
    this.#restIfProbing();
    return answer;
  }

  #restIfProbing() {
    if (!this.pending.every(({isProbe}) => isProbe)) return;
    this.socket.unref();
    this.#timer?.unref();
  }

  // Milliseconds in which answers could be read. Valid while one is awaited.
  get clock() {
    return this.#clock + Math.min(performance.now() - this.#tickedAt, STEP_MS);
  }

  // The answer, or a Silence. All requests of one turn of the event loop are written together. An acquire has `late`:
  // {hear, holds, serves}. hear() gets the answer if nobody waits for it any more, or a Silence if it is lost. `holds`: that
  // answer may call for a settlement. serves(): the call is let in if no answer comes.
  // `bytes` may be a function, which is called when they are written. `stop` can end the wait for the answer.
  ask(bytes, ms, late, stop) {
    return new Promise((resolve) => {
      if (this.closed) return resolve(new Silence(false, false));
      if (this.pending.length === 0 || this.pending[0].isProbe) this.socket.ref();
      const request = {resolve, answered: false, until: this.#deadline(ms), late, bytes};
      this.pending.push(request);
      if (stop) stop.interrupt = () => this.#end(request, new Silence(this.isOpen, false));
      if (this.isOpen ? this.#unsent.push(bytes) === 1 : this.batch !== undefined) setImmediate(() => this.#flush());
    });
  }

  // Whether it may be asked more: an answer that is late holds up those behind it.
  get isFree() {
    return !this.closed && !this.refused && !this.leaves && !this.pending[0]?.answered;
  }

  // `cause`: how the other side has refused or closed it.
  close(cause = undefined) {
    this.#flush();
    this.closed = true;
    clearTimeout(this.#timer);
    clearTimeout(this.#opening);
    this.socket.destroy();
    const silence = new Silence(this.isOpen, cause !== undefined, cause);
    for (const request of this.pending.splice(0)) {
      this.#end(request, silence);
      if (silence.sent) request.late?.hear(silence);
    }
  }

  // Closes, but first listens for the answers that may call for a settlement.
  leave() {
    if (!this.isOpen) return this.close();
    for (const request of this.pending.filter(({held, answered}) => held !== undefined && !answered)) {
      this.#unsent.push(request.held); // a caller who does not await it may close at once
      this.#end(request, LEFT);
    }
    if (!this.pending.some(({late}) => late?.holds)) return this.close();
    for (const request of this.pending) this.#end(request, LEFT);
    this.leaves = true;
    this.#flush();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.close(), SETTLING_MS);
  }

  #flush() {
    const requests = this.#unsent.splice(0).map((one) => (typeof one === 'function' ? one() : one));
    this.batch = undefined;
    if (requests.length === 0 || this.socket.destroyed) return;
    const binary = requests.some(Buffer.isBuffer);
    this.socket.write(binary ? Buffer.concat(requests.map((one) => Buffer.from(one))) : requests.join(''));
  }

  // The clock's reading in `ms` from now. Starts the clock.
  #deadline(ms) {
    const now = performance.now();
    if (this.#timer === undefined) {
      this.#tickedAt = now;
      this.#timer = setTimeout(() => this.#tick(), Math.min(ms, STEP_MS));
    }
    return this.#clock + Math.min(now - this.#tickedAt, STEP_MS) + ms;
  }

  // Ends the requests whose time is over. A step counts as one however late it comes: a program that is busy itself could
  // not read the answers, and must not take its nodes for dead. Each stage of opening takes it a turn, which does not count.
  #tick() {
    const now = performance.now();
    if (!(this.#hasAdvanced && now - this.#tickedAt > 2 * STEP_MS)) this.#clock += Math.min(now - this.#tickedAt, STEP_MS);
    this.#hasAdvanced = false;
    this.#tickedAt = now;
    let next = Infinity;
    for (const request of this.pending) {
      if (request.until <= this.#clock) this.#end(request, new Silence(this.isOpen, false));
      else next = Math.min(next, request.until);
    }
    if (!this.isOpen) this.pending = this.pending.filter(({answered}) => !answered); // they are never sent
    if (this.pending.length === 0) this.socket.unref();
    if (this.pending.length > 0 && this.pending.every(({answered}) => answered)) return this.#abandon();
    const wait = Math.min(next - this.#clock, STEP_MS);
    this.#timer = this.pending.length > 0 ? setTimeout(() => this.#tick(), Math.ceil(wait)) : undefined;
    this.#restIfProbing();
  }

  // Nobody waits for the answers that are still to come. Ending the sending side makes the node withdraw what it has not
  // decided, so a call that is served forbids it. Some proxies then drop its answers, so it is done only if they hold nothing.
  #abandon() {
    const acquires = this.pending.filter(({late}) => late);
    if (acquires.length === 0) return this.close();
    const holds = acquires.some(({late}) => late.holds);
    this.leaves = true;
    this.#flush();
    if (!holds) {
      const withdraw = () => this.closed || acquires.some(({late}) => late.serves()) || this.socket.end();
      if (acquires.some(({late}) => late.serves())) setTimeout(withdraw, CHOOSING_MS).unref();
      else withdraw();
    }
    this.#timer = setTimeout(() => {
      this.socket.unref();
      this.#timer = setTimeout(() => this.close(), LISTENING_MS).unref();
    }, holds ? SETTLING_MS : 0);
  }

  #receive(part) {
    this.data = this.data ? Buffer.concat([this.data, part]) : part;
    let at = 0;
    while (at < this.data.length) {
      const found = decode(this.data, at);
      if (!found) break;
      const request = this.pending.shift();
      if (!request) return this.close(); // nobody asked
      const [answer] = found;
      if (request === this.login && answer instanceof Failure && answer.code !== 'ERR') this.refused = answer; // ERR: it has no users
      this.leaves ||= answer instanceof Failure && answer.moves;
      if (request.answered) request.late?.hear(answer);
      this.#end(request, this.refused ?? answer);
      at = found[1];
    }
    this.data = at < this.data.length ? this.data.subarray(at) : null;
    if (this.pending.length === 0) {
      if (this.refused || this.leaves) return this.close(); // the node may know the token by the next request
      this.socket.unref(); // an idle connection keeps no program from ending
    }
  }

  #end(request, answer) {
    request.answered = true;
    request.resolve(answer);
  }
}

class Node {
  #remote;
  #password; // private, so that printing a client does not show it

  constructor(endpoint, isFallback = false) {
    this.address = endpoint.address;
    this.host = endpoint.host;
    this.port = endpoint.port;
    this.isSealed = endpoint.isSealed;
    this.trust = endpoint.trust;
    this.#password = endpoint.password;
    this.isFallback = isFallback;
    this.#remote = isFallback ? undefined : new Node(endpoint, true);
    this.failedUntil = 0; // 0: it answered last time
    this.isOwn = false; // it is the only node before the fallback, and a middleware asks its ceiling
    this.lateSince = 0; // its first failure since it last answered; 0: none
    this.heardAt = 0; // the time of its latest answer
    this.trouble = ''; // why it last gave no decision
    this.id = ''; // this and idExpires are kept by Routes
    this.idExpires = 0;
    this.shortUntil = 0; // this process could open no socket
    this.openingMs = 0; // that its latest connection took
    this.outage = new Outage(this);
    this.connections = [];
  }

  get password() {
    return this.#password;
  }

  // The same node, for the outcomes of another node's requests.
  get remote() {
    return this.#remote ?? this;
  }

  noteDecision() {
    this.failedUntil = this.lateSince = 0;
    this.trouble = '';
  }

  // A server's own node keeps its place while it may only be late, because the fallback applies no ceiling.
  noteFailure(isGone) {
    const now = performance.now();
    this.lateSince ||= now;
    if (isGone || !this.isOwn || now - this.lateSince >= GRACE_MS) this.failedUntil = now + LEFT_ALONE_MS;
  }

  // Requests with the same `batch` in one turn of the event loop share a connection and a write.
  // Answers keep their order, so these must be requests that take about equally long.
  connection(options, connectingMs, batch, fresh = false) {
    const shared = batch !== undefined && this.connections.find((one) => one.batch === batch && one.isFree);
    if (shared) return shared;
    const [first] = this.connections;
    if (this.connections.length <= CONNECTIONS_MAX && !fresh && first?.isOpen && first.isFree && first.pending.length === 0) {
      first.batch = batch;
      return first;
    }
    this.connections = this.connections.filter(({closed}) => !closed);
    const free = this.connections.filter(({isFree}) => isFree);
    const open = free.filter(({isOpen}) => isOpen);
    let best = (open.length > 0 ? open : free).reduce((a, b) => (b.pending.length < a.pending.length ? b : a), open[0] ?? free[0]);
    if (!best || fresh || (best.pending.length > 0 && free.length < CONNECTIONS_MAX && this.shortUntil <= performance.now())) {
      this.connections.push(new Connection(this, options, connectingMs));
      // Otherwise it is for later calls.
      if (!best?.isOpen || fresh || this.openingMs < connectingMs / 2) best = this.connections.at(-1);
    }
    best.batch = batch;
    return best;
  }

  closeIdle() {
    for (const connection of this.connections) if (connection.isIdle && connection.pending.length === 0) connection.close();
  }

  close() {
    for (const connection of this.connections.splice(0)) connection.leave();
    this.#remote?.close();
  }
}

module.exports = {CHOOSING_MS, Connection, KEEPALIVE_MS, LEFT, LEFT_ALONE_MS, Node, OPENING_MS, REMOTE, SETTLING_MS, TRUSTED_MS, openSocket};
