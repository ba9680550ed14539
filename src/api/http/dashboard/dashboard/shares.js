// One spread limit: its shares over time, and who lends to whom.
/** @import {Breaker, Loan, MeasuredLimit, Status} from './types.js' */
import {requestTime} from './adaptive.js';
import {sharesChart} from './charts.js';
import {LimitChoice} from './choice.js';
import {by, element, noChart, note, problemNote, table, update} from './dom.js';
import {exact, number} from './format.js';
import {ROWS, bar, heaviest} from './panels.js';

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
  const shown = heaviest(buckets, ({size = 0}) => size);
  const sizeOf = (/** @type {typeof buckets} */ some) => some.reduce((sum, {size = 0}) => sum + size, 0);
  const whole = Math.max(effective?.burst ?? 0, sizeOf(buckets)) || 1;
  /** Rounding the running sum keeps the total at 100. @param {number} rows */
  const percentOf = (rows) => Math.round(100 * sizeOf(shown.slice(0, rows)) / whole);
  const rows = shown.map((bucket, i) => [
    nodeName(bucket.node, styleOf), String(percentOf(i + 1) - percentOf(i)),
    number(bucket.asked), number(bucket.admitted), number(bucket.borrowed), ...ceilings ? [requestTime(ceilings, bucket.node)] : []]);
  /** @type {import('./dom.js').Column[]} */
  const ofServers = ceilings ? [['request', '', 'ms']] : [];
  return [table([['node', 'wraps'], ['share', '', '%'], ['asked', '', 'tokens/s'],
                 ['admitted', '', 'tokens/s'], ['borrowed', ceilings ? 'wide' : '', 'tokens/s'], ...ofServers], rows),
          moreNote(buckets.length, name)];
}

/**
 * A node that restarts forgets its loans, and only the other side's totals still have them.
 * @param {MeasuredLimit['buckets']} buckets @param {Loan[]} made @returns {Loan[]}
 */
function unpairedLoans(buckets, made) {
  /** @param {'lender' | 'borrower'} side @param {string} node @param {number} total @param {number} rate */
  const rest = (side, node, total, rate) => {
    const unpaired = made.reduce((left, loan) => left - (loan[side] === node ? loan.total : 0), total);
    // The nodes do not report at the same moment.
    return unpaired >= 1 + (rate || 0) ? [{lender: 'unknown', borrower: 'unknown', [side]: node, total: unpaired, rate: NaN}] : [];
  };
  return buckets.flatMap((one) => [...rest('borrower', one.node, one.borrowed_total ?? 0, one.borrowed),
                                   ...rest('lender', one.node, one.lent_total ?? 0, one.lent)]);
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
  const loans = [...stopped, ...made, ...unpairedLoans(buckets, made)].sort((a, b) =>
    Number(!breakerOf(a)) - Number(!breakerOf(b)) || (b.rate || 0) - (a.rate || 0) || b.total - a.total);
  if (!loans.length) return [note('No node has lent or borrowed tokens since it started.')];
  const most = loans.reduce((largest, {rate}) => Math.max(largest, rate || 0), 0);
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

export class SharesOverview {
  #choice;

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#choice = new LimitChoice('shares', redraw);
  }

  /** @param {Status} status @param {MeasuredLimit[]} limits */
  draw(status, limits) {
    const {limit, history, wholeHour} = this.#choice.among(status.cluster.members.length < 2 ? [] : limits.filter(({spread}) => spread));
    if (!limit) return;
    const shares = history?.value?.shares;
    const names = [...new Set(status.cluster.members.map(({name}) => name))];
    /** @type {StyleOf} */
    const styleOf = (node) => names.includes(node) ? `node-${names.indexOf(node) % COLOURS}` : 'node-gone';
    update(by('shares-chart'), shares && shares.samples.length > 1 ?
        sharesChart(shares, styleOf, wholeHour) : noChart(history, 'shares'), problemNote(history));
    update(by('shares-now'), ...sharesTable(limit, styleOf));
    update(by('loans'), ...loansTable(limit, status.breakers?.opened ?? [], styleOf));
  }
}
