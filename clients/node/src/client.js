'use strict';
const {Node} = require('./connection');
const {costWord} = require('./costs');
const {keyWord} = require('./keys');
const {Failure, encode} = require('./resp');

const LEFT_ALONE_MS = 2000; // for which a node that failed is asked last
const SETTLING_MS = 2000; // for a settlement: it has to reach whoever decided
const CHARGING_MS = 2000; // for a cost that was used already

// The caller's mistake, which every node would answer alike: no such limit, a key that is missing, a wrong token.
// `code` is the first word of the node's answer.
class RequestError extends Error {
  constructor({code, text}) {
    super(code === 'ERR' ? text.slice(4) : text);
    this.name = 'RequestError';
    this.code = code;
  }
}

class Client {
  // `nodes`: the addresses that the nodes have for --redis, as an array or with commas; the order is each client's own,
  // so that they spread. `timeoutMs`: for a decision, however many nodes are asked for it. `undecided`: 'admit' or
  // 'refuse' when no node decides. `token`: sent as AUTH. `tls`: what tls.connect() needs, such as {ca}.
  constructor(nodes, {timeoutMs = 80, undecided = 'admit', token, tls} = {}) {
    if (!['admit', 'refuse'].includes(undecided)) {
      throw new TypeError(`undecided: expected 'admit' or 'refuse': ${undecided}`);
    }
    this.nodes = shuffled((Array.isArray(nodes) ? nodes : nodes.split(',')).map((address) => new Node(address)));
    this.timeoutMs = timeoutMs;
    this.admitUndecided = undecided === 'admit';
    this.connecting = {token, tls};
    // Decisions that no node took; requests that one node did not answer, or could not decide; reservations that are
    // spent since no node settled them.
    this.counts = {undecided: 0, failovers: 0, unsettled: 0};
  }

  // Takes `cost` tokens of the limit. `reserve`: the unused part can be given back with settle(). `charge`: they were used
  // already, and are taken below zero, too.
  async acquire(limit, {key, cost = 1, waitMs = 0, priority, reserve = false, id, charge = false} = {}) {
    const words = ['BRIGADE.ACQUIRE', limit, ...options(key, cost, priority, id)];
    if (reserve) words.push('RESERVE');
    if (charge) words.push('CHARGE');
    // Whoever is asked second charges it as well.
    return this.#decide(words, acquired, waitMs, charge ? Math.max(CHARGING_MS, this.timeoutMs) : this.timeoutMs);
  }

  // What acquire() would say; takes nothing. Of a spread limit: whether the asked node has enough without loans.
  async peek(limit, {key, cost = 1, priority} = {}) {
    return this.#decide(['BRIGADE.PEEK', limit, ...options(key, cost, priority)], acquired);
  }

  // A bucket of maxBurst + 1 tokens for the key, `count` more in `period` seconds; nothing has to be declared.
  async throttle(key, maxBurst, count, period, quantity = 1) {
    return this.#decide(['CL.THROTTLE', keyWord(key), maxBurst, count, period, quantity], throttled);
  }

  // Gives back what `cost` left of a reservation. Does nothing when the decision reserved nothing.
  async settle(decision, cost) {
    const not = {settled: false, refunded: 0, overdraft: 0};
    if (decision.reservation === null) return not;
    const isGiver = (node) => node.address === decision.node;
    const nodes = [...this.nodes.filter(isGiver), ...this.nodes.filter((node) => !isGiver(node))];
    let found;
    try {
      found = await this.#ask(nodes, ['BRIGADE.SETTLE', decision.reservation, costWord(cost)], SETTLING_MS);
    } catch (error) {
      if (error.code === 'CONFLICT') return not;
      if (!error.message.includes('no such reservation')) throw error;
    }
    if (found) return {settled: true, refunded: found.answer[0], overdraft: found.answer[1]};
    this.counts.unsettled++;
    return not;
  }

  // The answer when no node decides.
  undecided() {
    this.counts.undecided++;
    return {decided: false, admitted: this.admitUndecided, remaining: 0, retryAfterMs: -1, resetAfterMs: -1,
      source: 'none', reservation: null, node: null};
  }

  close() {
    for (const node of this.nodes) node.close();
  }

  async #decide(words, read, waitMs = 0, timeoutMs = this.timeoutMs) {
    const found = await this.#ask(this.#inOrder(), words, timeoutMs, waitMs);
    return found ? {decided: true, ...read(found.answer), node: found.node.address} : this.undecided();
  }

  // The first node that answers, and its answer. Each but the last may take half of the time that is left, beside what
  // the request may wait for tokens.
  async #ask(nodes, words, timeoutMs, waitMs = 0) {
    let left = waitMs + timeoutMs;
    for (const [i, node] of nodes.entries()) {
      const waiting = Math.max(0, left - timeoutMs);
      const patience = (left - waiting) / (i + 1 < nodes.length ? 2 : 1);
      if (patience <= 0) break;
      const waits = waitMs ? ['WAIT', Math.floor(waiting)] : [];
      const request = encode([...words, ...waits]); // may throw: then no connection waits for an answer
      const connection = node.connection(this.connecting, patience, waitMs > 0);
      const begun = performance.now();
      const answer = await connection.ask(request, waiting + patience);
      left -= Math.min(performance.now() - begun, waiting + patience); // more is the time of a program that was busy
      if (answer === undefined || answer.code === 'UNAVAILABLE') {
        node.failedUntil = performance.now() + LEFT_ALONE_MS;
        if (answer?.moves && nodes.length === 1) nodes.push(node);
      } else if (!(answer instanceof Failure)) {
        node.failedUntil = 0;
        return {node, answer};
      } else if (!['UNCERTAIN', 'TRYAGAIN'].includes(answer.code)) {
        throw new RequestError(answer);
      }
      this.counts.failovers++;
    }
    return undefined;
  }

  // Nodes that failed come last, but for one request after LEFT_ALONE_MS, which finds out how they are.
  #inOrder() {
    const now = performance.now();
    const rank = (node) => (node.failedUntil > now ? node.failedUntil : 0);
    const nodes = [...this.nodes].sort((a, b) => rank(a) - rank(b));
    if (nodes[0].failedUntil) nodes[0].failedUntil = now + LEFT_ALONE_MS;
    return nodes;
  }
}

function options(key, cost, priority, id) {
  const named = {KEY: keyWord(key ?? ''), COST: costWord(cost), PRIORITY: priority, ID: keyWord(id ?? '')};
  return Object.entries(named).filter(([, value]) => value !== undefined && value !== null && value.length !== 0).flat();
}

function acquired([admitted, remaining, retryAfterMs, source, reservation]) {
  return {admitted: admitted === 1, remaining, retryAfterMs, resetAfterMs: -1, source, reservation};
}

function throttled([limited, , remaining, retryAfter, resetAfter]) {
  // -1 means both here: it was admitted, or it never can be.
  const retryAfterMs = retryAfter >= 0 ? 1000 * retryAfter : limited ? -2 : -1;
  return {admitted: !limited, remaining, retryAfterMs, resetAfterMs: 1000 * resetAfter, source: 'home', reservation: null};
}

function shuffled(nodes) {
  for (let i = nodes.length - 1; i > 0; i--) {
    const j = Math.floor(Math.random() * (i + 1));
    [nodes[i], nodes[j]] = [nodes[j], nodes[i]];
  }
  return nodes;
}

module.exports = {Client, RequestError};
