// Looks a key up in the limits with keys. A lookup takes no tokens, and is repeated only on request.
/** @import {Explanation, Reply, Status} from './types.js' */
import {address, fragment, keyLink, keyText} from './address.js';
import {THROTTLE, WALK_MS, get, pathOf, viewer} from './api.js';
import {by, element, link, problemNote, prose, update} from './dom.js';
import {clock, count, exact, joined, span, termsText, waitingText} from './format.js';
import {authorText} from './panels.js';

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
                 ends ? `renews ${clock(ends)}` : joined([next && `next in ${wait(next)}`, full && `full in ${wait(full)}`]),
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

/** @param {Result} result */
function isUntold({reply: {value}}) {
  return !value || value.state === 'unknown';
}

/** The position of the first of these that holds. @param {Result} result @param {string[]} unfolded */
function rank(result, unfolded) {
  const {value} = result.reply;
  return [refuses(value), unfolded.includes(result.limit), value?.last_refusal, isUntold(result),
          value?.use?.used || value?.left?.next_in_ms, value?.terms?.source !== 'limit', true].findIndex(Boolean);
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
      if (lookup === latest) update(by('customer-summary'), `Looking: ${10 * Math.floor(10 * i / names.length)} %.`);
    }
  }));
  return results;
}

/** @param {string} key @param {number} lookup */
async function findings(key, lookup) {
  /** @type {Reply<Status>} */
  const {value: status, problem} = await get('v1/status', WALK_MS);
  if (!status) return {summary: `The lookup failed: ${problem}`, results: []};
  if (status.limits_incomplete) return {summary: 'This node does not know all limits yet. Look the key up at another one.', results: []};
  const names = status.limits.filter(({per}) => per).map(({name}) => name);
  // CL.THROTTLE and gates have no terms for a key, so they can tell only their last refusal of it.
  const others = [...status.limits.filter(({per, ceilings}) => !per && ceilings).map(({name}) => name), ...status.throttle ? [THROTTLE] : []];
  const results = await explainAll([...new Set([...names, ...others])], key, lookup);
  const declared = results.slice(0, names.length);
  const refusing = declared.filter(({reply}) => refuses(reply.value) && !reply.value?.shadow).length;
  const untold = declared.filter(isUntold).length;
  const told = names.length - untold;
  const verdict = joined([
    told && `${refusing || 'none'} of ${count(told, 'limit', 'limits')} with keys ${refusing > 1 ? 'refuse' : 'refuses'} this key`,
    untold && `${count(untold, 'limit', 'limits')} could not tell`], ', and ');
  const summary = joined([verdict ? `At ${clock(status.as_of_ms, true)}, ${verdict}.` : 'No limit with keys was found.',
                          !viewer.allLimits && 'Only the limits that you may see were asked.'], ' ');
  const shown = [...declared, ...results.slice(names.length).filter(({reply}) => reply.value?.last_refusal)];
  const unfolded = address().limits;
  return {summary, results: shown.sort((a, b) => rank(a, unfolded) - rank(b, unfolded) || (a.limit < b.limit ? -1 : 1))};
}

/** Copying may add spaces to a key, and the commands' tables double its backslashes. @param {string} key */
function otherSpelling(key) {
  const meant = key.trim().replaceAll('\\\\', '\\');
  const oddities = joined([key !== key.trim() && 'a space at its start or end', key.includes('\\\\') && 'a doubled backslash'], ' and ');
  return meant && oddities ? [`This key has ${oddities}, so it is not the key `, keyLink(meant), '.'] : [];
}

/** Looks up the key of the address, or hides the result if the address has none. */
export async function lookUp() {
  const {key} = address();
  const lookup = ++latest;
  /** @type {HTMLInputElement} */ (by('key')).value = key;
  by('customer').hidden = !key;
  by('customer-cards').replaceChildren();
  update(by('customer-key'), keyText(key));
  update(by('customer-spelling'), ...otherSpelling(key));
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
