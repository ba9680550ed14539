'use strict';
// Does with the Node client what tests/e2e/client_packages says: one JSON object a line, and one as the answer.
const fs = require('node:fs');
const readline = require('node:readline');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client, RequestError, addressKey} = require('../../../clients/node');

let client;
let reserved;
let waiting;
let order;

const snake = (named) => Object.fromEntries(
  Object.entries(named).map(([name, value]) => [name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), value]));

const calls = {
  open({nodes, timeout_ms: timeoutMs, undecided, token, tls_ca: ca, fallback_ca: fallbackCa,
    route_keys: routeKeys, reasons, fallback, local_rates: localRates}) {
    try {
      client = new Client(nodes, {timeoutMs, undecided, token, routeKeys, reasons, fallback, localRates, tls: ca && {ca: fs.readFileSync(ca)},
        fallbackTls: fallbackCa && {ca: fs.readFileSync(fallbackCa)}});
    } catch (error) {
      if (!localRates) throw error;
      return {invalid: error.message};
    }
    return {};
  },
  async acquire({limit, wait_ms: waitMs, ...options}) {
    const decision = await client.acquire(limit, {waitMs, ...options});
    if (options.reserve || !decision.decided) reserved = [decision];
    return decision;
  },
  async acquire_all({parts, wait_ms: waitMs, undecided}) {
    const decisions = await client.acquireAll(parts, {waitMs, undecided});
    reserved = decisions.results;
    return decisions;
  },
  cancel({after_ms: afterMs, limit, wait_ms: waitMs, ...options}) {
    const signal = AbortSignal.timeout(afterMs);
    return client.acquire(limit, {waitMs, signal, ...options}).then(() => ({cancelled: false}), (error) => ({cancelled: error === signal.reason}));
  },
  peek: ({limit, ...options}) => client.peek(limit, options),
  throttle: ({key, max_burst: maxBurst, count, period, quantity}) =>
    client.throttle(key, maxBurst, count, period, quantity),
  settle: async ({cost, outcome}) => (await Promise.all(reserved.map((one) => client.settle(one, cost, {outcome}))))[0],
  counts: () => client.counts,
  renew: async () => ({holdMs: await client.renew(reserved[0])}),
  pause: async ({limit, for_ms: forMs, key}) => ({pausedMs: await client.pause(limit, forMs, {key})}),
  reset: async ({limit, key}) => ({reset: await client.reset(limit, key)}),
  call: ({limit, used, seconds = 0, wait_ms: waitMs, ...options}) =>
    client.call(limit, {waitMs, ...options}, (call) => sleep(1000 * seconds, {cost: call.cost = used})),
  addresses: ({keys}) => ({keys: keys.map(addressKey)}),
  visitor: ({peer, forwarded_for: forwardedFor, proxies, ipv4_prefix: ipv4Prefix, ipv6_prefix: ipv6Prefix}) =>
    ({key: addressKey(peer, {forwardedFor, proxies, ipv4Prefix, ipv6Prefix})}),
  close: () => client.close().then(() => ({})),

  async burst({limit, requests}) {
    const decisions = await Promise.all(Array.from({length: requests}, () => client.acquire(limit)));
    return {decided: decisions.filter(({decided}) => decided).length};
  },

  begin_waiting({limit, requests, wait_ms: waitMs, ...options}) {
    waiting = Array.from({length: requests}, () => client.acquire(limit, {waitMs, ...options}));
    return {};
  },
  end_waiting: async () => ({decisions: (await Promise.all(waiting)).map(snake)}),

  begin_batch({limit, keys, costs, wait_ms: waitMs}) {
    order = [];
    waiting = keys.map(async (key, i) => {
      const decision = await client.acquire(limit, {key, cost: costs?.[i], waitMs});
      if (decision.admitted) order.push(i);
      await client.settle(decision);
      return decision;
    });
    return {};
  },
  begin_all({parts, wait_ms: waitMs}) {
    client.acquireAll(parts, {waitMs});
    return {};
  },
  end_batch: async () => ({...await calls.end_waiting(), order}),

  // Asks once for each key; without a limit, by throttle(). Counts the decisions of each node.
  async each({keys, limit, peek, workers = 1}) {
    const ask = (key) => (limit ? client[peek ? 'peek' : 'acquire'](limit, {key}) : client.throttle(key, 999, 1000, 1));
    const rest = keys.values();
    const nodes = {};
    const work = async () => {
      for (const key of rest) {
        const node = (await ask(key)).node ?? 'none';
        nodes[node] = (nodes[node] ?? 0) + 1;
      }
    };
    const begun = process.cpuUsage();
    await Promise.all(Array.from({length: workers}, work));
    const {user, system} = process.cpuUsage(begun);
    return {cpu_s: (user + system) / 1e6, nodes};
  },

  // Each worker asks one limit after the other, those that begin with "key" with its own number.
  async load({seconds, workers, limits}) {
    const ends = performance.now() + 1000 * seconds;
    const waits = [];
    const errors = [];
    const work = async (worker) => {
      while (performance.now() < ends) {
        for (const limit of limits) {
          const begun = performance.now();
          await client.acquire(limit, {key: limit.startsWith('key') ? worker : ''}).catch((error) => errors.push(String(error)));
          waits.push(performance.now() - begun);
          await new Promise((resolve) => setTimeout(resolve, 5));
        }
      }
    };
    await Promise.all(Array.from({length: workers}, (_, worker) => work(worker)));
    return {asked: waits.length, errors: errors.slice(0, 3), longest_ms: Math.max(...waits)};
  },
};

(async () => {
  for await (const line of readline.createInterface({input: process.stdin})) {
    const {do: name, ...words} = JSON.parse(line);
    const begun = performance.now();
    let answer;
    try {
      answer = await calls[name](words);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      answer = {request_error: error.code, message: error.message};
    }
    console.log(JSON.stringify({...snake(answer), ms: performance.now() - begun}));
  }
})();
