// One limit with ceilings: what each server admits over time, and its ceiling.
/** @import {MeasuredLimit, ServerHistory} from './types.js' */
import {requestTime, throttled} from './adaptive.js';
import {serverCharts} from './charts.js';
import {LimitChoice} from './choice.js';
import {by, element, noChart, note, problemNote, update} from './dom.js';
import {number} from './format.js';

const CHARTS_MOST = 12;

/** @param {MeasuredLimit} limit @param {string} name */
function heading({buckets, ceilings}, name) {
  const bucket = buckets.find(({node}) => node === name);
  const ceiling = throttled(ceilings).find(({node}) => node === name);
  return element('header', '', element('h3', '', name), requestTime(ceilings ?? [], name, ' ms'),
      ceiling ? element('span', 'alarm', `ceiling ${number(ceiling.rate_per_s ?? 0)}/s`) :
          element('span', 'faint', bucket ? 'no ceiling' : 'no answer'));
}

/** Of many, those that have a ceiling or had one, and then those that answer. @param {MeasuredLimit} limit @param {ServerHistory[]} servers */
function shownOf({buckets, ceilings}, servers) {
  const had = servers.filter(({samples}) => samples.some((sample) => sample.ceiling_per_s !== null));
  const names = [...new Set([...throttled(ceilings), ...had, ...buckets].map(({node}) => node))].slice(0, CHARTS_MOST);
  return servers.filter(({node, samples}) => samples.length > 1 && names.includes(node));
}

export class ServersOverview {
  #choice;

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#choice = new LimitChoice('servers', redraw);
  }

  /** @param {MeasuredLimit[]} limits */
  draw(limits) {
    const {limit, history, wholeHour} = this.#choice.among(limits.filter(({ceilings}) => ceilings));
    if (!limit) return;
    const shown = shownOf(limit, history?.value?.servers ?? []);
    const charts = serverCharts(shown, wholeHour);
    const more = limit.buckets.filter((bucket) => !shown.some(({node}) => node === bucket.node)).length;
    update(by('server-charts'), ...!shown.length ? [noChart(history, 'servers')] : [
      element('div', 'panels', ...shown.map(({node}, i) => element('div', '', heading(limit, node), charts[i]))),
      more ? note(`${more} more: `, element('code', '', `brigade buckets ${limit.name}`)) : ''], problemNote(history));
  }
}
