// One spread limit: its shares over time, and who lends to whom.
/** @import {Breaker, LimitHistory, Loan, MeasuredLimit, Status} from './types.js' */
/** @import {Column} from './dom.js' */
import {ceilingCell} from './adaptive.js';
import {address} from './address.js';
import {Cached, get, pathOf} from './api.js';
import {sharesChart} from './charts.js';
import {by, element, note, table, update} from './dom.js';
import {exact, number} from './format.js';
import {ROWS, bar} from './panels.js';

const EVERY_MS = 1000;
const MS_PER_NODE = 20;  // the history of a large cluster is large
const COLOURS = 6;  // the classes node-0 and so on

/** @typedef {(node: string) => string} StyleOf */

/** @param {string} node @param {StyleOf} styleOf */
function nodeName(node, styleOf) {
  return element('span', `node ${styleOf(node)}`, node);
}

/** @param {number} total @param {string} limit */
function moreNote(total, limit) {
  return total > ROWS ? note(`${total - ROWS} more: `, element('code', '', `brigade buckets ${limit}`)) : '';
}

/** Of many nodes, those with the largest shares. @param {MeasuredLimit} limit @param {StyleOf} styleOf */
function sharesTable({name, buckets, effective, ceilings}, styleOf) {
  const largest = [...buckets].sort((a, b) => (b.size ?? 0) - (a.size ?? 0)).slice(0, ROWS);
  const rows = buckets.filter((bucket) => largest.includes(bucket)).map((bucket) => [
    nodeName(bucket.node, styleOf), (100 * (bucket.size ?? 0) / (effective?.burst || 1)).toFixed(0),
    number(bucket.offered_per_s), number(bucket.admitted), number(bucket.borrowed),
    ...ceilings ? [ceilingCell(ceilings.find(({node}) => node === bucket.node))] : []]);
  /** @type {Column[]} */
  const ofCeilings = ceilings ? [['ceiling', '', 'tokens/s']] : [];
  return [table([['node', 'wraps'], ['share', '', '%'], ['asked', '', 'tokens/s'],
                 ['admitted', '', 'tokens/s'], ['borrowed', '', 'tokens/s'], ...ofCeilings], rows),
          moreNote(buckets.length, name)];
}

/** Pairs whose breaker is not closed come first. @param {MeasuredLimit} limit @param {Breaker[]} breakers @param {StyleOf} styleOf */
function loansTable({name, buckets}, breakers, styleOf) {
  const tripped = breakers.filter(({state}) => state !== 'closed');
  const byPair = new Map(tripped.map((breaker) => [`${breaker.peer} ${breaker.node}`, breaker]));
  /** @param {Loan} loan */
  const breakerOf = ({lender, borrower}) => byPair.get(`${lender} ${borrower}`);
  const made = buckets.flatMap(({loans}) => loans);
  const withLoans = new Set(made.map(breakerOf));
  const stopped = tripped.filter((breaker) => !withLoans.has(breaker))
      .map(({node, peer}) => ({lender: peer, borrower: node, total: NaN, rate: 0}));
  const loans = [...stopped, ...made].sort((a, b) =>
    Number(!breakerOf(a)) - Number(!breakerOf(b)) || b.rate - a.rate || b.total - a.total);
  if (!loans.length) return [note('No node has lent tokens yet.')];
  const most = loans.reduce((largest, {rate}) => Math.max(largest, rate), 0);
  const rows = loans.slice(0, ROWS).map((loan) => {
    const breaker = breakerOf(loan);
    return [element('span', '', nodeName(loan.lender, styleOf), ' → ', nodeName(loan.borrower, styleOf)),
            breaker ? element('span', 'alarm', `breaker ${breaker.state.replace('_', '-')}`) :
                loan.rate ? bar(`loan ${styleOf(loan.lender)}`, loan.rate / most) : '',
            number(loan.rate), Number.isNaN(loan.total) ? '' : exact(Math.round(loan.total))];
  });
  return [table([['lender → borrower', 'wraps'], ['', 'flow word'], ['now', '', 'tokens/s'], ['in all', '', 'tokens']], rows),
          moreNote(loans.length, name)];
}

/** Shows the limit that is chosen, or else one that is unfolded, or else the busiest. */
export class SharesOverview {
  #choice = /** @type {HTMLSelectElement} */ (by('spread'));
  #wholeHour = /** @type {HTMLInputElement} */ (by('shares-hour'));
  #chosen = '';
  #shown = '';
  /** @type {Cached<LimitHistory & {name: string}>} */
  #history;

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#history = new Cached(() => get(pathOf('history', this.#shown)), redraw);
    this.#wholeHour.addEventListener('change', redraw);
    this.#choice.addEventListener('change', () => {
      this.#chosen = this.#choice.value;
      redraw();
    });
  }

  /** @param {Status} status @param {MeasuredLimit[]} limits */
  draw(status, limits) {
    const weight = (/** @type {MeasuredLimit} */ {hour}) => hour.admitted + hour.refused;
    const spread = status.cluster.members.length < 2 ? [] :
        limits.filter((one) => one.spread && one.buckets.length).sort((a, b) => weight(b) - weight(a));
    const limit = [this.#chosen, ...address().limits].flatMap((name) => spread.find((one) => one.name === name) ?? [])[0] ?? spread[0];
    by('shares').hidden = !limit;
    if (!limit) return;
    this.#shown = limit.name;
    update(this.#choice, ...spread.map(({name}) => name).sort().map((name) => new Option(name, name)));
    if (this.#choice.value !== limit.name) this.#choice.value = limit.name;

    const history = this.#history.read(Math.max(EVERY_MS, MS_PER_NODE * limit.buckets.length), limit.name)?.value;
    const shares = history?.name === limit.name ? history.shares : undefined;
    const names = [...new Set(status.cluster.members.map(({name}) => name))];
    /** @type {StyleOf} */
    const styleOf = (node) => names.includes(node) ? `node-${names.indexOf(node) % COLOURS}` : 'node-gone';
    update(by('shares-chart'), shares && shares.samples.length > 1 ?
        sharesChart(shares, styleOf, this.#wholeHour.checked) : element('p', 'empty faint', 'No shares to show yet.'));
    update(by('shares-now'), ...sharesTable(limit, styleOf));
    update(by('loans'), ...loansTable(limit, status.breakers?.opened ?? [], styleOf));
  }
}
