'use strict';
// Prints the microseconds of CPU that one decision costs this process: caller.js brigade|redis ADDRESSES CALLERS CALLS
const assert = require('node:assert');

const [side, addresses, callers, calls] = process.argv.slice(2);

/** @returns {(key: string) => Promise<boolean>} */
function limiter() {
  if (side === 'brigade') {
    const client = new (require('../clients/node/src/client').Client)(addresses, {timeoutMs: 30_000});
    return (key) => client.acquire('minute', {key}).then(({decided, admitted}) => decided && admitted);
  }
  const storeClient = new (require('ioredis'))(addresses);
  const theirs = new (require('rate-limiter-flexible').RateLimiterRedis)({storeClient, points: 100, duration: 60});
  return (key) => theirs.consume(key).then(() => true); // a refusal rejects
}

/** @param {(key: string) => Promise<boolean>} admits */
async function round(admits) {
  const before = process.cpuUsage();
  let left = Number(calls);
  await Promise.all(Array.from({length: Number(callers)}, async () => {
    while (left-- > 0) assert(await admits(`user:${Math.floor(Math.random() * 1e12)}`));
  }));
  const {user, system} = process.cpuUsage(before);
  return (user + system) / Number(calls);
}

async function main() {
  const admits = limiter();
  await round(admits); // the client learns the owners, and Node compiles its hot functions
  console.log(await round(admits));
  process.exit();
}

main();
