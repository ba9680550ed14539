// The controls of a section that shows the history of one limit.
/** @import {LimitHistory, MeasuredLimit, Reply} from './types.js' */
import {address} from './address.js';
import {Cached, get, pathOf} from './api.js';
import {update} from './dom.js';

const EVERY_MS = 1000;
const MS_PER_NODE = 20;  // the history of a large cluster is large

export class LimitChoice {
  #section;
  #menu;
  #wholeHour;
  #chosen = '';
  #shown = '';
  /** @type {Cached<LimitHistory & {name: string}>} */
  #history;

  /** @param {HTMLElement} section @param {() => void} redraw */
  constructor(section, redraw) {
    this.#section = section;
    this.#menu = /** @type {HTMLSelectElement} */ (section.querySelector('select'));
    this.#wholeHour = /** @type {HTMLInputElement} */ (section.querySelector('input'));
    this.#history = new Cached(() => get(pathOf('history', this.#shown)), redraw);
    this.#wholeHour.addEventListener('change', redraw);
    this.#menu.addEventListener('change', () => {
      this.#chosen = this.#menu.value;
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
    const limit = [this.#chosen, ...address().limits].flatMap((name) => offered.find((one) => one.name === name) ?? [])[0] ?? offered[0];
    const wholeHour = this.#wholeHour.checked;
    this.#section.hidden = !limit;
    if (!limit) return {wholeHour};
    this.#shown = limit.name;
    update(this.#menu, ...offered.map(({name}) => name).sort().map((name) => new Option(name, name)));
    if (this.#menu.value !== limit.name) this.#menu.value = limit.name;
    const history = this.#history.read(Math.max(EVERY_MS, MS_PER_NODE * limit.buckets.length), limit.name);
    return {limit, history: history?.value && history.value.name !== limit.name ? undefined : history, wholeHour};
  }
}
