// Requests to the node that served the page. The token stays in this tab, and is forgotten with it.
/** @import {Reply} from './types.js' */

const PATIENCE_MS = 5000;
export const WALK_MS = 60e3;  // the patience for a request that may read every key
export const THROTTLE = 'cl.throttle';  // the name under which all of CL.THROTTLE is reported

/** @param {string} path */
export function ask(path, patience = PATIENCE_MS) {
  const token = sessionStorage.getItem('token');
  return fetch(path, {headers: token ? {Authorization: `Bearer ${token}`} : {}, signal: AbortSignal.timeout(patience)});
}

/**
 * Never rejects.
 * @template T
 * @param {string} path
 * @returns {Promise<Reply<T>>}
 */
export async function get(path, patience = PATIENCE_MS) {
  try {
    const reply = await ask(path, patience);
    const body = await reply.json();
    return reply.ok ? {value: body} : {problem: body.error.message};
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
  received = 0;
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

  /** Returns the last reply, if any. A failed request is repeated after 30 s at most. @param {number} maxAge @param {unknown} [version] */
  read(maxAge, version) {
    const age = Date.now() - this.received;
    const stale = !this.reply || version !== this.#version || age >= (this.reply.problem ? Math.min(maxAge, 30e3) : maxAge);
    if (stale && !this.#busy && !(this.reply && document.hidden)) this.#request(version);
    return this.reply;
  }

  /** @param {unknown} version */
  async #request(version) {
    this.#busy = true;
    this.reply = await this.#load();
    this.received = Date.now();
    this.#version = version;
    this.#busy = false;
    this.#changed();
  }
}
