'use strict';
// The Redis protocol (RESP2), as far as Brigade's answers need it. No socket.

const TIMEOUT = 'no answer in time';
const BY_USERS_OR_LIMITS = /^(WRONGPASS|NOAUTH|NOPERM|ERR (no such limit|expected KEY|expected no |the PRIORITY))/;

// An answer that begins with `-`: UNAVAILABLE, ERR and others.
class Failure {
  constructor(text) {
    this.text = text;
    // Redis's words for it: another node may have room.
    const full = text === 'ERR max number of clients reached';
    this.code = full ? 'UNAVAILABLE' : text.split(' ', 1)[0];
    // Its node is drained, cut off or full: another connection to the same address may lead to one that is not.
    this.moves = full || text.includes('is drained') || text.startsWith('UNAVAILABLE no rights');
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
  if (words.some(Buffer.isBuffer)) {
    const parts = words.map((word) => (Buffer.isBuffer(word) ? word : Buffer.from(String(word))));
    const lines = parts.flatMap((part) => [Buffer.from(`$${part.length}\r\n`), part, Buffer.from('\r\n')]);
    return Buffer.concat([Buffer.from(`*${parts.length}\r\n`), ...lines]);
  }
  const texts = words.map(String);
  return `*${texts.length}\r\n` + texts.map((text) => `$${Buffer.byteLength(text)}\r\n${text}\r\n`).join('');
}

// The answer that begins at `at`, and where the next one does; undefined while there is more to come.
function decode(data, at) {
  if (!'*$:+-'.includes(String.fromCharCode(data[at]))) {
    const text = 'ERR this is not the Redis protocol: expected the address that the node has for --redis';
    return [new Failure(text), data.length];
  }
  return value(data, at);
}

function value(data, at) {
  const end = data.indexOf('\r\n', at);
  if (end < 0) return undefined;
  const kind = String.fromCharCode(data[at]);
  const text = data.toString('utf8', at + 1, end);
  at = end + 2;
  if (kind === '*') {
    const items = [];
    for (let i = 0; i < Number(text); i++) {
      const item = value(data, at);
      if (!item) return undefined;
      items.push(item[0]);
      at = item[1];
    }
    return [items, at];
  }
  if (kind === '$') {
    if (text === '-1') return [null, at];
    const after = at + Number(text);
    return data.length < after + 2 ? undefined : [data.toString('utf8', at, after), after + 2];
  }
  if (kind === ':') return [Number(text), at];
  return [kind === '-' ? new Failure(text) : text, at];
}

module.exports = {Failure, SHORTAGE, Silence, decode, encode};
