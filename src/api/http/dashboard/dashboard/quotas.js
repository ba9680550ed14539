// Reads what is withheld from calendar quotas, and who has used most of theirs.
/** @import {Checked, KeyUse, Nearest, Reply, Status, Usage} from './types.js' */
import {Cached, LIMITS_READ, WALK_MS, get, pathOf} from './api.js';
import {asked} from './rates.js';

const QUOTAS_CHECKED = 50;  // for what is withheld, which takes one page of keys
const QUOTAS_RANKED = 10;  // for their customers, which takes all keys
const CUSTOMERS = 8;
const QUOTAS_EVERY_MS = 60e3;
const QUOTAS_APART_MS = 3000;  // while the cluster keeps changing

/** @param {KeyUse} entry */
export function partUsed({used, quota}) {
  return quota ? used / quota : 0;
}

/** Finds what is withheld from quotas, and the customers who have used most of theirs. */
export class Quotas {
  counts = 0;  // how often the user asked for the customers
  outages = 0;  // how often the node did not answer
  #changes = 0;  // of the cluster, after which more may be withheld
  #state = '';
  #answers = false;  // whether every shard does, which a listing needs
  /** @type {Checked} */
  #last = {names: [], withheld: new Map(), unchecked: 0, unlisted: 0, at: 0, changes: -1};
  #checks;
  #ranks;

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#checks = new Cached(() => this.#check(), redraw);
    this.#ranks = new Cached(() => this.#rank(), redraw);
  }

  /** Returns what is known, and asks again if it is time. @param {Status} status */
  read({cluster, shards, events, limits_total: total}) {
    this.#answers = shards.every(({leader}) => leader);
    const edits = events.filter(({who, key}) => who !== 'brigade' && !key).map((one) => one.at_ms);
    const state = String([this.outages, this.#answers, total, Math.max(0, ...edits),
                          cluster.members.filter(({guest}) => !guest).map((member) => member.id + member.state)]);
    if (state !== this.#state) this.#changes++;
    this.#state = state;
    const {changes, at, names} = this.#last;
    const fresh = changes === this.#changes && Date.now() - at < 2 * QUOTAS_EVERY_MS;
    if (this.#answers && !document.hidden) {
      this.#checks.read(fresh ? QUOTAS_EVERY_MS : QUOTAS_APART_MS);
      if (names.length) this.#ranks.read(QUOTAS_EVERY_MS, String([this.counts, names.slice(0, QUOTAS_RANKED).sort()]));
    }
    const nearest = this.#answers ? this.#ranks.reply : {value: this.#ranks.reply?.value, problem: 'no node is in charge of some keys'};
    return {checked: {...this.#last, fresh}, nearest};
  }

  /** @returns {Promise<Reply<Checked>>} */
  async #check() {
    const changes = this.#changes;
    /** @type {Reply<Status>} */
    const {value: status, problem} = await get(`v1/status?top=${LIMITS_READ}`);
    if (!status) return {problem};
    const names = status.limits.filter((limit) => limit.window)
        .sort((a, b) => asked(b) - asked(a)).map(({name}) => name);
    // A limit that withholds is named until an answer says otherwise.
    const withheld = new Map([...this.#last.withheld].filter(([name]) => names.includes(name)));
    let unchecked = names.length;
    for (const name of [...new Set([...withheld.keys(), ...names])].slice(0, QUOTAS_CHECKED)) {
      if (document.hidden || !this.#answers) return {problem: 'interrupted'};
      /** @type {Reply<Usage>} */
      const {value} = await get(`${pathOf('usage', name)}?over=100`, WALK_MS);
      if (value) unchecked--;
      if (value?.withheld) withheld.set(name, value.withheld);
      else if (value) withheld.delete(name);
    }
    const unlisted = status.limits_total - status.limits.length;
    this.#last = {names, withheld, unchecked, unlisted, at: Date.now(), changes};
    return {value: this.#last};
  }

  /** @returns {Promise<Reply<Nearest>>} */
  async #rank() {
    /** @type {Nearest} */
    const found = {keys: [], ranked: 0, at: Date.now()};
    let failure = '';
    for (const limit of this.#last.names.slice(0, QUOTAS_RANKED)) {
      if (document.hidden || !this.#answers) return {problem: 'the count was interrupted'};
      const path = `${pathOf('usage', limit)}?top=${CUSTOMERS}&over=0`;
      /** @type {Reply<Usage>} */
      const {value, problem} = await get(path, WALK_MS);
      if (value) found.ranked++;
      else failure = `${limit}: ${problem}`;
      found.keys.push(...value?.keys.filter(partUsed).map((one) => ({...one, limit})) ?? []);
    }
    found.keys = found.keys.sort((a, b) => partUsed(b) - partUsed(a)).slice(0, CUSTOMERS);
    return {value: found.ranked ? found : undefined, problem: failure};
  }
}
