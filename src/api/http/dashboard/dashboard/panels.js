// The customers nearest their quota, and the panels of an unfolded limit. A panel is '' if it has
// nothing to show.
/** @import {Checked, KeyUse, Nearest} from './types.js' */
/** @import {Authored, Bans, Declaration, Limit, MeasuredBucket, MeasuredLimit, Override, Refused, Reply, Usage} from './types.js' */
/** @import {Child, Column} from './dom.js' */
import {ceilingCell} from './adaptive.js';
import {keyCell, keyLink} from './address.js';
import {viewer} from './api.js';
import {by, element, note, problemNote, prose, table, update} from './dom.js';
import {clock, count, exact, joined, number, span, termsText} from './format.js';
import {partUsed} from './quotas.js';

export const ROWS = 10;
const NEAR = 0.8;  // of a quota

/** @param {string} title @param {Child[]} children */
function panel(title, ...children) {
  return element('section', 'panel', element('h3', '', title), ...children);
}

/**
 * A panel for a reply, or for the reason why there is none.
 * @template T
 * @param {string} title @param {Reply<T> | undefined} reply @param {(value: T) => Child[]} content
 */
function replyPanel(title, reply, content) {
  const children = reply?.value ? content(reply.value) : [];
  return children.length || reply?.problem ? panel(title, ...children, problemNote(reply)) : '';
}

/** @param {number} total @param {string} command */
function restNote(total, command) {
  return total > ROWS ? note(`${exact(total - ROWS)} more: `, element('code', '', command)) : '';
}

/**
 * Of many rows, those with the most weight, in their order.
 * @template T @param {T[]} rows @param {(row: T) => number} weight
 */
export function heaviest(rows, weight) {
  const kept = [...rows].sort((a, b) => weight(b) - weight(a)).slice(0, ROWS);
  return rows.filter((row) => kept.includes(row));
}

/** @param {string} text */
function termsCell(text) {
  return element('span', text === 'blocked' ? 'alarm' : '', text);
}

/** @param {string} className @param {number} part @param {Child[]} children */
export function bar(className, part, ...children) {
  const made = element('div', className, ...children);
  made.style.width = `${Math.max(0, Math.min(100, 100 * part || 0)).toFixed(1)}%`;
  return made;
}

/** Only spread limits have shares, and lend. @param {MeasuredLimit} limit */
export function nodesPanel(limit) {
  if (!limit.buckets.length) return '';
  /** @typedef {[title: string, className: string, cell: (bucket: MeasuredBucket) => Child]} NodeColumn */
  /** @type {NodeColumn[]} */
  const shares = [
    ['share of the burst', 'bucket word wide',
     ({size = 0, level = 0}) => bar('share', size / (limit.effective?.burst ?? 0), bar('level', level / size))],
    ['tokens', '', ({size = 0, level = 0}) => `${exact(level)} of ${exact(size)}`]];
  /** @type {NodeColumn[]} */
  const loans = [['lent/s', 'wide', ({lent}) => number(lent)], ['borrowed/s', 'wide', ({borrowed}) => number(borrowed)]];
  /** @type {NodeColumn[]} */
  const columns = [
    ['node', 'wraps', ({node}) => node], ...limit.spread ? shares : [],
    ['asked/s', 'wide', (bucket) => number(bucket.asked)],
    ['admitted/s', '', ({admitted}) => number(admitted)], ['refused/s', '', ({refused}) => number(refused)], ...limit.spread ? loans : []];
  const made = panel('Nodes',
      table(columns.map(([title, className]) => [title, className]),
          heaviest(limit.buckets, (bucket) => bucket.asked).map((bucket) => columns.map(([, , cell]) => cell(bucket)))),
      restNote(limit.buckets.length, 'brigade status --all'));
  made.classList.toggle('whole', Boolean(limit.spread));
  return made;
}

/** @param {Limit} limit */
export function ceilingsPanel({name, ceilings}) {
  if (!ceilings?.length) return '';
  const rows = heaviest(ceilings, ({rate_per_s: rate, cause, problem, idle}) => idle && !problem ? 0 : rate !== null ? 2 : cause || problem ? 1 : 0).map((ceiling) => {
    const {node, server, latency_ms: latency, since_s: since, cause, why, problem, idle} = ceiling;
    const told = idle && cause ? 'gets no requests' : why + (since === null ? '' : ` (for ${span(since)})`);
    return [node, ceilingCell(ceiling), ...[server.cpu, server.memory, server.network, server.stalls].map((part) => viewer.allLimits ? (100 * part).toFixed(0) : '-'),
            latency ? number(latency) : '',
            element('span', problem ? 'alarm' : cause && !idle ? '' : 'faint', joined([(cause || !problem) && told, problem], '; '))];
  });
  const made = panel('Ceilings', table(
      [['node', 'wraps'], ['ceiling', '', 'tokens/s'], ['CPU', 'wide', '%'], ['memory', 'wide', '%'], ['network', 'wide', '%'],
       ['stalls', 'wide', '%'], ['latency', 'wide', 'ms'], ['why', 'long']], rows), restNote(ceilings.length, `brigade buckets ${name}`));
  made.classList.add('whole');
  return made;
}

/** A limit without keys has one entry, with neither key nor hash. @param {KeyUse} entry */
function customerCell(entry) {
  return entry.key === null && !entry.hash ? 'all requests' : keyCell(entry);
}

/** @param {KeyUse} entry */
function usedText({used, error}) {
  return (error ? '≈ ' : '') + exact(used);
}

/** @param {KeyUse} entry */
function runsOut({remaining, runs_out_ms: at}) {
  if (remaining !== null && remaining <= 0) return element('span', 'alarm', 'used up');
  return at ? clock(at) : '';
}

/** @param {Nearest['keys'][number]} entry */
function nearestCells(entry) {
  const {credit, credit_used: spent, overage} = entry;
  const part = partUsed(entry);
  const beyond = joined([spent && `${exact(spent)} from credit`,
                         credit && `${exact(credit)} credit left`,
                         overage && `${exact(overage)} overage`]);
  return [element('span', '', customerCell(entry), ' ',
              element('small', '', joined([entry.limit, beyond], ' · '))),
          element('div', 'track', bar(part >= 1 ? 'bad' : part >= NEAR ? 'warn' : 'level', part)),
          exact(Math.floor(100 * entry.used / (entry.quota ?? 1))), usedText(entry),
          exact(entry.quota ?? 0), runsOut(entry)];
}

/** @param {Checked} checked @param {Reply<Nearest> | undefined} reply */
export function drawNearest({names, unlisted}, reply) {
  by('quotas').hidden = !names.length;
  if (!reply?.value) return update(by('nearest'), problemNote(reply) || note('Counting.'));
  const {ranked, at} = reply.value;
  const keys = reply.value.keys.filter(({limit}) => names.includes(limit));
  const scope = ranked < names.length || unlisted ?
      `Only ${count(ranked, 'busy quota was', 'busy quotas were')} counted, so other customers ` +
      'may be nearer. Unfold a limit for its largest users.' : '';
  const isNone = !reply.problem && !reply.value.keys.length;
  update(by('nearest'), !keys.length ? element('p', '', isNone ? 'No use was found.' : '') : table(
      [['customer', 'wraps'], ['', 'gauge'], ['used', '', '%'], ['used', 'wide', 'tokens'],
       ['quota', 'wide', 'tokens'], ['runs out', 'wide', 'forecast']], keys.map(nearestCells)),
  note(joined([`As of ${clock(at, true)}.`, scope], ' ')), problemNote(reply));
}

/** @param {Reply<Usage> | undefined} reply @param {number} received */
export function usagePanel(reply, received) {
  return replyPanel('Largest users', reply, ({source, window, keys, notes}) => {
    const quotas = source === 'windows';
    const rows = keys.map((entry) => [customerCell(entry), usedText(entry),
      ...quotas ? [entry.quota === null ? '' : exact(entry.quota), runsOut(entry)] : []]);
    const again = Object.assign(element('button', 'count-again', 'count again'), {type: 'button'});
    /** @type {Column[]} */
    const columns = [['key', 'long'], ['tokens'], ['quota'], ['runs out']];
    return [rows.length ? table(columns.slice(0, rows[0].length), rows) : note('None.'),
            note(`Since ${clock(window.begins_ms)}${quotas ? `, as of ${clock(received, true)}` : ''}. `, ...prose(`${notes.join(' ')} `), quotas ? again : '')];
  });
}

/** @param {Reply<Refused> | undefined} reply */
export function refusedPanel(reply) {
  return replyPanel('Refused most', reply, ({keys}) => !keys.length ? [] : [
    table([['key', 'long'], ['requests']], keys.slice(0, ROWS).map((entry) => [keyCell(entry), number(entry.refused)])),
    note('In the last 10 to 20 minutes.')]);
}

/** @param {Reply<Bans> | undefined} reply @param {Declaration['ban']} rule */
export function bansPanel(reply, rule) {
  const told = rule && `${count(rule.after, 'refusal', 'refusals')} within ${rule.within} ban a key for ${rule.for}.`;
  const grows = rule?.grow ? `A repeated ban lasts ${rule.grow} times as long, up to ${rule.max}.` : '';
  return replyPanel('Bans', reply, ({bans, next}) => !bans.length && !rule ? [] : [
    bans.length ? table([['key', 'long'], ['until']], bans.map((ban) => [keyCell(ban), clock(ban.ends_ms, true)])) : '',
    note(joined([!bans.length && 'No key is banned.', next && 'More keys are banned.', told, grows], ' '))]);
}

/** @param {Reply<Bans> | undefined} reply */
export function pausesPanel(reply) {
  return replyPanel('Pauses', reply, ({bans, next}) => !bans.length ? [] : [
    table([['paused', 'long'], ['until']], bans.map((ban) => [ban.pause === 'limit' ? 'the whole limit' : keyCell(ban), clock(ban.ends_ms, true)])),
    next ? note('More keys are paused.') : '']);
}

/** "ann: abuse, until 14:00". @param {Authored} override */
export function authorText({author, reason, expires_ms: expires}) {
  return joined([joined([author, reason], ': '), expires && `until ${clock(expires)}`]);
}

/** @param {Override} override @param {Limit} limit */
function overrideText(override, limit) {
  const {pin, min, max, freeze, no_lend: noLend, plan_missing: planMissing} = override;
  const amounts = Object.entries({pin, min, max}).map(([name, value]) => typeof value === 'number' && `${name} ${value}`);
  return joined([termsText(override, limit.window), planMissing && 'which no longer exists', ...amounts, freeze && 'freeze', noLend && 'no lending']);
}

/** @param {Reply<{overrides: Override[]}> | undefined} reply @param {Limit} limit @param {number} now */
export function overridesPanel(reply, limit, now) {
  return replyPanel('Overrides', reply, ({overrides}) => {
    const layers = overrides.flatMap((one) => one.layers?.map((layer) => ({...layer, key: one.key})) ?? [one]);
    const active = layers.filter((one) => !one.expires_ms || one.expires_ms > now);
    const rows = active.slice(0, ROWS).map((one) => [
      one.key ? keyLink(one.key) : one.node ? `node ${one.node}` : 'whole limit', termsCell((one.layer === 'next' ? 'afterwards ' : '') + overrideText(one, limit)),
      authorText(one)]);
    return !rows.length ? [] : [table([['for', 'wraps'], ['terms', 'wraps'], ['why', 'wraps']], rows), restNote(active.length, 'brigade override list')];
  });
}

/** @type {WeakMap<Declaration, {keys: string[], keysOfPlan: Map<unknown, number>}>} */
const indexes = new WeakMap();

/** Counts the keys once, because a limit may declare 100,000. @param {Declaration} declaration */
export function indexOf(declaration) {
  const known = indexes.get(declaration);
  if (known) return known;
  const index = {keys: Object.keys(declaration.keys ?? {}), keysOfPlan: new Map()};
  for (const terms of Object.values(declaration.keys ?? {})) {
    if (typeof terms === 'string') index.keysOfPlan.set(terms, (index.keysOfPlan.get(terms) ?? 0) + 1);
  }
  indexes.set(declaration, index);
  return index;
}

/** The plans, patterns and keys that a limit declares. @param {Reply<Declaration> | undefined} reply @param {Limit} limit */
export function declaredPanels(reply, limit) {
  if (!reply?.value) return [replyPanel('Plans, patterns and keys', reply, () => [])];
  const {plans = {}, match = [], keys: termsOfKey = {}} = reply.value;
  const {keys, keysOfPlan} = indexOf(reply.value);
  /** @param {import('./types.js').Terms | string} terms */
  const cell = (terms) => termsCell(termsText(typeof terms === 'string' ? {plan: terms} : terms, limit.window));
  /**
   * @template T
   * @param {string} title @param {Column[]} columns @param {T[]} all
   * @param {(one: T) => Child[]} row
   */
  const listed = (title, columns, all, row) => !all.length ? '' :
    panel(title, table(columns, all.slice(0, ROWS).map(row)), restNote(all.length, `brigade limit get ${limit.name}`));
  return [
    listed('Plans', [['plan', 'wraps'], ['terms', 'wraps'], ['declared keys']], Object.keys(plans),
        (name) => [name, cell(plans[name]), exact(viewer.allKeys ? keysOfPlan.get(name) ?? 0 : NaN)]),
    listed('Patterns', [['pattern', 'wraps'], ['terms', 'wraps']], match,
        (entry) => [entry.range ? `range ${entry.range}` : `prefix ${entry.prefix}`, cell(entry)]),
    listed('Keys with their own terms', [['key', 'wraps'], ['terms', 'wraps']], keys, (key) => [keyLink(key), cell(termsOfKey[key])])];
}
