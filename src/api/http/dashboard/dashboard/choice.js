// The controls of a section that shows the history of one limit.
/** @import {LimitHistory, MeasuredLimit, Reply} from './types.js' */
import {SpanSwitch, address, changeAddress} from './address.js';
import {Cached, get, pathOf} from './api.js';
import {by, update} from './dom.js';

const EVERY_MS = 1000;
const MS_PER_NODE = 20;  // the history of a large cluster is large

export class LimitChoice {
  #section;
  #menu;
  #span;
  #field;
  #shown = '';
  /** @type {Cached<LimitHistory & {name: string}>} */
  #history;

  /** @param {'servers' | 'shares'} field Of the address, and the id of the section. @param {() => void} redraw */
  constructor(field, redraw) {
    const section = by(field);
    this.#field = field;
    this.#section = section;
    this.#menu = /** @type {HTMLSelectElement} */ (section.querySelector('select'));
    this.#span = new SpanSwitch(/** @type {HTMLInputElement} */ (section.querySelector('input')), redraw);
    this.#history = new Cached(() => get(pathOf('history', this.#shown)), redraw);
    this.#menu.addEventListener('change', () => {
      changeAddress({[field]: this.#menu.value}, 'replace');
      redraw();
    });
  }

  /**
   * The limit that is chosen, or else one that is unfolded, or else the busiest. Without any, the section is hidden.
   * @param {MeasuredLimit[]} limits @returns {{limit?: MeasuredLimit, history?: Reply<LimitHistory>, wholeHour: boolean}}
   */
  among(limits) {
    const weight = (/** @type {MeasuredLimit} */ {hour}) => hour.admitted + hour.refused;
    const offered = limits.filter(({buckets}) => buckets.length).sort((a, b) => weight(b) - weight(a));
    const limit = [address()[this.#field], ...address().limits].flatMap((name) => offered.find((one) => one.name === name) ?? [])[0] ?? offered[0];
    const wholeHour = this.#span.draw();
    this.#section.hidden = !limit;
    if (!limit) return {wholeHour};
    this.#shown = limit.name;
    update(this.#menu, ...offered.map(({name}) => name).sort().map((name) => new Option(name, name)));
    if (this.#menu.value !== limit.name) this.#menu.value = limit.name;
    const history = this.#history.read(Math.max(EVERY_MS, MS_PER_NODE * limit.buckets.length), limit.name);
    return {limit, history: history?.value && history.value.name !== limit.name ? undefined : history, wholeHour};
  }
}
