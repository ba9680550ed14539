// The list of limits. The address says which of them are unfolded.
/** @import {ClusterHistory, MeasuredLimit, Status} from './types.js' */
import {presentText} from './adaptive.js';
import {address, changeAddress, fragment} from './address.js';
import {viewer} from './api.js';
import {by, element, link, note, place, prose, update} from './dom.js';
import {clock, count, exact, termsText, waitingText} from './format.js';
import {LimitDetails} from './limit_details.js';
import {isIdle, isThrottle} from './rates.js';

export const LINES_MOST = 200;  // the search finds the others
const LINES_SPARE = 20;  // limits that are requested beyond those in use
const REVEAL_MS = 10e3;  // for which the sections above a limit may still grow

/** @param {MeasuredLimit} limit */
function titleOf(limit) {
  const marks = [limit.shadow && 'shadow', limit.kind === 'slots' || limit.kind === 'ceilings' ? `${limit.kind} only` : limit.kind,
                 limit.per && `per ${limit.per}`];
  const declared = isThrottle(limit) ? 'all calls of CL.THROTTLE' :
      limit.rate === 'none' ? '' : termsText({rate: limit.rate, burst: limit.configured?.burst, sliding: limit.sliding}, limit.window);
  return element('span', '', element('b', '', limit.name), ' ', ...marks.flatMap((mark) => mark ? [element('span', 'mark', mark), ' '] : []),
      limit.slots || limit.adapt || limit.ceilings ? `${presentText(limit)} ` : '',
      element('span', 'faint', declared),
      limit.pause ? element('span', 'alarm', `, paused until ${clock(limit.pause.ends_ms, true)}`) : '',
      limit.waiting ? `, ${waitingText(limit.waiting)}` : '',
      limit.shadow ? ` would refuse ${exact(limit.now.would_refuse)}/s` : '');
}

/** @param {number} amount @param {string} [style] For an amount other than 0. */
function figure(amount, style = '') {
  const text = amount && amount < 0.1 ? '< 0.1' : exact(amount);
  return element('span', `number ${amount ? style : 'faint'}`, text);
}

/** A limit's line. It stays the same element from one redraw to the next. */
class Line {
  summary = element('summary', 'columns');
  box = element('details', 'limit', this.summary);
  /** @type {LimitDetails | undefined} */
  #details;

  /** @param {string} id @param {() => void} redraw */
  constructor(id, redraw) {
    this.id = id;
    this.redraw = redraw;
    this.summary.addEventListener('click', (event) => {
      event.preventDefault();
      const others = address().limits.filter((name) => name !== id);
      changeAddress({limits: this.box.open ? others : [...others, id]}, 'push');
      redraw();
    });
  }

  /** @param {MeasuredLimit} limit @param {Status} status @param {boolean} open */
  draw(limit, status, open) {
    update(this.summary, titleOf(limit), figure(limit.now.admitted),
        figure(limit.now.refused, 'alarm'), figure(limit.hour.refused));
    this.box.open = open;
    if (open) {
      this.#details ??= new LimitDetails(limit.name, this.redraw);
      this.#details.draw(limit, status, this.id);
    } else {
      this.#details = undefined;
    }
    place(this.box, this.#details ? [this.summary, this.#details.box] : [this.summary]);
    return this.box;
  }
}

export class LimitList {
  /** @type {Map<string, Line>} */
  #lines = new Map();
  #fold = /** @type {HTMLDetailsElement} */ (by('idle'));
  #notes = element('div');
  #inUse = 0;  // limits that had requests in the last hour
  #reveal = '';  // a limit to keep in view
  #revealedAt = Infinity;
  #redraw;

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#redraw = redraw;
    this.#fold.addEventListener('toggle', redraw);
    for (const input of ['wheel', 'pointerdown', 'keydown']) addEventListener(input, () => this.reveal(''), {passive: true});
  }

  /** How many limits the next status should have. */
  wanted() {
    return this.#fold.open ? LINES_MOST : Math.min(LINES_MOST, this.#inUse + LINES_SPARE);
  }

  /** Keeps a limit in view while the page loads, unless the user takes over. @param {string} name */
  reveal(name) {
    this.#reveal = name;
    this.#revealedAt = Infinity;
  }

  /** @param {Status} status @param {MeasuredLimit[]} limits @param {ClusterHistory} history */
  draw(status, limits, history) {
    const declared = limits.filter((limit) => !isThrottle(limit));
    /** A declared limit may have taken the name of CL.THROTTLE. @param {MeasuredLimit} limit */
    const idOf = (limit) => isThrottle(limit) && declared.some(({name}) => name === limit.name) ? `${limit.name}/` : limit.name;
    const {limits: open, search} = address();
    const wanted = search.trim().toLowerCase();
    const active = declared.filter((limit) => !isIdle(limit)).length;
    const complete = declared.length >= status.limits_total;
    this.#inUse = !viewer.allKeys ? status.limits_total : complete ? active : Math.min(status.limits_total, Math.max(active, history.limits_total ?? 0));

    // An idle limit that the address names is listed with the others, unless it was unfolded among the idle ones.
    const staysFolded = (/** @type {string} */ id) => this.#fold.open && this.#fold.contains(this.#lines.get(id)?.box ?? null);
    const isNamed = (/** @type {MeasuredLimit} */ limit) => open.includes(idOf(limit));
    const found = limits.filter((limit) => wanted ? limit.name.toLowerCase().includes(wanted) && !(isThrottle(limit) && isIdle(limit)) :
      !isIdle(limit) || (isNamed(limit) && !staysFolded(idOf(limit))));
    const idle = wanted ? [] : declared.filter((limit) => !found.includes(limit));
    const idleTotal = wanted ? 0 : status.limits_total - this.#inUse - found.filter((limit) => isIdle(limit) && !isThrottle(limit)).length;
    const known = complete || status.searched === wanted;
    const total = !wanted ? status.limits_total - idleTotal : status.searched === wanted ? status.found_total ?? 0 : 0;

    /** @type {Map<string, Line>} */
    const lines = new Map();
    /** @param {MeasuredLimit[]} some @param {number} ofAll */
    const boxes = (some, ofAll) => {
      const shown = some.filter((limit, i) => i < LINES_MOST || isNamed(limit));
      const left = ofAll - shown.filter((limit) => !isThrottle(limit)).length;
      return [...shown.map((limit) => {
        const line = this.#lines.get(idOf(limit)) ?? new Line(idOf(limit), this.#redraw);
        lines.set(line.id, line);
        return line.draw(limit, status, isNamed(limit));
      }), ...left > 0 ? [note(`${left} more: the search finds them.`)] : []];
    };
    update(this.#notes, ...[...status.missing ?? []].map(([name, problem]) => element('p', 'alarm', ...prose(`${name}: ${problem}`))),
        status.limits_incomplete ? note('This node does not know all limits yet.') :
        found.length ? '' : emptyNote(search.trim(), known, status));
    place(by('limits'), [this.#notes, ...boxes(found, total)]);
    this.#fold.hidden = idleTotal <= 0;
    update(by('idle-count'), `${count(idleTotal, 'limit', 'limits')} had no requests ${knownTime(status)}`);
    place(by('idle-limits'), this.#fold.open ? boxes(idle, idleTotal) : []);
    this.#lines = lines;
    if (lines.has(this.#reveal) && Date.now() - this.#revealedAt < REVEAL_MS) {
      lines.get(this.#reveal)?.box.scrollIntoView();
      this.#revealedAt = Math.min(this.#revealedAt, Date.now());
    }
  }
}

/** The time that the node's history covers. @param {Status} status */
function knownTime({node}) {
  return node.uptime_s < 3600 ? 'since this node started' : 'in the last hour';
}

/** @param {string} search @param {boolean} known Whether the search has been answered. @param {Status} status */
function emptyNote(search, known, status) {
  if (search) {
    return known ? note('No limit has this in its name. ', link(fragment({key: search}), `Look up the key ${search}`)) : note('Searching.');
  }
  return status.limits_total ? note(`No limit had requests ${knownTime(status)}.`) :
      !viewer.allLimits ? note('Your token covers none of the limits.') :
      note('No limit is declared. ', element('code', '', 'brigade limit apply FILE'), ' declares some.');
}
