'use strict';
// A program ends although its unclosed clients have reports that no node takes.
const assert = require('node:assert/strict');
const {execFile} = require('node:child_process');
const {once} = require('node:events');
const net = require('node:net');
const {test} = require('node:test');
const {promisify} = require('node:util');
const {Worker} = require('node:worker_threads');
const {PATIENT} = require('./support');

// The clients begin one after another, so that some delivery would always be under way.
const PROGRAM = `
  const {Client} = require(${JSON.stringify(require.resolve('../../../clients/node'))});
  const ask = () => new Client(process.argv[1], {timeoutMs: 50}).acquire('bill', {key: 'exits'});
  for (let i = 0; i < 8; i++) setTimeout(ask, 600 * i);`;

// Its thread accepts nothing, so the kernel ignores connections once the queue is full.
const FULL = `
  const server = require('node:net').createServer().listen({port: 0, host: '127.0.0.1', backlog: 1}, () => {
    require('node:worker_threads').parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;

async function silent(t) {
  const server = net.createServer((socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return server.address().port;
}

async function full(t) {
  const worker = new Worker(FULL, {eval: true});
  t.after(() => worker.terminate());
  return (await once(worker, 'message'))[0];
}

test('a program with many unclosed clients ends', {concurrency: true}, (all) => Promise.all([silent, full].map((listen) => (
  all.test(`at a ${listen.name} node`, PATIENT, async (t) => {
    const {stderr} = await promisify(execFile)(process.execPath, ['-e', PROGRAM, `127.0.0.1:${await listen(t)}`], {signal: t.signal});
    assert.equal(stderr.match(/dropped.*the client was closed/g).length, 8);
  })))));
