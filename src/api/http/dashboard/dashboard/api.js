// Requests to the node that served the page. The token stays in this tab, and is forgotten with it.
/** @import {Reply} from './types.js' */

const PATIENCE_MS = 5000;
const FIRST_RETRY_MS = 2000;  // doubles with each failure
const LAST_RETRY_MS = 30e3;
export const WALK_MS = 60e3;  // the patience for a request that may read every key
export const LIMITS_READ = 1000;  // the busiest, where the page wants more than it lists
export const THROTTLE = 'cl.throttle';  // the name under which all of CL.THROTTLE is reported

/** What the token covers. With only some keys, the node hides all traffic. With only some limits or keys, it hides the servers' load. */
export const viewer = {allLimits: true, allKeys: true};

/**
 * Never rejects.
 * @template T
 * @param {string} path
 * @returns {Promise<Reply<T>>}
 */
export async function get(path, patience = PATIENCE_MS) {
  // Stored data may have such a limit. A browser would drop its name, and ask another route.
  if (/^[^?]*\/\.\.?(\?|$)/.test(path)) return {problem: 'a URL cannot name the limit . or ..: rename it'};
  const token = sessionStorage.getItem('token');
  try {
    const reply = await fetch(path, {headers: token ? {Authorization: `Bearer ${token}`} : {}, signal: AbortSignal.timeout(patience)});
    if (reply.ok) return {value: await reply.json()};
    const {error} = await reply.json().catch(() => ({}));  // a proxy has error pages of its own
    return {problem: error?.message ?? `HTTP status ${reply.status}`, code: error?.code};
  } catch (error) {
    return {problem: `no answer (${error instanceof Error ? error.message : error})`};
  }
}

/** The path of a route that ends with a limit's name. @param {string} route @param {string} limit */
export function pathOf(route, limit) {
  return `v1/${route}/${encodeURIComponent(limit)}`;
}

/**
 * A reply that is requested again when it is too old, or when its `version` has changed. At most one request is under way.
 * @template T
 */
export class Cached {
  /** @type {Reply<T> | undefined} */
  reply;
  received = 0;  // the time of the reply's value
  #answered = 0;
  #failures = 0;  // in a row, of this version
  #busy = false;
  /** @type {unknown} */
  #version;
  #load;
  #changed;

  /**
   * @param {string | (() => Promise<Reply<T>>)} source A path, or a function that never rejects.
   * @param {() => void} changed Called after each reply.
   */
  constructor(source, changed) {
    this.#load = typeof source === 'string' ? () => get(source, WALK_MS) : source;
    this.#changed = changed;
  }

  /** Returns the last reply, if any. After a failure it has the problem, and the value from before. @param {number} maxAge @param {unknown} [version] */
  read(maxAge, version) {
    const retry = this.#failures ? Math.min(FIRST_RETRY_MS * 2 ** (this.#failures - 1), LAST_RETRY_MS) : Infinity;
    const stale = !this.reply || version !== this.#version || Date.now() - this.#answered >= Math.min(maxAge, retry);
    if (stale && !this.#busy && !(this.reply && document.hidden)) this.#request(version);
    return this.reply;
  }

  /** @param {unknown} version */
  async #request(version) {
    this.#busy = true;
    if (version !== this.#version) this.#failures = 0;
    const {value, problem} = await this.#load();
    this.reply = {value: value ?? (version === this.#version ? this.reply?.value : undefined), problem};
    this.#answered = Date.now();
    if (value) this.received = this.#answered;
    this.#failures = problem ? this.#failures + 1 : 0;
    this.#version = version;
    this.#busy = false;
    this.#changed();
  }
}
