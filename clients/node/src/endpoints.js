'use strict';
// Reads the addresses of nodes.
const {isIPv6} = require('node:net');

const USUAL_PORT = '7421';
const PLAIN = /^(?<host>\[[^\]]+\]|[^[\]]+):(?<port>\d+)$/;
const URL_FORM = /^redis(?<sealed>s?):\/\/(?:[^:]*:(?<password>.*)@)?(?<host>\[[^\]]+\]|[^[\]:/]+)(?::(?<port>\d+))?(?:\/0?)?$/i;
const NAME = /^[\p{L}\p{M}\p{N}_-]+(\.[\p{L}\p{M}\p{N}_-]+)*\.?$/u;

/**
 * An error names a bad address only by its place, because any part of it may belong to a password.
 * @param {string | string[]} addresses
 * @param {string} kind
 */
function endpoints(addresses, kind) {
  return (Array.isArray(addresses) ? addresses : addresses.split(',')).map((text, i) => {
    const found = endpoint(String(text).trim());
    if (!found) throw new TypeError(`${kind} ${i + 1}: expected HOST:PORT, such as 10.0.0.1:7421, or redis[s]://[:TOKEN@]HOST[:PORT]`);
    return found;
  });
}

/** @param {string} text */
function endpoint(text) {
  const url = URL_FORM.exec(text);
  const {host: written = '', port = USUAL_PORT, password = '', sealed} = (url ?? PLAIN.exec(text))?.groups ?? {};
  const named = url ? written.replace('%25', '%') : written;
  const host = named.replace(/^\[(.*)\]$/, '$1');
  if (!((NAME.test(host) || isIPv6(host.replace(/%[\w.-]+$/, ''))) && Number(port) > 0 && Number(port) < 65536)) return undefined;
  try {
    return {address: `${named}:${port}`, host, port: Number(port), password: decodeURIComponent(password), isSealed: Boolean(sealed)};
  } catch {
    return undefined;
  }
}

module.exports = {endpoints};
