// Looks a key up in the limits with keys. A lookup takes no tokens, and is repeated only on request.
/** @import {Explanation, Reply, Status} from './types.js' */
import {address, fragment} from './address.js';
import {THROTTLE, get, pathOf} from './api.js';
import {by, element, link, problemNote, prose, update} from './dom.js';
import {clock, count, exact, joined, span, termsText, waitingText} from './format.js';
import {authorText} from './panels.js';
import {asked} from './rates.js';

const LIMITS_READ = 1000;  // the busiest, among which those with keys are chosen
const LIMITS_ASKED = 50;
const AT_ONCE = 4;  // requests
const CARDS = 6;  // the others are folded

/** @typedef {{limit: string, reply: Reply<Explanation>}} Result */

let latest = 0;  // a lookup that a newer one has replaced stops, and shows nothing

/** @param {string} reason */
function words(reason) {
  return reason.replaceAll('_', ' ');
}

/** @param {NonNullable<Explanation['terms']>} terms */
function originText({source, plan, pattern, override}) {
  const origin = override ? `an override (${authorText(override)})` : source === 'pattern' ? `the pattern ${pattern}` :
      source === 'keys' ? "the limit's list of keys" : "the limit's default";
  return plan ? `plan ${plan}, by ${origin}` : origin;
}

/** @param {Explanation['left']} left */
function leftText(left) {
  if (!left) return '';
  const {remaining, next_in_ms: next, full_in_ms: full, window_ends_ms: ends, slots, free_slots: free} = left;
  /** @param {number} ms */
  const wait = (ms) => span(Math.ceil(ms / 1000));
  return joined([remaining !== null && `${exact(remaining)} ${remaining === 1 ? 'token' : 'tokens'}`,
                 left.credit && `including ${exact(left.credit)} credit`,
                 ends ? `renewed ${clock(ends)}` : joined([next && `next in ${wait(next)}`, full && `full in ${wait(full)}`]),
                 slots !== null && `${free} of ${count(slots, 'slot', 'slots')}`]);
}

/** A quota's use, credit and overage, and the last period. @param {Explanation} explanation */
function useFacts({use, terms}) {
  if (!use) return {};
  /** @param {number} used @param {number | null} [most] */
  const part = (used, most) => exact(used) + (most ? ` of ${exact(most)}` : '');
  return {
    'used': joined([part(use.used, use.quota || use.terms?.quota), use.error && `give or take ${exact(use.error)}`]),
    'credit': use.credit || use.credit_used ? `${exact(use.credit ?? 0)} left, ${exact(use.credit_used ?? 0)} used` : '',
    'overage': use.overage || terms?.overage ? part(use.overage ?? 0, terms?.overage) : '',
    'last period': use.previous === null ? '' :
      joined([part(use.previous, use.previous_terms?.quota), use.previous_overage && `with ${exact(use.previous_overage)} overage`]),
  };
}

/** @param {Explanation} explanation */
function refusalText({last_refusal: last, refusals_since_ms: since, silent_nodes: silent}) {
  const other = last?.by === undefined ? '' : `, by ${last.by ?? 'another limit'} in the same request`;
  const cost = last?.reason === 'pool_busy' ? '' : `, cost ${last?.cost}`;
  const text = last ? `${clock(last.at_ms, true)} at ${last.node}${other}: ${words(last.reason)}${cost}${last.shadow ? ' (in shadow)' : ''}` :
      `none known since ${clock(since)}`;
  return text + (silent.length ? `; no answer from ${silent.join(', ')}` : '');
}

/** @param {Explanation | undefined} explanation */
function refuses(explanation) {
  return explanation !== undefined && !['ok', 'exempt', 'unknown'].includes(explanation.state);
}

/** @param {Result} result */
function card({limit, reply}) {
  const name = link(fragment({limits: [limit], key: address().key}), limit);
  if (!reply.value) return element('article', 'card', element('h3', '', name), problemNote(reply));
  const {state, summary, shadow, terms, left, ban, pause, waiting, decided_by: owner} = reply.value;
  const facts = Object.entries({
    'terms': terms ? termsText(terms, terms.window) : '',
    'from': terms ? originText(terms) : '',
    ...useFacts(reply.value),
    'left': leftText(left),
    'banned until': ban ? clock(ban.ends_ms, true) : '',
    'paused until': pause ? clock(pause.ends_ms, true) : '',
    'all keys': waiting ? waitingText(waiting) : '',
    'last refusal': refusalText(reply.value),
    'decided by': limit === THROTTLE && !terms ? '' : `${owner.leader ?? 'nobody'}, shard ${owner.shard}`,
  }).filter(([, text]) => text);
  return element('article', 'card',
      element('h3', '', name, ' ', limit === THROTTLE && !terms ? '' : element('span', refuses(reply.value) && !shadow ? 'mark alarm' : 'mark', words(state))),
      element('p', '', ...prose(summary)),
      element('dl', '', ...facts.flatMap(([title, text]) => [element('dt', '', title), element('dd', '', text)])));
}

/** Limits that refuse the key come first, then those that did, then those with terms for it. @param {Result} result */
function rank({reply: {value}}) {
  return refuses(value) ? 0 : value?.last_refusal ? 1 : !value?.terms ? 4 : value.terms.source === 'limit' ? 3 : 2;
}

/** Chooses the unfolded limits with keys, and then the busiest. @param {Status} status */
function choose(status) {
  const keyed = status.limits.filter((limit) => limit.per).sort((a, b) => asked(b) - asked(a)).map(({name}) => name);
  const complete = status.limits.length >= status.limits_total;
  /** @param {string} name */
  const isUnlisted = (name) => !complete && !name.startsWith(THROTTLE) && !status.limits.some((limit) => limit.name === name);
  const unfolded = address().limits.filter((name) => keyed.includes(name) || isUnlisted(name));
  const names = [...new Set([...unfolded, ...keyed])];
  return {names: names.slice(0, LIMITS_ASKED), all: complete && names.length <= LIMITS_ASKED};
}

/** @param {string[]} names @param {string} key @param {number} lookup */
async function explainAll(names, key, lookup) {
  /** @type {Result[]} */
  const results = [];
  const waiting = names.entries();
  await Promise.all(Array.from({length: AT_ONCE}, async () => {
    for (const [i, limit] of waiting) {
      if (lookup !== latest) return;
      results[i] = {limit, reply: await get(`${pathOf('explain', limit)}?key=${encodeURIComponent(key)}`)};
    }
  }));
  return results;
}

/** @param {string} key @param {number} lookup */
async function findings(key, lookup) {
  /** @type {Reply<Status>} */
  const {value: status, problem} = await get(`v1/status?top=${LIMITS_READ}`);
  if (!status) return {summary: `The lookup failed: ${problem}`, results: []};
  if (status.limits_incomplete) return {summary: 'This node does not know all limits yet. Look the key up at another one.', results: []};
  const {names, all} = choose(status);
  // CL.THROTTLE has no declared terms, so it can tell only its last refusal of the key.
  const throttle = status.throttle && asked(status.throttle) && !names.includes(THROTTLE) ? [THROTTLE] : [];
  const results = await explainAll([...names, ...throttle], key, lookup);
  const declared = results.slice(0, names.length);
  const refusing = declared.filter(({reply}) => refuses(reply.value) && !reply.value?.shadow).length;
  const unknown = declared.filter(({reply}) => !reply.value || reply.value.state === 'unknown').length;
  const summary = joined([
    names.length ? `At ${clock(status.as_of_ms, true)}, ${refusing || 'none'} of ${count(names.length, 'limit', 'limits')} with keys ` +
        `${refusing > 1 ? 'refuse' : 'refuses'} this key${unknown ? `, and ${unknown} could not tell` : ''}.` : all && 'No limit has keys.',
    !all && 'Only the busiest limits were asked. To ask another one, unfold it and look the key up again.'], ' ');
  const shown = [...declared, ...results.slice(names.length).filter(({reply}) => reply.value?.last_refusal)];
  return {summary, results: shown.sort((a, b) => rank(a) - rank(b) || (a.limit < b.limit ? -1 : 1))};
}

/** Looks up the key of the address, or hides the result if the address has none. */
export async function lookUp() {
  const {key} = address();
  const lookup = ++latest;
  /** @type {HTMLInputElement} */ (by('key')).value = key;
  by('customer').hidden = !key;
  by('customer-cards').replaceChildren();
  update(by('customer-key'), key);
  update(by('customer-summary'), key && 'Looking.');
  if (!key) return;
  const {summary, results} = await findings(key, lookup);
  if (lookup !== latest) return;
  const cards = results.map(card);
  const rest = cards.slice(CARDS);
  update(by('customer-summary'), summary);
  update(by('customer-cards'), element('div', 'cards', ...cards.slice(0, CARDS)), !rest.length ? '' :
    element('details', 'fold', element('summary', '', count(rest.length, 'more limit', 'more limits')), element('div', 'cards', ...rest)));
}
