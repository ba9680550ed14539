'use strict';
const net = require('node:net');
const tls = require('node:tls');
const {Failure, decode, encode} = require('./resp');

// To one node. Requests share them when there are more: a thousand at once must not open a thousand.
const CONNECTIONS_MAX = 16;
const STEP_MS = 10; // that a timer counts at a time

// Calls `end` after `ms`, and later when this program was busy itself, since it could not read the answer: a step counts as
// one however late it comes. Returns what calls it off.
function after(ms, end) {
  let timer;
  const step = (left) => {
    if (left <= 0) return end();
    timer = setTimeout(step, Math.min(left, STEP_MS), left - STEP_MS);
  };
  step(ms);
  return () => clearTimeout(timer);
}

class Connection {
  constructor(node, {token, tls: trust}, connectingMs) {
    this.pending = []; // requests in the order of their answers
    this.alone = false; // one that may wait for long: answers keep their order, others would wait for it
    this.closed = false;
    this.data = null;
    this.refused = null; // the answer to a wrong token
    this.leaves = false; // its node is drained or full
    const to = {host: node.host, port: node.port, noDelay: true};
    this.socket = trust ? tls.connect({...trust, ...to}) : net.connect(to);
    const opened = after(connectingMs, () => this.close());
    this.socket.on(trust ? 'secureConnect' : 'connect', opened);
    this.socket.on('data', (part) => this.#receive(part));
    this.socket.on('error', () => {});
    this.socket.on('close', () => {
      opened();
      this.close();
    });
    if (token) this.ask(encode(['AUTH', token]), connectingMs);
    this.login = this.pending[0];
  }

  // The answer; undefined: there was none in time.
  ask(bytes, ms) {
    return new Promise((resolve) => {
      if (this.closed) return resolve(undefined);
      const request = {resolve, answered: false};
      request.inTime = after(ms, () => this.#giveUp(request));
      this.pending.push(request);
      this.socket.ref();
      this.socket.write(bytes);
    });
  }

  // Whether it may be asked more: an answer that is late holds up those behind it.
  get isFree() {
    return !this.closed && !this.alone && !this.refused && !this.leaves && !this.pending[0]?.answered;
  }

  close() {
    this.closed = true;
    this.socket.destroy();
    for (const request of this.pending.splice(0)) this.#end(request, undefined);
  }

  #giveUp(request) {
    this.#end(request, undefined);
    if (this.pending.every(({answered}) => answered)) this.close(); // the node gives back what it took for them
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
      this.#end(request, this.refused ?? answer);
      at = found[1];
    }
    this.data = at < this.data.length ? this.data.subarray(at) : null;
    if (this.pending.length === 0) {
      if (this.refused || this.leaves) return this.close(); // the node may know the token by the next request
      this.alone = false;
      this.socket.unref(); // an idle connection keeps no program from ending
    }
  }

  #end(request, answer) {
    request.inTime();
    request.answered = true;
    request.resolve(answer);
  }
}

class Node {
  constructor(address) {
    const parts = /^\s*(.+):(\d+)\s*$/.exec(address);
    if (!parts) throw new TypeError(`expected HOST:PORT, such as 10.0.0.1:7421: ${address}`);
    this.address = address.trim();
    this.host = parts[1].replace(/^\[(.*)\]$/, '$1');
    this.port = Number(parts[2]);
    this.failedUntil = 0; // 0: it answered last time
    this.id = ''; // this and idExpires are kept by Routes
    this.idExpires = 0;
    this.connections = [];
  }

  // `alone`: for a request that may wait for long.
  connection(options, connectingMs, alone) {
    this.connections = this.connections.filter(({closed}) => !closed);
    const free = this.connections.filter(({isFree}) => isFree);
    const idle = free.filter(({pending}) => pending.length === 0);
    for (const surplus of idle.slice(CONNECTIONS_MAX)) surplus.close(); // left by requests that waited
    let best = free.reduce((a, b) => (b.pending.length < a.pending.length ? b : a), free[0]);
    if (!best || (best.pending.length > 0 && (alone || free.length < CONNECTIONS_MAX))) {
      best = new Connection(this, options, connectingMs);
      this.connections.push(best);
    }
    best.alone = alone;
    return best;
  }

  close() {
    for (const connection of this.connections.splice(0)) connection.close();
  }
}

module.exports = {Node};
