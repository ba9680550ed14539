// Line charts over time. The curves are SVG that stretches to any width, and the labels are HTML around it.
/** @import {Kind, Level, LevelField, MeasuredLimit, Point} from './types.js' */
import {element, svgElement} from './dom.js';
import {clock, number} from './format.js';

/**
 * @typedef {object} Series
 * @property {string} style The class that gives its curve and its entry in the legend their look.
 * @property {string} label
 * @property {number[][]} points Pairs of a time and a value.
 * @property {boolean} [right] Whether it is measured on the right axis.
 */

const HOUR_MS = 3600e3;
const RECENT_MS = 300e3;  // for which a node keeps every sample of a limit's level
const SHORTEST_MS = 5000;  // a point that has just begun would show a chance value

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

/** @param {{title: string, series: Series[], from: number, until: number, units: string[]}} chart `units` are left, then right. */
function lineChart({title, series, from, until, units}) {
  const sides = [series.filter((one) => !one.right), series.filter((one) => one.right)];
  const tops = sides.map(axisTop);
  const [left, right] = sides.map((side, i) => !side.length ? [] :
    [tops[i], tops[i] / 2, 0].map((value) => (value < 10 ? Number(value.toPrecision(3)) : number(value)) + units[i]));
  const curves = series.map(({style, points, right}) => svgElement('polyline', {
    class: style,
    points: points.map(([at, value]) => [Math.max(0, (at - from) / (until - from)), 1 - value / tops[right ? 1 : 0]]
        .map((part) => (100 * part).toFixed(2))).join(' '),
  }));
  const grid = svgElement('path', {class: 'grid', d: 'M0 0H100M0 50H100M0 100H100M0 0V100M50 0V100M100 0V100'});
  return element('figure', 'chart',
      labels('scale', left),
      svgElement('svg', {'viewBox': '0 0 100 100', 'preserveAspectRatio': 'none', 'role': 'img', 'aria-label': title}, grid, ...curves),
      labels('scale right', right),
      labels('times', [from, (from + until) / 2, until].map((at) => clock(at, until - from <= 2 * RECENT_MS))),
      element('figcaption', 'legend', ...series.map(({style, label}) => element('span', style, label))));
}

/** Tokens per second in the last hour, or in as much of it as is known. @param {Point[]} all @param {MeasuredLimit} limit */
export function trafficChart(all, limit) {
  const points = all.filter((point, i) => i === 0 || point.until_ms - point.from_ms >= SHORTEST_MS);
  if (!points.length) return '';
  const until = points[points.length - 1].until_ms;
  /** @type {Kind[]} */
  const kinds = limit.hour.would_refuse ? ['admitted', 'refused', 'would_refuse'] : ['admitted', 'refused'];
  const series = kinds.map((kind) => ({
    style: kind,
    label: `${kind.replace('would_refuse', 'would be refused')} (${number(limit.hour[kind])} in all)`,
    points: points.flatMap((point) => [point.from_ms, point.until_ms].map((at) => [at, point[`${kind}_per_s`]])),
  }));
  const from = until - Math.min(HOUR_MS, Math.max(RECENT_MS, until - points[0].from_ms));
  return lineChart({title: 'Tokens admitted and refused per second', series, from, until, units: ['/s']});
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
  return lineChart({title: 'Limit, use and latency', series, from, until, units: [limit.slots ? ' slots' : '/s', ' ms']});
}
