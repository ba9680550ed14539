'use strict';
// The Redis protocol (RESP2), as far as Brigade's answers need it. No socket.

const TIMEOUT = 'no answer in time';
const BY_USERS_OR_LIMITS = /^(WRONGPASS|NOAUTH|NOPERM|ERR (no such limit|expected KEY|expected no |the PRIORITY))/;
const KEYWORDS = new Map('BRIGADE.ACQUIRE BRIGADE.ACQUIREALL KEY COST PRIORITY EACH SLOT CALL ROUTE QUEUED STAMPED BUSY'.split(' ')
  .map((word) => [word, `$${word.length}\r\n${word}\r\n`]));
const KINDS = [...Buffer.from('*$:-+')];
const [ARRAY, BULK, INTEGER, MINUS] = KINDS;
const [CR, LF, ZERO] = Buffer.from('\r\n0');
const EXACT_DIGITS = 15;

// An answer that begins with `-`: UNAVAILABLE, ERR and others.
class Failure {
  constructor(text) {
    this.text = text;
    // Redis's words for it: another node may have room.
    const full = text === 'ERR max number of clients reached';
    this.code = full ? 'UNAVAILABLE' : text.split(' ', 1)[0];
    this.lacksRights = text.startsWith('UNAVAILABLE no rights');
    // Its node is drained, cut off or full: another connection to the same address may lead to one that is not.
    this.moves = full || text.includes('is drained') || this.lacksRights;
    this.isNotOpen = this.code === 'CONFLICT' || text.includes('no such reservation'); // of a settlement's reservation
    this.mayBeOutdated = BY_USERS_OR_LIMITS.test(text); // it depends on its node's copy of the users or the limits
  }
}

// In place of an answer. `sent`: the request may have reached the node. `closed`: the other side refused or closed the
// connection; otherwise the time was over.
class Silence {
  constructor(sent, closed, cause = TIMEOUT) {
    this.sent = sent;
    this.closed = closed;
    this.cause = cause;
    this.isTimeout = cause === TIMEOUT;
  }
}

// It says nothing about the node.
const SHORTAGE = new Silence(false, false, 'this process can open no more sockets');

function encode(words) {
  let text = `*${words.length}\r\n`;
  for (let i = 0; i < words.length; i++) {
    const word = words[i];
    if (typeof word === 'object' && Buffer.isBuffer(word)) return encodeBytes(words);
    const part = String(word);
    text += KEYWORDS.get(part) ?? `$${Buffer.byteLength(part)}\r\n${part}\r\n`;
  }
  return text;
}

function encodeBytes(words) {
  const parts = words.map((word) => (Buffer.isBuffer(word) ? word : Buffer.from(String(word))));
  const lines = parts.flatMap((part) => [Buffer.from(`$${part.length}\r\n`), part, Buffer.from('\r\n')]);
  return Buffer.concat([Buffer.from(`*${parts.length}\r\n`), ...lines]);
}

// The answer that begins at `at`, and where the next one does; undefined while there is more to come.
function decode(data, at) {
  if (!KINDS.includes(data[at])) {
    const text = 'ERR this is not the Redis protocol: expected the address that the node has for --redis';
    return [new Failure(text), data.length];
  }
  const found = [];
  const next = readValues(data, at, 1, found);
  return next < 0 ? undefined : [found[0], next];
}

// Adds `count` values to `values`. Returns where they end, or -1. It reads byte by byte: a Buffer's methods cost more for so few.
function readValues(data, at, count, values) {
  for (let i = 0; i < count && at >= 0; i++) {
    let end = at + 1;
    while (end < data.length && !(data[end - 1] === CR && data[end] === LF)) end++;
    if (end >= data.length) return -1;
    const kind = data[at];
    const from = at + 1;
    at = end + 1;
    if (kind === INTEGER) {
      values.push(integer(data, from, end - 1));
    } else if (kind === BULK) {
      const length = integer(data, from, end - 1);
      if (length >= 0 && at + length + 2 > data.length) return -1;
      values.push(length >= 0 ? data.toString(undefined, at, at + length) : null);
      if (length >= 0) at += length + 2;
    } else if (kind === ARRAY) {
      const items = [];
      values.push(items);
      at = readValues(data, at, integer(data, from, end - 1), items);
    } else {
      const text = data.toString(undefined, from, end - 1);
      values.push(kind === MINUS ? new Failure(text) : text);
    }
  }
  return at;
}

function integer(data, from, end) {
  if (end - from > EXACT_DIGITS) return Number(data.toString(undefined, from, end));
  const isNegative = data[from] === MINUS;
  let value = 0;
  for (let at = isNegative ? from + 1 : from; at < end; at++) value = 10 * value + data[at] - ZERO;
  return isNegative ? -value : value;
}

module.exports = {Failure, SHORTAGE, Silence, decode, encode};
