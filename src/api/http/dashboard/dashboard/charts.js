// Line charts over time. The curves are SVG that stretches to any width, and the labels are HTML around it.
/** @import {ClusterHistory, Kind, Level, LevelField, LimitHistory} from './types.js' */
/** @import {MeasuredLimit, Point, Reply, ServerHistory, Shares} from './types.js' */
import {SpanSwitch, address, changeAddress} from './address.js';
import {Cached, get, pathOf} from './api.js';
import {by, element, noChart, note, problemNote, svgElement, update} from './dom.js';
import {clock, exact, joined, number} from './format.js';
import {isIdle} from './rates.js';

/**
 * @typedef {object} Series
 * @property {string} style The class that gives its curve and its entry in the legend their look.
 * @property {string} label
 * @property {number[][]} points Pairs of a time and a value.
 * @property {boolean} [filled] Whether the area below it is tinted.
 * @property {boolean} [right] Whether it is measured on the right axis.
 */

const HOUR_MS = 3600e3;
const RECENT_MS = 300e3;  // for which a node keeps every sample of a limit's level
const LONG_MS = 5000;  // a longer point is drawn as a step, and shaded in the last minutes
const LIMITS_SUMMED = 20;  // each takes a request
const SUMMED_EVERY_MS = 1000;
const MS_PER_LIMIT = 250;  // many limits are summed less often
/** @type {Kind[]} */
const KINDS = ['admitted', 'refused', 'would_refuse'];

/** The top of an axis, whose half is a round number too. @param {Series[]} series */
function axisTop(series) {
  const most = Math.max(0, ...series.flatMap(({points}) => points.map(([, value]) => value))) || 1;
  const power = 10 ** Math.floor(Math.log10(most));
  return power * ([1, 2, 4, 6, 8].find((step) => step * power >= most) ?? 10);
}

/** @param {string} className @param {string[]} texts */
function labels(className, texts) {
  return element('div', `${className} faint`, ...texts.map((text) => element('span', '', text)));
}

/** @param {number} from @param {number} until */
function times(from, until) {
  return labels('times', [from, (from + until) / 2, until].map((at) => clock(at, until - from <= 2 * RECENT_MS)));
}

/** @param {string} title @param {Node[]} shapes In a square of 100 by 100. */
function plot(title, ...shapes) {
  return svgElement('svg', {'viewBox': '0 0 100 100', 'preserveAspectRatio': 'none', 'role': 'img', 'aria-label': title},
      svgElement('path', {class: 'grid', d: 'M0 0H100M0 50H100M0 100H100'}), ...shapes);
}

/** The stretches between samples that are far apart. In the whole hour, all are. @param {number[]} times @param {boolean} wholeHour */
function gapsOf(times, wholeHour) {
  return wholeHour ? [] : times.slice(1).map((at, i) => [times[i], at]).filter(([from, until]) => until - from > LONG_MS);
}

/** @param {number[][]} gaps @param {number} from @param {number} until */
function shades(gaps, from, until) {
  const x = (/** @type {number} */ at) => 100 * Math.max(0, (at - from) / (until - from));
  return gaps.map(([begin, end]) => svgElement('path', {class: 'gap', d: `M${x(begin).toFixed(2)} 0V100H${x(end).toFixed(2)}V0`}));
}

/** @param {number[][]} gaps */
function gapLegend(gaps) {
  return gaps.length ? element('span', 'gap faint', 'not sampled each second') : '';
}

/**
 * `units` are left, then right. `top` is that of the left axis. A series without a label continues another.
 * @param {{title: string, series: Series[], from: number, until: number, units: string[], top?: number, gaps?: number[][]}} chart
 */
function lineChart({title, series, from, until, units, top, gaps = []}) {
  const sides = [series.filter((one) => !one.right), series.filter((one) => one.right)];
  const tops = [top ?? axisTop(sides[0]), axisTop(sides[1])];
  const [left, right] = sides.map((side, i) => !side.length ? [] :
    [tops[i], tops[i] / 2, 0].map((value) => (value < 10 ? Number(value.toPrecision(3)) : number(value)) + units[i]));
  const curves = series.flatMap(({style, points, right, filled}) => {
    const line = points.map(([at, value]) =>
      [Math.max(0, (at - from) / (until - from)), 1 - value / tops[right ? 1 : 0]]
          .map((part) => (100 * part).toFixed(2)));
    const area = [[line[0][0], 100], ...line, [line[line.length - 1][0], 100]];
    return [...filled ? [svgElement('polygon', {class: style, points: area.join(' ')})] : [],
            svgElement('polyline', {class: style, points: line.join(' ')})];
  });
  return element('figure', 'chart',
      labels('scale', left),
      plot(title, ...curves, ...shades(gaps, from, until)),
      labels('scale right', right),
      times(from, until),
      element('figcaption', 'legend', ...series.map(({style, label}) => label && element('span', style, label)), gapLegend(gaps)));
}

/**
 * The rates of the last hour or the last minutes, as far as they are known.
 * @param {Point[]} all @param {'Tokens' | 'Requests'} unit @param {boolean} wholeHour
 */
export function trafficChart(all, unit, wholeHour = true) {
  if (!all.length) return '';
  const until = all[all.length - 1].until_ms;
  const from = Math.max(all[0].from_ms, until - (wholeHour ? HOUR_MS : RECENT_MS));
  const points = all.filter((point) => point.until_ms > from).map((point) => ({...point, from_ms: Math.max(from, point.from_ms)}));
  const [first, last] = [points[0], points[points.length - 1]];
  /** @param {Point} point */
  const moments = (point) => point.until_ms - point.from_ms > LONG_MS ? [point.from_ms, point.until_ms] : [(point.from_ms + point.until_ms) / 2];
  const series = KINDS.flatMap((kind) => {
    const rate = (/** @type {Point} */ point) => point[`${kind}_per_s`];
    const total = points.reduce((sum, one) => sum + rate(one) * (one.until_ms - one.from_ms) / 1e3, 0);
    return kind === 'would_refuse' && !total ? [] : {
      style: kind,
      label: `${kind.replace('would_refuse', 'would be refused')} (${number(total)} in all)`,
      filled: kind !== 'would_refuse',
      points: [[first.from_ms, rate(first)],
               ...points.flatMap((point) => moments(point).map((at) => [at, rate(point)])),
               [last.until_ms, rate(last)]],
    };
  });
  const title = `${unit} admitted and refused per second`;
  const gaps = points.filter((point) => KINDS.some((kind) => point[`${kind}_per_s`] > 0))
      .flatMap((point) => gapsOf([point.from_ms, point.until_ms], wholeHour));
  return lineChart({title, series, from, until, units: ['/s'], gaps});
}

/** The points of several limits need not begin at the same times. @param {Point[][]} limits @returns {Point[]} */
function summed(limits) {
  const edges = [...new Set(limits.flat().flatMap((point) => [point.from_ms, point.until_ms]))].sort((a, b) => a - b);
  const sums = edges.slice(1).map((until, i) => ({from_ms: edges[i], until_ms: until, admitted_per_s: 0, refused_per_s: 0, would_refuse_per_s: 0}));
  const indexOf = new Map(edges.map((at, i) => [at, i]));
  for (const point of limits.flat()) {
    for (const sum of sums.slice(indexOf.get(point.from_ms), indexOf.get(point.until_ms))) {
      for (const kind of KINDS) sum[`${kind}_per_s`] += point[`${kind}_per_s`];
    }
  }
  // The limits are read one after the other, so the later ones may have a newer point.
  const newest = edges[edges.length - 1];
  const ends = limits.flatMap((points) => points.at(-1)?.until_ms ?? []).filter((until) => newest - until < LONG_MS);
  return sums.filter((sum) => sum.until_ms <= Math.min(...ends));
}

/**
 * The chart at the top of the page: the sum of the busiest limits, or the one that is chosen. It
 * counts requests, since the tokens of two limits need not be alike.
 */
export class TrafficOverview {
  #choice = /** @type {HTMLSelectElement} */ (by('charted'));
  #span;
  /** @type {string[]} */
  #names = [];
  #sum;

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#sum = new Cached(() => this.#load(), redraw);
    this.#span = new SpanSwitch(/** @type {HTMLInputElement} */ (by('traffic-hour')), redraw);
    this.#choice.addEventListener('change', () => {
      changeAddress({chart: this.#choice.value}, 'replace');
      redraw();
    });
  }

  /** @returns {Promise<Reply<Point[]>>} */
  async #load() {
    const limits = [];
    for (const name of this.#names) {
      /** @type {Reply<LimitHistory>} */
      const {value, problem} = await get(pathOf('history', name));
      if (!value) return {problem};
      limits.push(value.points.map(({from_ms: from, until_ms: until, requests}) => ({from_ms: from, until_ms: until, ...requests})));
    }
    return {value: summed(limits)};
  }

  /** @param {MeasuredLimit[]} limits @param {ClusterHistory} history */
  draw(limits, history) {
    const weight = (/** @type {MeasuredLimit} */ {hour}) => hour.admitted + hour.refused;
    const active = limits.filter((limit) => !isIdle(limit)).sort((a, b) => weight(b) - weight(a));
    const chosen = address().chart;
    const charted = chosen ? limits.filter(({name}) => name === chosen) :
        active.slice(0, LIMITS_SUMMED);
    const all = Math.max(active.length, history.limits_total ?? 0) > LIMITS_SUMMED ?
        `the ${LIMITS_SUMMED} busiest limits` : 'all limits';
    const names = [...new Set(['', chosen, ...active.map(({name}) => name)])].sort();
    update(this.#choice, ...names.map((name) => new Option(name || all, name)));
    if (this.#choice.value !== chosen) this.#choice.value = chosen;
    this.#names = [...new Set(charted.map(({name}) => name))].sort();
    const reply = this.#sum.read(Math.max(SUMMED_EVERY_MS, MS_PER_LIMIT * this.#names.length), joined([chosen, this.#names.length]));
    const figures = KINDS.slice(0, 2).map((kind) => element('p', kind,
        element('b', '', exact(charted.reduce((sum, {requests}) => sum + requests[kind], chosen && !charted.length ? NaN : 0))),
        ` ${kind}/s now`));
    update(by('traffic-chart'), element('div', 'figures', ...figures),
        trafficChart(reply?.value ?? [], 'Requests', this.#span.draw()) || noChart(reply, 'requests'), problemNote(reply),
        note('Whatever its cost, a request counts once in each limit that it names.'));
  }
}

/**
 * The present value of a limit with slots or `adapt`, its use, and the latency.
 * @param {Level[]} all @param {MeasuredLimit} limit @param {boolean} wholeHour
 */
export function levelChart(all, limit, wholeHour) {
  const until = all[all.length - 1].at_ms;
  const levels = all.filter((level) => until - level.at_ms <= (wholeHour ? HOUR_MS : RECENT_MS));
  /** @type {[LevelField, string][]} */
  const fields = [['used', limit.slots ? 'in use' : 'admitted'], ['limit', limit.per ? 'limit, all keys' : 'limit'],
                  ['latency_ms', 'latency'], ['unloaded_latency_ms', 'unloaded latency']];
  const series = fields.map(([field, label]) => ({
    style: field === 'limit' ? 'allowed' : field,
    label,
    right: field.endsWith('_ms'),
    points: levels.filter((level) => level[field] !== null).map((level) => [level.at_ms, Number(level[field])]),
  })).filter(({points}) => points.length);
  const from = Math.min(levels[0].at_ms, until - RECENT_MS / 10);
  const gaps = gapsOf(levels.map((level) => level.at_ms), wholeHour);
  return lineChart({title: 'Limit, use and latency', series, from, until, units: [limit.slots ? ' slots' : '/s', ' ms'], gaps});
}

/** One series for each stretch with a ceiling, from the sample before it if that is near. @param {ServerHistory['samples']} samples @returns {Series[]} */
function ceilingSeries(samples) {
  /** @type {number[][][]} */
  const stretches = [];
  samples.forEach(({at_ms: at, ceiling_per_s: ceiling}, i) => {
    if (ceiling === null) return;
    if (i === 0 || samples[i - 1].ceiling_per_s === null) stretches.push([[Math.max(samples[i - 1]?.at_ms ?? at, at - LONG_MS), ceiling]]);
    stretches[stretches.length - 1].push([at, ceiling]);
  });
  return stretches.map((points, i) => ({style: 'ceiling', label: i ? '' : 'ceiling', points}));
}

/** A chart for each server, all with the same axes. @param {ServerHistory[]} servers @param {boolean} wholeHour */
export function serverCharts(servers, wholeHour) {
  const until = Math.max(...servers.map(({samples}) => samples[samples.length - 1].at_ms));
  const recent = servers.map(({samples}) => samples.filter(({at_ms: at}) => until - at <= (wholeHour ? HOUR_MS : RECENT_MS)));
  const from = Math.min(until - RECENT_MS / 10, ...recent.map((samples) => samples[0]?.at_ms ?? until));
  const all = recent.map((samples) => !samples.length ? [] : [
    {style: 'admitted', label: 'admitted', filled: true, points: samples.flatMap((one, i) => // the mean since the sample before
      [...gapsOf([samples[i - 1]?.at_ms ?? one.at_ms, one.at_ms], false).map(([begin]) => begin), one.at_ms].map((at) => [at, one.admitted_per_s]))},
    ...ceilingSeries(samples)]);
  const top = axisTop(all.flat());
  return all.map((series, i) =>
    lineChart({title: `Tokens that ${servers[i].node} admits, and its ceiling`, series, from, until, units: ['/s'], top,
               gaps: gapsOf(recent[i].map((one) => one.at_ms), wholeHour)}));
}

/**
 * Each node's part of the limit, as bands with the first node at the top.
 * @param {Shares} shares @param {(node: string) => string} styleOf @param {boolean} wholeHour
 */
export function sharesChart({nodes, samples: all}, styleOf, wholeHour) {
  const until = all[all.length - 1].at_ms;
  const samples = all.filter(({at_ms: at}) => until - at <= (wholeHour ? HOUR_MS : RECENT_MS));
  const from = Math.min(samples[0].at_ms, until - RECENT_MS / 10);
  const below = samples.map(({sizes}) => sizes.reduce((sum, size) => sum + size, 0));
  /** The upper edge of a node's band. Call it for the nodes in order. @param {number} node */
  const edge = (node) => samples.map(({at_ms: at, burst, sizes}, i) => {
    const part = Math.max(0, below[i]) / (burst || 1);
    below[i] -= sizes[node] ?? 0;
    return [(at - from) / (until - from), 1 - Math.min(1, part)].map((value) => (100 * value).toFixed(2));
  });
  const edges = Array.from({length: nodes.length + 1}, (_, node) => edge(node));
  const bands = nodes.map((node, i) => svgElement('polygon',
      {class: `band ${styleOf(node)}`, points: [...edges[i], ...[...edges[i + 1]].reverse()].join(' ')}));
  const gaps = gapsOf(samples.map((sample) => sample.at_ms), wholeHour);
  return element('figure', 'chart', labels('scale', ['100 %', '50 %', '0 %']),
      plot('The share of each node over time', ...bands, ...shades(gaps, from, until)), labels('scale right', []), times(from, until),
      element('figcaption', 'legend', gapLegend(gaps)));
}
