// The fragment of the page's address, which says what is shown: #limit=api&limit=login&key=bob&search=log.
// Browsers do not send a fragment, so keys stay out of access logs.
import {element, link} from './dom.js';
import {escaped} from './format.js';

/** @typedef {{limits: string[], key: string, search: string}} Address The unfolded limits, the lookup and the search. */

/** @returns {Address} */
export function address() {
  const fields = new URLSearchParams(location.hash.slice(1));
  return {limits: [...new Set(fields.getAll('limit'))].filter(Boolean), key: fields.get('key') ?? '', search: fields.get('search') ?? ''};
}

/** @param {Partial<Address>} fields */
export function fragment({limits = [], key, search}) {
  const fields = new URLSearchParams(limits.map((name) => ['limit', name]));
  if (key) fields.set('key', key);
  if (search) fields.set('search', search);
  return `#${fields}`;
}

/** Changes the address without a `hashchange` event. @param {Partial<Address>} changes @param {'push' | 'replace'} how */
export function changeAddress(changes, how) {
  const next = fragment({...address(), ...changes});
  if (next !== fragment(address())) history[`${how}State`](null, '', next === '#' ? location.pathname + location.search : next);
}

/** A key as it is typed. Quotes show the spaces around it, and a frame sets an escape apart from a backslash. @param {string} key */
export function keyText(key) {
  const made = element(key === key.trim() ? 'span' : 'q', 'key', ...[...key].map((one) => escaped(one) === one ? one : element('span', 'mark', one)));
  made.normalize();
  return made;
}

/** A link that looks a key up. It unfolds `limit`, whose card then is among the first. @param {string} key @param {string} [limit] */
export function keyLink(key, limit) {
  const now = address();
  return link(fragment({...now, key, limits: [...new Set([...now.limits, ...limit ? [limit] : []])]}), keyText(key));
}

/**
 * A listed key. One that is cut, or known only by its hash, cannot be looked up.
 * @param {{key: string | null, hash?: string | null, cut?: boolean, limit?: string}} entry
 */
export function keyCell({key, hash, cut, limit}) {
  return key === null ? element('span', 'faint', `hash ${hash}`) : cut ? keyText(key) : keyLink(key, limit);
}
