// Describes limits with slots or `adapt`, in the words of `brigade limits`.
/** @import {Ceiling, Limit} from './types.js' */
import {viewer} from './api.js';
import {element, separated} from './dom.js';
import {count, joined, number, span} from './format.js';

/** The nodes that have a ceiling now, and get requests. @param {Ceiling[]} [ceilings] */
export function throttled(ceilings = []) {
  return ceilings.filter((ceiling) => ceiling.rate_per_s !== null && !ceiling.idle);
}

/** @param {Ceiling | undefined} ceiling */
export function ceilingCell(ceiling) {
  return typeof ceiling?.rate_per_s === 'number' ? element('span', ceiling.idle ? 'faint' : 'alarm', number(ceiling.rate_per_s)) : element('span', 'faint', 'none');
}

/** How long a node's server takes for a request of this limit. @param {Ceiling[]} ceilings @param {string} name */
export function requestTime(ceilings, name, unit = '') {
  const ceiling = ceilings.find(({node}) => node === name);
  return ceiling?.latency_ms ? element('span', throttled([ceiling]).length ? 'alarm' : '', number(ceiling.latency_ms) + unit) : '';
}

/** "41/44 slots (4..400), 132 ms, unloaded 101". @param {Limit} limit */
export function presentText({slots, adapt, ceilings, per}) {
  if (ceilings) return joined(['adapts at each node', throttled(ceilings).length && count(throttled(ceilings).length, 'ceiling', 'ceilings')]);
  if (!viewer.allKeys) return slots ? `-/${slots.in_flight} slots` : 'adapts';
  const now = adapt?.now;
  const range = adapt ? ` (${number(adapt.min)}..${number(adapt.max)})` : '';
  const each = now ? `lowest ${Math.floor(now.limit)} slots` : `${slots?.in_flight} slots each`;
  const amount = !slots ? `${now ? number(now.limit) : '?'}/s`
      : per ? `${slots.in_use} in use by ${count(slots.keys, 'key', 'keys')}, ${each}` : `${slots.in_use}/${slots.allowed || '?'} slots`;
  const latency = (now || slots)?.latency_ms;
  return joined([amount + range, latency && `${number(latency)} ms`, now?.unloaded_latency_ms && `unloaded ${number(now.unloaded_latency_ms)}`]);
}

/** @param {number} part */
function percent(part) {
  return `${Math.round(100 * part)} %`;
}

/** Why the limit has its present value. @param {Limit} limit */
export function whyLine({slots, adapt}) {
  const {now, watch} = adapt ?? {};
  const parts = [
    now ? now.why + (now.reason === 'start' ? '' : ` (${span(now.since_move_s)} ago)`) : slots?.pinned && 'pinned by an override',
    now?.allowed_latency_ms && `allowed latency ${number(now.allowed_latency_ms)} ms`,
    now?.overload_part && `${percent(now.overload_part)} overload`,
    watch?.problem && element('span', 'alarm', watch.problem),
    watch?.state === 'sampled' && `${watch.name}: cpu ${percent(watch.cpu)}, memory ${percent(watch.memory)}, ` +
        `network ${percent(watch.network)}, stalls ${percent(watch.stalls)}`,
    slots?.waiting && `${slots.waiting} waiting`,
    slots?.unknown && `${slots.unknown} held since a crash`,
    slots?.expired_total && element('span', 'alarm', `${slots.expired_total} expired`),
  ].flatMap((part) => part || []);
  return parts.length ? element('p', '', ...separated(parts, ' · ')) : '';
}
