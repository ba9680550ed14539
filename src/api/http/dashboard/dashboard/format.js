// Numbers, times and terms as text for people.
/** @import {Terms} from './types.js' */

/** NaN stands for a figure that is not known, here and below. @param {number} value */
export function number(value) {
  if (Number.isNaN(value)) return '-';
  if (value >= 1e9) return Number((value / 1e9).toPrecision(3)) + ' G';
  if (value >= 1e6) return Number((value / 1e6).toPrecision(3)) + ' M';
  if (value >= 1e4) return Number((value / 1e3).toPrecision(3)) + ' k';
  return String(value >= 10 ? Math.round(value) : Math.round(10 * value) / 10);
}

/** A customer's tokens are not abbreviated. @param {number} value */
export function exact(value) {
  return Number.isNaN(value) ? '-' : value.toLocaleString('en-US', {maximumFractionDigits: value < 100 ? 1 : 0, ...{roundingMode: 'trunc'}});
}

/** A node's state in plain words. @param {string | null} state */
export function stateText(state) {
  return {alive: 'up', suspect: 'unreachable', dead: 'down', left: 'stopped'}[state ?? ''] ?? state;
}

/** @param {number} seconds */
export function span(seconds) {
  if (seconds < 120) return seconds.toFixed(0) + ' s';
  if (seconds < 7200) return (seconds / 60).toFixed(0) + ' min';
  return seconds < 172800 ? (seconds / 3600).toFixed(0) + ' h' : (seconds / 86400).toFixed(0) + ' d';
}

/** "02:47" in the browser's time zone, with the date unless it is today. @param {number} ms */
export function clock(ms, seconds = false) {
  const time = new Date(ms);
  const today = time.toDateString() === new Date().toDateString();
  return (today ? '' : time.toLocaleDateString([], {month: 'short', day: 'numeric'}) + ' ') +
      time.toLocaleTimeString([], {hour: '2-digit', minute: '2-digit', second: seconds ? '2-digit' : undefined, hourCycle: 'h23'});
}

/** @param {number} amount @param {string} one @param {string} many */
export function count(amount, one, many) {
  return amount === 1 ? `1 ${one}` : `${amount ? exact(amount) : 'no'} ${many}`;
}

/** Joins the parts that are present. @param {unknown[]} parts */
export function joined(parts, separator = ', ') {
  return parts.filter(Boolean).join(separator);
}

/** "17 waiting, the longest for 4 s". @param {{requests: number, longest_ms: number}} waiting */
export function waitingText({requests, longest_ms: longest}) {
  return `${exact(requests)} waiting, the longest for ${span(longest / 1000)}`;
}

/**
 * "100/s, burst 200", "1,000 per month", "plan gold" or "blocked".
 * @param {Terms} terms
 * @param {string | null} [window] The limit's calendar window, in which `burst` is the quota.
 */
export function termsText(terms, window) {
  return joined([amountsText(terms, window), terms.starts_on && `starts on ${terms.starts_on}`, terms.time_zone]);
}

/**
 * @param {Terms} terms
 * @param {string | null} [window]
 */
function amountsText({plan, rate, burst, in_flight: slots, exempt, blocked, sliding}, window) {
  if (blocked || rate === '0') return 'blocked';
  if (exempt) return 'exempt';
  const tokens = window ? [burst && `${exact(burst)} per ${window}`] : [rate, sliding ? 'sliding window' : burst && `burst ${burst}`];
  return joined([...tokens, slots && count(slots, 'slot', 'slots')]) || (plan ? `plan ${plan}` : '');
}

/** Escapes what would hide or reorder text, as the command line does (src/base/printable.cc). @param {string} text */
export function escaped(text) {
  const hidden = /[\p{Cc}\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\ufffe\uffff]/gu;
  return text.replace(hidden, (one) =>
    one === '\n' ? '\\n' : one === '\t' ? '\\t' : '\\u' + one.charCodeAt(0).toString(16).padStart(4, '0'));
}
