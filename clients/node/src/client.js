'use strict';
const {setTimeout} = require('node:timers');
const {setImmediate: nextTurn} = require('node:timers/promises');
const {addressKey} = require('./addresses');
const {ARRIVAL} = require('./arrivals');
const {Attempt} = require('./backlog');
const {Call, OVERLOADED, RefusedError} = require('./calls');
const {WATCHING_MS} = require('./channel');
const {LEFT, LEFT_ALONE_MS, Node, SETTLING_MS} = require('./connection');
const {costWord} = require('./costs');
const {Courier} = require('./courier');
const {endpoints} = require('./endpoints');
const {keyWord} = require('./keys');
const {Limits, TRAITS, traitsIn} = require('./limits');
const {LocalRates, SETTLE_LOCALLY} = require('./local_rates');
const {PROBING_MS} = require('./outage');
const {SHIPPED} = require('./own_acquire');
const {PoolBusy} = require('./pool_busy');
const {PoolGate} = require('./pool_gate');
const {CALL_OFF, FIX, REFUNDABLE} = require('./refunds');
const {Rejections} = require('./rejections');
const {Renewal} = require('./renewals');
const {Reports} = require('./reports');
const {Failure, SHORTAGE, Silence, encode} = require('./resp');
const {Routes} = require('./routes');
const {Stop} = require('./stops');
const {AS_STORE, NoDecision, Undecided, checkChoice} = require('./undecided');
const {Waits, fullQueue} = require('./waits');
const {RareWarning} = require('./warnings');

const CHARGING_MS = 2000; // for a cost that was used already
const STORE_MS = 3000; // an adapter's default timeout: it outlasts an election, which would otherwise be an error
const UNANSWERED_MS = 30_000; // after which a handler whose visitor has left is taken to answer no more
const DECIDING_MS = 60_000; // before its end, in which a request that has waited can have taken its tokens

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
  #routes; // undefined: every request goes to the first node that works
  #reason; // the words that ask for the reason of a refusal, if any
  #limits = new Limits();
  #courier = new Courier(this, this.#limits);
  #charges = new Set(); // under way: a caller who does not await one may close at once
  #ended = new WeakSet(); // decisions whose reservation this client has settled, or counted as lost
  #localRates;
  #undecided;
  #storeTimeoutMs;
  #toldOfCost = false;
  #shortage = new RareWarning();
  #waits;
  #reports = new Reports((address, words) => this.#report(address, words));

  // `nodes`: the addresses that the nodes have for --redis (HOST:PORT, redis:// or rediss://), as an array or with commas; the order is each client's own,
  // so that they spread. `timeoutMs`: for a decision, however many nodes are asked for it. `undecided`: 'admit' or
  // 'refuse' when no node decides; the default is 'admit'.
  // `token`: sent as AUTH. `tls`: what tls.connect() needs, such as {ca}.
  // `routeKeys`: whether a key is sent to the one of `nodes` that owns it. `reasons`: whether acquire() and peek() ask why a
  // request was refused. `overloadStatuses`: the HTTP statuses that tell an adaptive limit of overload.
  // `fallback`: more addresses, which are asked in this order once all of `nodes` have failed.
  // `fallbackTls`: in place of `tls`, for those addresses alone.
  // `localRates`: by limit, a rate such as '100/m' that holds for each key in this process when no node decides. Or
  // {'*': '50%'}: that part of what the nodes allow, for every limit.
  constructor(nodes, {timeoutMs, undecided, token, tls, routeKeys = true, reasons = false,
    overloadStatuses = OVERLOADED, fallback, fallbackTls, localRates} = {}) {
    this.#localRates = new LocalRates(localRates ?? {});
    this.#undecided = new Undecided(this, this.#courier, this.#localRates, undecided);
    const preferred = shuffled(endpoints(nodes, 'node').map((one) => new Node(one)));
    this.nodes = [...preferred, ...endpoints(fallback || [], 'fallback').map((one) => new Node({...one, trust: fallbackTls}, true))];
    if (routeKeys && preferred.length > 1) this.#routes = new Routes(preferred);
    this.#reason = reasons ? ['REASON'] : [];
    this.timeoutMs = timeoutMs ?? 80;
    this.#storeTimeoutMs = timeoutMs ?? STORE_MS;
    this.overloadStatuses = [...overloadStatuses];
    this.admitUndecided = undecided !== 'refuse';
    this.connecting = {token: token || undefined, tls};
    this.#waits = new Waits(this, this.#undecided, (request, attempts) => this.#askOwner(request, attempts));
    // Decisions that no node took; requests that one node did not answer, or could not decide; settlements, and
    // reports of undecided calls, that did not take effect.
    this.counts = {undecided: 0, failovers: 0, unsettled: 0};
  }

  // Takes `cost` tokens of the limit. `reserve`: the unused part can be given back with settle(). `charge`: they were used
  // already, and are taken below zero, too. `signal`: cancels the call, which then rejects with its reason.
  async acquire(limit, {key, cost = 1, waitMs = 0, priority, reserve = false, id, charge = false, signal, undecided,
    [ARRIVAL]: arrival, [REFUNDABLE]: refundable, [TRAITS]: isTracked, [AS_STORE]: isStore} = {}) {
    if (isTracked) this.#limits.track(limit);
    const bucket = keyWord(key ?? '');
    const words = ['BRIGADE.ACQUIRE', limit, ...options(bucket, cost, priority, id), ...this.#reason];
    if (reserve) words.push('RESERVE');
    if (charge) words.push('CHARGE');
    const timeoutMs = charge ? Math.max(CHARGING_MS, this.timeoutMs) : this.timeoutMs;
    const part = {limit, key: bucket, cost: cost ?? 1, priority, reserve, id: keyWord(id ?? ''), charge, refundable};
    const once = part.id.length === 0; // a strict limit charges an id once, however often it comes
    const holds = reserve || (once && !charge && this.#limits.mayHaveSlots(limit));
    const request = {words, timeoutMs, limit, key: bucket, waitMs, once, holds, parts: [part], arrival, signal, undecided, isStore};
    const decision = this.#decide(request, acquired, !reserve && !charge);
    if (!charge) return decision;
    this.#charges.add(decision);
    return decision.finally(() => this.#charges.delete(decision));
  }

  // Either all limits admit their request, or none is charged. Each request has `limit`, and perhaps `key`, `cost`,
  // `priority`, `reserve` and `id`.
  async acquireAll(requests, {waitMs = 0, signal, undecided} = {}) {
    if (requests.length === 0) throw new TypeError('requests: expected at least one');
    const parts = requests.map(partOf);
    for (const one of requests) if (one[TRAITS]) this.#limits.track(one.limit);
    const words = ['BRIGADE.ACQUIREALL', ...parts.flatMap(({limit, key, cost, priority, reserve, id}) =>
      [limit, ...options(key, cost, priority, id), ...(reserve ? ['RESERVE'] : []), 'AND'])];
    words[words.length - 1] = 'EACH'; // for WAIT, SLOT and CALL
    const once = parts.some(({id}) => id.length === 0);
    const holds = parts.some(({limit, reserve}) => reserve || (once && this.#limits.mayHaveSlots(limit)));
    const {limit, key} = parts.find((one) => one.key.length > 0) ?? parts[0]; // its owner is asked
    const arrival = requests.find((one) => one[ARRIVAL])?.[ARRIVAL];
    const found = await this.#find({words, timeoutMs: this.timeoutMs, limit, key, once, holds, parts, arrival, waitMs, signal, undecided});
    if (!found.answer) return this.#ownDecisions(found, parts);
    const [admitted, retryAfterMs, refusedBy, reason, each, policy, state] = found.answer;
    const results = each.map((one, i) => acquired(one, found.node?.address ?? null, parts[i].cost, arrival));
    if (admitted) results.forEach((one, i) => this.#limits.note(parts[i].limit, one, !parts[i].reserve));
    if (admitted) results.forEach((one, i) => this.#equip(one, parts[i], found, i));
    if (policy) this.#limits.notePolicy(policy);
    const headers = policy ? {'RateLimit-Policy': policy, 'RateLimit': state} : {};
    const decisions = {decided: true, admitted: admitted === 1, retryAfterMs, refusedBy, reason, results, headers};
    return Object.defineProperty(decisions, CALL_OFF, {value: () => this.#callOff(found)});
  }

  // What acquire() would say; takes nothing. Of a spread limit: whether the asked node has enough without loans.
  async peek(limit, {key, cost = 1, priority, [AS_STORE]: isStore} = {}) {
    const bucket = keyWord(key ?? '');
    const words = ['BRIGADE.PEEK', limit, ...options(bucket, cost, priority), ...this.#reason];
    return this.#decide({words, timeoutMs: this.timeoutMs, limit, key: bucket, isStore}, acquired);
  }

  // A bucket of maxBurst + 1 tokens for the key, `count` more in `period` seconds; nothing has to be declared.
  // `ban`: {after, withinMs, forMs} bans a key that is refused so often. `blockMs` bans it at once.
  async throttle(key, maxBurst, count, period, quantity = 1, {ban, blockMs, [AS_STORE]: isStore} = {}) {
    if (ban && blockMs !== undefined) throw new TypeError('brigade: expected ban or blockMs, not both');
    const option = ban ? ['BAN', ban.after, ban.withinMs, ban.forMs] : blockMs === undefined ? [] : ['BLOCK', blockMs];
    const bucket = keyWord(key);
    const limit = `cl.throttle/${maxBurst}/${count}/${period}`;
    const words = ['CL.THROTTLE', bucket, maxBurst, count, period, quantity, ...option];
    return this.#decide({words, timeoutMs: this.timeoutMs, limit, key: bucket, once: quantity !== 0, isStore}, throttled);
  }

  // Frees the decision's slot, and replaces its estimate by the real `cost`; undefined: all was used. `outcome`: 'ok',
  // 'overload' or 'ignore'. Does nothing when the decision reserved nothing. The cost of an undecided call is reported in the
  // background, and a settlement that no node takes is repeated there.
  async settle(decision, cost = decision.reserved, {outcome} = {}) {
    const not = {settled: false, refunded: 0, overdraft: 0};
    decision[SETTLE_LOCALLY]?.(cost);
    if (decision.call) this.#courier.change((backlog, now) => backlog.end(decision.call, cost, outcome ?? 'ok', now));
    if (decision.reservation === null) return not;
    const isGiver = (node) => node.address === decision.node;
    const nodes = [...this.nodes.filter(isGiver), ...this.nodes.filter((node) => !isGiver(node))];
    const words = ['BRIGADE.SETTLE', decision.reservation, ...(cost === undefined ? [] : [costWord(cost)])];
    if (outcome !== undefined || cost === undefined) words.push('OUTCOME', outcome ?? 'ok');
    const [failures, wasEnded] = [[], this.#ended.has(decision)];
    const mayBeDone = () => wasEnded || failures.some((one) => mayHaveArrived(one) || one.code === 'TRYAGAIN');
    this.#ended.add(decision);
    try {
      const found = await this.#ask(this.#awake(nodes), {words, timeoutMs: SETTLING_MS, failures});
      if (found) return {settled: true, refunded: found.answer[0], overdraft: found.answer[1]};
      this.#courier.change((backlog, now) => backlog.settle(words, now, mayBeDone()));
    } catch (error) {
      if (!(error instanceof RequestError && failures.at(-1).isNotOpen)) throw error;
      if (!mayBeDone()) this.#courier.noteLoss(error.message);
    }
    return not;
  }

  // Keeps the decision's slot or reservation, and returns for how many milliseconds. `cost`: the call's total so far. 0: the decision has
  // neither, or no node confirmed it. A RequestError with the code GONE says that it has ended.
  async renew(decision, cost) {
    if (decision.call) this.#courier.change((backlog, now) => backlog.renew(decision.call, cost, now));
    if (decision.reservation === null) return 0;
    const nodes = this.#inOrder(performance.now(), this.nodes.find((node) => node.address === decision.node));
    const words = ['BRIGADE.RENEW', decision.reservation, ...(cost === undefined ? [] : [costWord(cost)])];
    try {
      return (await this.#ask(this.#awake(nodes), {words, timeoutMs: SETTLING_MS}))?.answer ?? 0;
    } catch (error) {
      if (error.code === 'GONE' && !decision[TRAITS]?.holdMs && !this.#ended.has(decision)) {
        this.#ended.add(decision);
        this.#courier.noteLoss(error.message);
      }
      throw error;
    }
  }

  // Makes the limit, or its key, admit nothing for so long, for all clients. The limit needs `max_pause`. Returns the
  // milliseconds for which it is now paused. 0: no node confirmed it.
  async pause(limit, forMs, {key} = {}) {
    const bucket = keyWord(key ?? '');
    const words = ['BRIGADE.PAUSE', limit, Math.max(1, Math.ceil(forMs)), ...(bucket.length > 0 ? ['KEY', bucket] : [])];
    return this.#change(words);
  }

  // Fills the key's bucket, and lifts its ban. The limit needs `client_reset`. False: the key is blocked, or no node confirmed it.
  async reset(limit, key) {
    const bucket = keyWord(key ?? '');
    this.#localRates.reset(limit, bucket);
    return await this.#change(['BRIGADE.RESET', limit, 'KEY', bucket]) === 1;
  }

  async #change(words) {
    const nodes = this.#awake(this.#inOrder(performance.now()));
    return (await this.#ask(nodes, {words, timeoutMs: Math.max(SETTLING_MS, this.timeoutMs)}))?.answer ?? 0;
  }

  // A scope around an outgoing call: acquires, runs `work` while it renews the slot or reservation, and tells the limit how it ended.
  // Returns what `work` returns.
  // Throws a RefusedError unless admitted. `reserve`: the call's `cost` counts for a limit without slots, too.
  async call(limit, options, work) {
    if (work === undefined) [options, work] = [{}, options];
    const {key, cost, waitMs, priority, reserve, signal, undecided} = options;
    this.#limits.track(limit);
    const decision = await this.acquire(limit, {key, cost, waitMs, priority, reserve, signal, undecided});
    if (!decision.admitted) throw new RefusedError(limit, decision);
    const end = this.begin(limit, decision);
    const renewal = decision.reservation || decision.call ? new Renewal(this, {limit, key, priority}, decision) : undefined;
    const call = new Call(decision, renewal);
    const endAll = renewal ? (...told) => Promise.all([renewal.end(), end(...told)]) : end;
    return call.run(work, endAll, this.overloadStatuses).finally(() => {
      if (call.cost === undefined || decision.reservation || !decision.decided || this.#toldOfCost) return;
      this.#toldOfCost = true;
      console.error(`brigade: limit ${limit}: call.cost has no effect: pass {reserve: true} to call()`);
    });
  }

  // A gate with `size` places, before anything that only so many requests can use at once. The limit supplies its terms, and shows
  // its waits and refusals under `name`.
  gate(limit, size, {name = 'gate'} = {}) {
    return new PoolGate([limit].flat(), size, name, (words) => this.#report(this.#inOrder(performance.now(), undefined, false)[0].address, words));
  }

  // For a middleware: returns a function to call with the outcome when the admitted request ends, or undefined if the limit
  // need not know. That function never rejects. `begun`: the time of the admission, by performance.now().
  // If the decision has a `route`, the function has a method `firstByte`, to call with the outcome when the response begins.
  begin(limit, decision, begun = performance.now()) {
    const settle = this.#settling(limit, decision);
    if (!decision.route) {
      return settle ?? (decision.wantsReport ? async (outcome) => this.#reports.add(decision.node, limit, outcome, performance.now() - begun) : undefined);
    }
    let isReported = false;
    const firstByte = (outcome) => {
      if (!isReported) this.#reports.add(decision.node, limit, outcome, performance.now() - begun, decision.route);
      isReported = true;
    };
    return Object.assign(async (outcome, cost) => {
      // It may still stand in a queue, whose length only its answer shows.
      if (outcome === 'left' && !isReported) setTimeout(firstByte, UNANSWERED_MS, 'ignore').unref();
      else firstByte(outcome);
      await settle?.(outcome, cost);
    }, {firstByte});
  }

  #settling(limit, decision) {
    if (!decision.reservation && !decision.call && !decision[SETTLE_LOCALLY]) return undefined;
    this.#limits.track(limit);
    const end = (outcome, cost) => this.settle(decision, cost, {outcome}).then(() => {}, (error) => this.#courier.noteLoss(error.message));
    if (!decision.call) return end;
    const hold = (isFixed) => this.#courier.change((backlog, now) => backlog.hold(decision.call, now, isFixed));
    hold(false);
    return Object.assign(end, {[FIX]: () => hold(true)});
  }

  // The answer when no node decides.
  undecided() {
    this.counts.undecided++;
    return {decided: false, admitted: this.admitUndecided, remaining: 0, retryAfterMs: -1, resetAfterMs: -1,
      source: 'none', reservation: null, node: null, repeated: false};
  }

  // For a middleware: the answer for requests that acquireAll() has rejected. If it admits them, they are reported as served.
  undecidedAll(requests) {
    const parts = requests.map(partOf);
    return this.#ownDecisions(this.#undecided.decide({parts, isRejected: true}, [], performance.now()), parts);
  }

  #ownDecisions({decision: {decided, admitted, retryAfterMs, reason = null}, results, refusedBy = null}, parts) {
    results.forEach((one, i) => this.#equip(one, parts[i]));
    return {decided, admitted, retryAfterMs, refusedBy, reason, results, headers: {}};
  }

  // For a middleware whose process may be frozen: tries to deliver the backlog, for `timeoutMs` at most. Never rejects.
  flush() {
    return this.#courier.flush(this.timeoutMs);
  }

  // Resolves when the backlog is empty, or after a few seconds. Calls that still wait are refused.
  async close() {
    if (this.#charges.size > 0) await Promise.allSettled(this.#charges);
    this.#reports.flush();
    for (const node of this.nodes) node.close();
    this.#waits.close();
    await nextTurn(); // the calls that this has ended join the backlog
    await this.#courier.drain();
  }

  // To the node that has admitted the requests. What has not reached it goes to another, which must not take it as its own.
  // Resolves to the answer, if there is one. An error means that the limit has changed.
  #report(address, words) {
    const rank = (node) => (node.address === address ? -1 : node.failedUntil);
    const [giver, other] = this.nodes.toSorted((a, b) => rank(a) - rank(b));
    return this.#ask(other ? [giver, other.remote] : [giver], {words, timeoutMs: SETTLING_MS, once: true, isReport: true})
      .then((found) => found?.answer, () => undefined);
  }

  // `request`: `words`, and `timeoutMs` for all nodes that are asked. A decision has `limit`, `key` and perhaps `waitMs`.
  // `once`: each copy that arrives has its effect. An acquire has `parts`, and `holds`: its answer is likely to call for a
  // settlement.
  async #decide(request, read, showsSlot = false) {
    const throws = request.isStore && !this.#undecided.isChosen(request);
    if (throws) request.undecided = 'refuse';
    if (request.isStore) request.timeoutMs = this.#storeTimeoutMs;
    const found = await this.#find(request);
    const {node, answer, decision: own, results} = found;
    if (!answer && throws) throw new NoDecision();
    if (!answer) return results[0] ? this.#equip(results[0], request.parts[0]) : own;
    const decision = read(answer, node?.address ?? null, request.parts?.[0].cost, request.arrival);
    this.#limits.note(request.limit, decision, showsSlot);
    return decision.admitted && request.parts ? this.#equip(decision, request.parts[0], found, 0) : decision;
  }

  // Gives an admission its limit's traits, and lets settle() take back a refundable part that a strict quota has not reserved.
  #equip(decision, {limit, refundable}, {attempt, answer} = {}, index = 0) {
    const traits = this.#limits.traitsOf(limit);
    if (traits) decision[TRAITS] = traits;
    if (refundable && decision.source === 'strict' && !decision.reservation) {
      decision[SETTLE_LOCALLY] = (cost) => cost === 0 && this.#courier.change((backlog, now) => backlog.takeBack(Object.assign(attempt, {answer}), index, now));
    }
    return decision;
  }

  #learn(parts, answer) {
    for (const [i, one] of (Array.isArray(answer[4]) ? answer[4] : [answer]).entries()) {
      if (!(one[9] || one[10])) continue;
      const traits = traitsIn(one);
      if (traits) this.#limits.learn(parts[i].limit, traits, performance.now());
      this.#localRates.learn(parts[i], one[9], traits);
    }
  }

  #callOff({node, attempt, answer}) {
    this.#courier.change((backlog, now) => backlog.giveUp(attempt, now, false));
    this.#hear(node, attempt, answer);
  }

  // The node and its answer, or else the client's own decision.
  async #find(request) {
    const {parts, signal, waitMs} = request;
    const begun = performance.now();
    const attempts = [];
    checkChoice(request.undecided);
    if (signal || waitMs > 0) request.stop = new Stop(signal);
    try {
      const found = await (waitMs > 0 ? this.#waits.decide(request, attempts) : this.#askOwner(request, attempts));
      if (found?.node && parts) this.#learn(parts, found.answer);
      if (found?.node || (found && !request.stop.isStopped && !parts[0].charge && attempts.length === 0)) return found;
      return this.#undecided.decide(request, attempts, waitMs > 0 ? performance.now() : begun);
    } finally {
      request.stop?.release();
      for (const attempt of attempts) this.#courier.change((backlog, now) => backlog.giveUp(attempt, now, false));
    }
  }

  // Asks each node once at most, the owner first. A call that waits is refused without a node if it finds no socket.
  async #askOwner(request, attempts) {
    const now = performance.now();
    const owner = request.waits?.line.keptNode ?? this.#routes?.owner(request.limit, request.key, now);
    const nodes = this.#awake(this.#inOrder(now, owner, !request.waits), request.waits ? Infinity : request.timeoutMs);
    if (nodes.length === 0) return nextTurn(); // a loop of calls must not starve the probes
    const failures = request.failures = [];
    const found = await this.#ask(nodes, request, owner, attempts);
    if (found) this.#routes?.decided(request.limit);
    if (found || !failures.includes(SHORTAGE) || failures.some(mayHaveArrived)) return found;
    this.#shortage.say(`${SHORTAGE.cause}, so calls may be undecided, or refused if they wait: raise its limit of open files`);
    return request.waits ? {answer: fullQueue(request)} : undefined;
  }

  // Leaves out the nodes that stay silent. Whoever has a long timeout wants all asked.
  #awake(nodes, timeoutMs = this.timeoutMs) {
    const now = performance.now();
    return nodes.filter((node) => timeoutMs >= PROBING_MS || !node.outage.skips(now, this.connecting));
  }

  // The first node that answers, and its answer. Each but the last may take half of the time that is left, beside what
  // the request may wait for tokens. A request that must arrive only once keeps to the node that it was sent to,
  // unless it `waits`. Its `failures` get what came in place of an answer.
  // `attempts` gets those of an acquire that may have arrived, but were not decided.
  async #ask(nodes, request, owner = undefined, attempts = []) {
    const {limit, parts, waits, stop} = request;
    const budget = {left: (request.waitMs ?? 0) + request.timeoutMs};
    const rejections = new Rejections();
    for (let i = 0; i < nodes.length; i++) {
      const node = nodes[i];
      if (budget.left <= 0 || stop?.isStopped) break;
      if (waits?.hasRate && node.outage.skips(performance.now(), this.connecting)) continue;
      // A request that is forwarded or retried may wait for an election: it must not hold up those sent to their owner.
      const batch = i > 0 || limit === undefined ? undefined : node === owner ? `to owner ${limit}` : limit;
      const now = performance.now();
      // Any limit may have got slots since the last call.
      const attempt = parts && new Attempt(parts, now, request.once && !parts[0].charge, request.arrival);
      if (attempt?.arrival && !node.isFallback && this.nodes[1]?.isFallback) node.isOwn = true;
      const answer = await this.#try(node, request, {budget, hasNext: i + 1 < nodes.length, batch, attempt});
      if (waits) attempt.sent = Math.max(now, performance.now() - DECIDING_MS);
      const mayBeCharged = mayHaveArrived(answer);
      if (attempt && mayBeCharged) attempts.push(attempt);
      if (attempt && answer instanceof Failure) attempt.answer = answer;
      if (waits && answer.sent !== false && answer.code !== 'ERR') waits.queuedAt ??= now;
      if (stop?.isStopped && answer instanceof Silence) break; // that is not the node's fault
      if (answer instanceof Silence || answer instanceof Failure) request.failures?.push(answer);
      if (answer.isTimeout) node.outage.noteTimeout(now);
      if (answer.isTimeout && waits?.hasRate) for (const {outage} of this.nodes) outage.doubt(this.connecting); // all may be frozen
      if (answer === SHORTAGE) {
        if (!waits && nodes[i - 1] !== node) nodes.splice(i + 1, 0, node); // it now shares a connection, if there is one
        continue;
      }
      if (rejections.note(node, answer)) {
        if (answer.code === 'WRONGPASS' && nodes.length === 1) nodes.push(node); // a new connection to it may reach another node
        continue;
      }
      if (answer instanceof Silence || answer.code === 'UNAVAILABLE') {
        const isFar = answer instanceof Silence && node.isFallback && i > 0; // the nodes before it may have left too little time
        const hasWaited = waits && answer.sent && !answer.closed; // its Channel judges the node
        const moves = answer.moves && !(node.isOwn && answer.lacksRights); // it can still shed load
        if (!isFar && !hasWaited) node.noteFailure(answer instanceof Silence ? answer.closed : moves);
        if (moves && nodes.filter((one) => one.isFallback === node.isFallback).length === 1) nodes.splice(i + 1, 0, node);
      } else if (!(answer instanceof Failure)) {
        this.counts.failovers += rejections.overrule();
        // A node that takes a report may still be too slow to decide.
        if (!request.isReport) node.noteDecision();
        return {node, answer, attempt};
      } else if (!['UNCERTAIN', 'TRYAGAIN'].includes(answer.code)) {
        throw new RequestError(answer);
      }
      node.trouble = answer.cause ?? answer.text;
      this.counts.failovers++;
      if (waits) {
        if (budget.left <= 0 || stop.isStopped) break;
        if (attempts.length > 0) waits.replacedAt = performance.now();
        for (const one of attempts.splice(0)) this.#courier.change((backlog, at) => backlog.replace(one, at));
      } else if (request.once && mayBeCharged) {
        const mayGoOn = answer.closed && budget.left > 0 && i + 1 < nodes.length && !(parts?.length > 1);
        if (!mayGoOn || !(await this.#shareHasCrashed(limit, node, nodes[i + 1], budget))) break;
      }
    }
    const mistake = rejections.mistake(this.nodes.length);
    if (mistake) throw new RequestError(mistake);
    return undefined;
  }

  // Takes its time out of `budget`. The route of the limit is fetched on the way when it is due.
  async #try(node, request, {budget, hasNext, batch, attempt}) {
    const {limit, once, holds, stop, waits} = request;
    const waiting = Math.max(0, budget.left - request.timeoutMs);
    const patience = (budget.left - waiting) / (hasNext ? 2 : 1);
    const words = [...request.words];
    if (attempt?.namesSlot) words.push('SLOT', attempt.name);
    if (attempt) words.push('CALL', attempt.name);
    if (attempt?.arrival) words.push(...attempt.arrival.words);
    if (attempt && (this.#localRates.needsTerms(request.parts) || this.#limits.needsTraits(request.parts, attempt.sent))) words.push('TERMS');
    const late = attempt && {holds, serves: () => this.#undecided.serves(request), hear: (answer) => this.#hear(node, attempt, answer)};
    const choose = () => node.connection(this.connecting, patience, batch);
    let begun = performance.now();
    if (waits) {
      const greeting = Math.max(patience, Math.min(waiting / 4, WATCHING_MS));
      this.#fetchRoute(node, limit, () => node.connection(this.connecting, greeting), greeting);
      const answer = await this.#waits.exchange(node, request, {words, late, patience: greeting});
      budget.left -= Math.min(performance.now() - begun, answer.sent === false ? greeting : Infinity);
      return answer;
    }
    const bytes = request.isReport ? () => encode(words) : encode(words); // may throw: then no connection waits for an answer
    let connection = choose();
    const {isIdle} = connection;
    // After a rejected token, the node would decide the request as an anonymous one.
    if (isIdle || (connection.isNew && (once || attempt) && (hasNext || node.failedUntil > 0 || this.connecting.token || node.password))) {
      const pinging = isIdle ? budget.left / 2 : patience;
      const pinged = connection.ping(pinging, holds ? '' : bytes, stop);
      const {clock} = connection;
      const pong = await pinged;
      budget.left -= Math.min(connection.clock - clock, pinging);
      if (pong instanceof Failure || pong === LEFT || pong === SHORTAGE) return pong;
      if (stop?.isStopped) return new Silence(false, false);
      if (pong instanceof Silence) {
        // A gateway that has forgotten one idle connection has forgotten the others, also those to other nodes.
        if (isIdle) for (const one of this.nodes) one.closeIdle();
        return Object.assign(new Silence(false, pong.closed, pong.cause), {moves: isIdle}); // a new connection may work
      }
      if (!connection.isFree) connection = choose();
      begun = performance.now();
    }
    this.#fetchRoute(node, limit, () => connection, patience);
    const ms = once ? budget.left : patience;
    const answer = await connection.ask(bytes, ms, late, stop);
    budget.left -= Math.min(performance.now() - begun, ms); // more is the time of a program that was busy
    return answer;
  }

  #fetchRoute(node, limit, choose, ms) {
    if (node.isFallback || !this.#routes?.beginQuery(limit, node, performance.now())) return;
    choose().ask(encode(['CLIENT', 'ROUTE', limit]), ms).then((reply) => reply instanceof Silence || this.#routes.learn(limit, node, reply));
  }

  // Whether the node refuses connections, and the limit is still spread: then the node has forwarded nothing.
  async #shareHasCrashed(limit, node, other, budget) {
    if (!this.#limits.isSpread(limit)) return false;
    const [begun, ms] = [performance.now(), budget.left / 3];
    const pong = await node.connection(this.connecting, ms, undefined, true).ping(ms);
    if (!(pong instanceof Silence && pong.closed)) return false;
    const peeked = await other.connection(this.connecting, ms).ask(encode(['BRIGADE.PEEK', limit, 'COST', 0]), ms);
    budget.left -= Math.min(performance.now() - begun, 2 * ms);
    return Array.isArray(peeked) && peeked[3] === 'local';
  }

  #hear(node, attempt, answer) {
    if (Array.isArray(answer) && answer[0] === 1) {
      for (const [i, one] of (Array.isArray(answer[4]) ? answer[4] : [answer]).entries()) {
        // A reservation's settlement has the outcome.
        if (one[6] === 'report' && !one[4]) this.#reports.add(node.address, attempt.parts[i].limit, 'ignore', 0);
        if (one[6] === 'first_byte') {
          this.#reports.add(node.address, attempt.parts[i].limit, 'ignore', performance.now() - attempt.sent, attempt.arrival.route);
        }
      }
    }
    this.#courier.change((backlog, now) => backlog.hear(attempt, answer, now));
  }

  // The owner comes first. Nodes that failed come last, but for one request after LEFT_ALONE_MS, which finds out how
  // they are. One that waits would tell that too late.
  #inOrder(now, owner, probes = true) {
    const nodes = owner ? [owner] : [];
    let hasFailed = false;
    for (const node of this.nodes) {
      if (node !== owner) nodes.push(node);
      hasFailed ||= node.failedUntil > now;
    }
    const rank = (node) => (node.failedUntil > now ? node.failedUntil : 0);
    if (hasFailed) nodes.sort((a, b) => rank(a) - rank(b));
    if (probes && nodes[0].failedUntil) nodes[0].failedUntil = now + LEFT_ALONE_MS;
    return nodes;
  }
}

function options(key, cost, priority, id) {
  const words = [];
  const add = (name, value) => value !== undefined && value !== null && value.length !== 0 && words.push(name, value);
  add('KEY', key);
  add('COST', costWord(cost));
  add('PRIORITY', priority);
  add('ID', keyWord(id ?? ''));
  return words;
}

function mayHaveArrived(answer) {
  return answer.sent || answer.code === 'UNCERTAIN';
}

function partOf({limit, key, cost, priority, reserve, id, [REFUNDABLE]: refundable}) {
  return {limit, key: keyWord(key ?? ''), cost: cost ?? 1, priority, reserve, id: keyWord(id ?? ''), refundable};
}

function acquired([admitted, remaining, retryAfterMs, source, reservation, , wants, reason, repeated], node, cost, arrival) {
  const decision = {decided: true, admitted: admitted === 1, remaining, retryAfterMs, resetAfterMs: -1, source, reservation, node,
    repeated: repeated === 1};
  if (reason) decision.reason = reason;
  if (reservation) decision.reserved = cost;
  if (wants === 'first_byte') return {...decision, wantsReport: true, route: arrival.route};
  return wants === 'report' ? {...decision, wantsReport: true} : decision;
}

function throttled([limited, , remaining, retryAfter, resetAfter], node) {
  // -1 means both here: it was admitted, or it never can be.
  const retryAfterMs = retryAfter >= 0 ? 1000 * retryAfter : limited ? -2 : -1;
  return {decided: true, admitted: !limited, remaining, retryAfterMs, resetAfterMs: 1000 * resetAfter, source: 'home',
    reservation: null, node, repeated: false};
}

function shuffled(nodes) {
  for (let i = nodes.length - 1; i > 0; i--) {
    const j = Math.floor(Math.random() * (i + 1));
    [nodes[i], nodes[j]] = [nodes[j], nodes[i]];
  }
  return nodes;
}

SHIPPED.add(Client.prototype.acquire).add(Client.prototype.acquireAll);

module.exports = {Client, PoolBusy, RefusedError, RequestError, addressKey};
