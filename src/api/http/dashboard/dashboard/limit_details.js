// The inside of an unfolded limit. It requests what it shows, and the more a request costs a node, the less often.
/** @import {Bans, Declaration, LimitHistory, MeasuredLimit, Override, Refused, Status, Usage} from './types.js' */
import {whyLine} from './adaptive.js';
import {SpanSwitch, fragment} from './address.js';
import {Cached, pathOf} from './api.js';
import {levelChart, trafficChart} from './charts.js';
import {element, link, note, problemNote, update} from './dom.js';
import {ROWS, bansPanel, ceilingsPanel, declaredPanels, indexOf, nodesPanel, overridesPanel, pausesPanel, refusedPanel, usagePanel} from './panels.js';
import {isThrottle} from './rates.js';

const LEVELS_MS = 1000;
const OFTEN_MS = 5000;
const RARELY_MS = 60e3;
const LARGE = 1000;  // keys and patterns: a larger declaration is requested only after an event

/** The time of the last event that may have changed this limit. @param {Status} status @param {string} name @param {boolean} ofKeys */
function lastChange(status, name, ofKeys) {
  const events = status.events.filter(({who, limit, key}) =>
    who !== 'brigade' && (!limit || limit === name || limit === 'all limits') && (ofKeys || !key));
  return Math.max(0, ...events.map((event) => event.at_ms));
}

export class LimitDetails {
  box = element('div');
  #levels = element('div');
  #wholeHour = Object.assign(element('input'), {type: 'checkbox'});
  #hourSwitch = element('label', 'faint', this.#wholeHour, ' whole hour');
  #span;
  #rest = element('div');
  #counts = 0;  // how often the user asked for the largest users
  #declared = 0;  // the times of the last changes, which outlast the status' short list of events
  #overridden = 0;

  /** @param {string} name @param {() => void} redraw */
  constructor(name, redraw) {
    const query = `limit=${encodeURIComponent(name)}`;
    /** @type {Cached<LimitHistory>} */
    this.history = new Cached(pathOf('history', name), redraw);
    /** @type {Cached<Refused>} */
    this.refused = new Cached(pathOf('refused', name), redraw);
    /** @type {Cached<Usage>} */
    this.usage = new Cached(`${pathOf('usage', name)}?top=${ROWS}`, redraw);
    /** @type {Cached<Bans>} */
    this.bans = new Cached(`v1/bans?${query}&max=${ROWS}`, redraw);
    /** @type {Cached<Declaration>} */
    this.declaration = new Cached(pathOf('limits', name), redraw);
    /** @type {Cached<{overrides: Override[]}>} */
    this.overrides = new Cached(`v1/overrides?${query}`, redraw);
    this.box.append(this.#levels, this.#hourSwitch, this.#rest);
    this.#span = new SpanSwitch(this.#wholeHour, redraw);
    this.box.addEventListener('click', ({target}) => {
      if (target instanceof Element && target.matches('.count-again')) {
        this.#counts++;
        redraw();
      }
    });
  }

  /** @param {MeasuredLimit} limit @param {Status} status @param {string} id The limit's name in the address. */
  draw(limit, status, id) {
    const adapts = Boolean(limit.slots || limit.adapt);
    // If a limit has taken the name of CL.THROTTLE, the history under that name is the limit's.
    const history = id === limit.name ? this.history.read(adapts ? LEVELS_MS : OFTEN_MS) : undefined;
    const {points = [], levels = []} = history?.value ?? {};
    const charted = adapts && levels.length > 1;
    this.#hourSwitch.hidden = !charted;
    update(this.#levels, whyLine(limit), charted ? levelChart(levels, limit, this.#span.draw()) : '');
    const panels = isThrottle(limit) ? this.#throttlePanels() : this.#limitPanels(limit, status);
    update(this.#rest, element('div', '', trafficChart(points, 'Tokens'), problemNote(history)),
        element('div', 'panels', ceilingsPanel(limit), ...panels, nodesPanel(limit)),
        note(link(fragment({limits: [id]}), 'Link to this limit')));
  }

  #throttlePanels() {
    const bans = this.bans.read(OFTEN_MS);
    return [usagePanel(this.usage.read(OFTEN_MS), this.usage.received), refusedPanel(this.refused.read(OFTEN_MS)),
            bans?.value ? bansPanel(bans, undefined) : ''];
  }

  /** @param {MeasuredLimit} limit @param {Status} status */
  #limitPanels(limit, status) {
    this.#declared = Math.max(this.#declared, lastChange(status, limit.name, false));
    this.#overridden = Math.max(this.#overridden, lastChange(status, limit.name, true));
    const known = this.declaration.reply?.value;
    const large = known && indexOf(known).keys.length + (known.match?.length ?? 0) > LARGE;
    // To list the overrides, the leaders walk the declared keys too.
    const maxAge = large ? Infinity : RARELY_MS;
    const overrides = overridesPanel(this.overrides.read(maxAge, this.#overridden), limit, status.as_of_ms);
    if (limit.spread) return [overrides];
    const declaration = this.declaration.read(maxAge, this.#declared);
    const pauses = declaration?.value?.max_pause ? pausesPanel(this.bans.read(OFTEN_MS, this.#overridden)) : '';
    if (!limit.per) return [pauses, overrides];
    const ban = declaration?.value?.ban;
    // For a limit with windows the cluster reads every key, so it counts only on request.
    const usage = this.usage.read(limit.window ? Infinity : OFTEN_MS, this.#counts);
    return [usagePanel(usage, this.usage.received), refusedPanel(this.refused.read(OFTEN_MS)),
            ban ? bansPanel(this.bans.read(OFTEN_MS, this.#overridden), ban) : pauses, overrides, ...declaredPanels(declaration, limit)];
  }
}
