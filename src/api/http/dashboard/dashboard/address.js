// The fragment of the page's address, which says what is shown: #limit=api&limit=login&key=bob&search=log&chart=api&span=hour.
// Browsers do not send a fragment, so keys stay out of access logs.
import {element, link} from './dom.js';
import {escaped} from './format.js';

/** @typedef {'chart' | 'servers' | 'shares'} Chart The field that names a section's limit. */
/** @typedef {{limits: string[]} & Record<'key' | 'search' | 'span' | Chart, string>} Address `limits` are the unfolded ones. */

/** @returns {Address} */
export function address() {
  const fields = new URLSearchParams(location.hash.slice(1));
  const [key, search, chart, servers, shares, span] = ['key', 'search', 'chart', 'servers', 'shares', 'span'].map((name) => fields.get(name) ?? '');
  return {limits: [...new Set(fields.getAll('limit'))].filter(Boolean), key, search, chart, servers, shares, span};
}

/** The charts stay as they are, unless the fields name them. @param {Partial<Address>} fields */
export function fragment(fields) {
  const {limits, ...single} = {...address(), limits: [], key: '', search: '', ...fields};
  return `#${new URLSearchParams([...limits.map((name) => ['limit', name]), ...Object.entries(single).filter(([, value]) => value)])}`;
}

/** Changes the address without a `hashchange` event. @param {Partial<Address>} changes @param {'push' | 'replace'} how */
export function changeAddress(changes, how) {
  const next = fragment({...address(), ...changes});
  if (next !== fragment(address())) history[`${how}State`](null, '', next === '#' ? location.pathname + location.search : next);
}

/** A checkbox for the span of all charts. */
export class SpanSwitch {
  #box;

  /** @param {HTMLInputElement} box @param {() => void} redraw */
  constructor(box, redraw) {
    this.#box = box;
    box.addEventListener('change', () => {
      changeAddress({span: box.checked ? 'hour' : ''}, 'replace');
      redraw();
    });
  }

  /** Sets the checkbox, and returns whether the charts show the whole hour. */
  draw() {
    this.#box.checked = address().span === 'hour';
    return this.#box.checked;
  }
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
