'use strict';
// Turns what a program passes as a key into the text or bytes that name its bucket.
const {createHash} = require('node:crypto');

const KEY_MAX = 64 * 1024; // bytes of one argument that a node accepts
const NAME_MAX = 128; // bytes of a key that the client remembers as they are
const KEPT_PREFIX = 256; // bytes of a longer key that stay readable, so that a user's `keys: ["eu:*"]` still matches

class KeyError extends TypeError {
  /**
   * @param {string} problem
   * @param {boolean} mayBeInput whether a JSON or query parser can have made the key from a visitor's request
   */
  constructor(problem, mayBeInput) {
    super(`brigade: ${problem}`);
    this.status = mayBeInput ? 400 : 500; // what Express answers
  }
}

/**
 * Bytes as they are, anything else by its text. A key that is too long for a node ends in its SHA-256.
 * Throws a KeyError for a value whose text would put all visitors into one bucket, such as "[object Object]", or lists its fields.
 * @param {unknown} key
 * @param {string} [prefix]
 * @returns {string | Buffer}
 */
function keyWord(key, prefix = '') {
  if (typeof key === 'string' && 3 * (prefix.length + key.length) <= KEY_MAX) return prefix + key; // UTF-8 has three bytes for each at most
  const bytes = bytesOf(key);
  const word = bytes ? Buffer.concat([Buffer.from(prefix), bytes]) : prefix + textOf(key);
  if (Buffer.byteLength(word) <= KEY_MAX) return word;
  const digest = createHash('sha256').update(word).digest('hex');
  return Buffer.concat([Buffer.from(word).subarray(0, KEPT_PREFIX), Buffer.from(`#${digest}`)]);
}

/**
 * A short text for the client's own tables, which is the same for the same bytes.
 * @param {string | Buffer} word
 */
function keyName(word) {
  return (Buffer.byteLength(word) > NAME_MAX ? createHash('sha256').update(word).digest() : Buffer.from(word)).toString('latin1');
}

/**
 * @param {unknown} key
 * @returns {Uint8Array | undefined}
 */
function bytesOf(key) {
  if (ArrayBuffer.isView(key)) return new Uint8Array(key.buffer, key.byteOffset, key.byteLength);
  return key instanceof ArrayBuffer ? new Uint8Array(key) : undefined;
}

/**
 * @param {unknown} key
 * @returns {string}
 */
function textOf(key) {
  if (typeof key === 'string') return key;
  try {
    for (const part of [key].flat(Infinity)) requireText(part);
    return String(key);
  } catch (error) {
    if (error instanceof KeyError) throw error;
    throw new KeyError(`the key has no text: ${error}`, true); // {"toString": 1}, or arrays nested too deeply
  }
}

/** @param {unknown} part */
function requireText(part) {
  if (typeof part === 'function') throw new KeyError('a function is not a key: call it first', false);
  if (typeof part !== 'object' || part === null) return;
  const text = String(part);
  const hasText = !/^\[object [^\]]*\]$/.test(text);
  if (hasText && (ArrayBuffer.isView(part) || part instanceof String || !showsFields(part, text))) return;
  if (!hasText && 'then' in part && typeof part.then === 'function') throw new KeyError('a promise is not a key: await it first', false);
  const type = Object.getPrototypeOf(part)?.constructor?.name; // not its own `constructor`, which a visitor may have sent
  throw new KeyError(`an object of type ${type} is not a key: pass a string, a number or bytes, such as its id`, !hasText && type === 'Object');
}

/**
 * Such a record would get a new bucket whenever a field changes, and show its fields in bills.
 * @param {object} part
 * @param {string} text
 */
function showsFields(part, text) {
  return /\{[^{:]*:/.test(text) || text.matchAll(/\b(\w+)=/g).some(([, name]) => Object.hasOwn(part, name));
}

/**
 * Whether the client's user may use the limit, but not this key, which a visitor may have chosen.
 * @param {{code?: string, message: string}} error
 */
function forbidsKey(error) {
  return error.code === 'NOPERM' && error.message.includes(' may not use the key ');
}

module.exports = {KeyError, forbidsKey, keyName, keyWord};
