// The cluster as this node sees it: asks for /v1/status once a second, now and then for /v1/history,
// and draws both. Of the limits it asks only for the busiest, and for those that the address names or searches for.
// The node serves this file as /dashboard.js, and the modules beside it under /dashboard/.
/** @import {ClusterHistory, Limit, Reply, Status} from './dashboard/types.js' */
import {address, changeAddress} from './dashboard/address.js';
import {LIMITS_READ, THROTTLE, get, pathOf, viewer} from './dashboard/api.js';
import {TrafficOverview} from './dashboard/charts.js';
import {drawHealth, drawMembers, drawShards, memberLink} from './dashboard/cluster.js';
import {by, prose, update} from './dashboard/dom.js';
import {drawEvents} from './dashboard/events.js';
import {clock, span} from './dashboard/format.js';
import {LINES_MOST, LimitList} from './dashboard/limits.js';
import {lookUp} from './dashboard/lookup.js';
import {drawNearest} from './dashboard/panels.js';
import {Quotas} from './dashboard/quotas.js';
import {Readings, measuredLimits} from './dashboard/rates.js';
import {ServersOverview} from './dashboard/servers.js';
import {SharesOverview} from './dashboard/shares.js';

const EVERY_MS = 1000;
const HISTORY_EVERY = 5;  // answers
const RATED_OVER = 10;  // answers
const SHARES_RATED_OVER = 3;  // answers, since a share moves within seconds
const HOURS_MOST = 500;  // limits in the history
const NAMED_MOST = 20;  // limits of the address that are asked for one by one

const main = /** @type {HTMLElement} */ (document.querySelector('main'));
/** @type {Status[]} */
const answers = [];  // the last ones, oldest first
const readings = new Readings();
/** @type {ClusterHistory} */
let history = {members: [], events: [], limits: []};
const limitList = new LimitList(draw);
const traffic = new TrafficOverview(draw);
const servers = new ServersOverview(draw);
const shares = new SharesOverview(draw);
const quotas = new Quotas(draw);

/** @param {string} id */
function input(id) {
  return /** @type {HTMLInputElement} */ (by(id));
}

/** For what the page cannot do without. @template T @param {string} path @returns {Promise<T>} */
async function need(path) {
  const {value, problem, code} = await get(path);
  if (!value) throw new Error(problem, {cause: code});
  return value;
}

// ---- who looks: the token stays in this tab, and goes with it ----

async function showUser() {
  /** @type {{name: string | null, all_limits: boolean, all_keys: boolean}} */
  const user = await need('v1/user');
  by('name').textContent = user.name || '';
  by('user').hidden = !user.name;
  viewer.allLimits = user.all_limits;
  viewer.allKeys = user.all_keys;
}

/** Nothing is asked until somebody has signed in. @param {string} refusal */
function askForToken(refusal) {
  main.hidden = true;
  update(by('refusal'), ...prose(sessionStorage.getItem('token') ? refusal : ''));
  by('login').hidden = false;
  by('token').focus();
  say('This node asks for a token; `brigade user new` makes one.');
}

by('login').addEventListener('submit', (event) => {
  event.preventDefault();
  sessionStorage.setItem('token', input('token').value.replace(/[^\x21-\x7e]/g, ''));
  location.reload();
});

by('leave').addEventListener('click', () => {
  sessionStorage.removeItem('token');
  location.reload();
});

// ---- the address ----

let shownKey = '';
/** @type {string[]} */
let unfolded = [];  // the limits of the address at the last redraw

// Shows what the address says, after a link, the back button or the first answer.
function follow() {
  const {limits, key, search} = address();
  const isNewKey = key !== shownKey;
  shownKey = key;
  input('search').value = search;
  if (isNewKey) lookUp();
  if (isNewKey && key) by('customer').scrollIntoView({block: 'nearest'});
  limitList.reveal(isNewKey && key ? '' : limits.find((name) => !unfolded.includes(name)) ?? '');
  draw();
}

/** @param {string} key */
function changeKey(key) {
  changeAddress({key}, 'push');
  shownKey = key;
  lookUp();
  draw();
}

addEventListener('hashchange', () => answers.length && follow());

by('lookup').addEventListener('submit', (event) => {
  event.preventDefault();
  changeKey(input('key').value);
});

by('close-customer').addEventListener('click', () => {
  changeKey('');
  by('key').focus();
});

// The address may name a card's limit already, and then its link changes nothing.
by('customer-cards').addEventListener('click', ({target}) => {
  if (!(target instanceof HTMLAnchorElement) || target.href !== location.href) return;
  limitList.reveal(target.textContent);
  draw();
});

by('search').addEventListener('input', () => {
  changeAddress({search: input('search').value}, 'replace');
  draw();
});

// ---- all of it ----

/** @param {string} button */
function isExpanded(button) {
  return by(button).ariaExpanded === 'true';
}

function draw() {
  const status = answers[answers.length - 1];
  if (!status) return;
  const limits = measuredLimits(answers, history);
  update(by('cluster'), `${status.cluster.name}, seen from ${status.node.name}`);
  const {checked, nearest} = quotas.read(status);
  drawHealth(status, history, checked, viewer.allKeys && answers.length > 1 ? limits : undefined);
  by('traffic').hidden = !viewer.allKeys;
  traffic.draw(limits, history);
  servers.draw(limits);
  shares.draw(status, measuredLimits(answers.slice(-SHARES_RATED_OVER), history));
  drawNearest(checked, nearest);
  limitList.draw(status, limits, history);
  drawEvents([...status.events, ...history.events], isExpanded('all-events'));
  drawMembers(status.cluster.members, isExpanded('all-members'));
  drawShards(status, by('shards').hasAttribute('open'));
  unfolded = address().limits;
  document.title = [shownKey || unfolded.join(', '), `Brigade ${status.cluster.name}`].filter(Boolean).join(' · ');
}

for (const button of ['all-events', 'all-members']) {
  by(button).addEventListener('click', () => {
    by(button).ariaExpanded = String(!isExpanded(button));
    draw();
  });
}
by('shards').addEventListener('toggle', draw);
by('recount').addEventListener('click', () => {
  quotas.counts++;
  draw();
});

/** @param {string} text @param {(Node | string)[]} outage */
function say(text, ...outage) {
  update(by('freshness'), ...prose(text));
  update(by('outage'), ...outage);
  by('outage').hidden = !outage.length;
  main.className = outage.length ? 'old' : '';
}

/** A page may ask its own node only: others have theirs. @param {Status} status */
function others(status) {
  const alive = status.cluster.members.filter((member) => member.name !== status.node.name && member.state === 'alive' && !member.guest);
  return alive.flatMap((member, i) => [i ? ' ' : ' Ask another one: ', memberLink(member)]);
}

/** Adds the limits that are searched for, and their last hour, where the answer lacks some limits. @param {Status} status */
async function addFound(status) {
  const wanted = address().search.trim().toLowerCase();
  if (!wanted || status.limits.length >= status.limits_total) return;
  const query = `top=${LINES_MOST}&search=${encodeURIComponent(wanted)}`;
  /** @type {[Status, ClusterHistory]} */
  const [found, hours] = await Promise.all([need(`v1/status?${query}`), need(`v1/history?${query}`)]);
  /** @template {{name: string}} T @param {T[][]} lists */
  const merged = (...lists) => [...new Map(lists.flat().map((limit) => [limit.name, limit])).values()];
  status.limits = merged(found.limits, status.limits);
  history.limits = merged(history.limits, hours.limits);
  status.searched = wanted;
  status.found_total = found.limits_total;
}

/** Adds the limits that the address names and the answer lacks. @param {Status} status */
async function addNamed(status) {
  const listed = new Set([...status.limits.map(({name}) => name), ...status.throttle ? [THROTTLE, `${THROTTLE}/`] : []]);
  const missing = status.missing = new Map();
  const {limits, chart, servers, shares} = address();
  await Promise.all([...new Set([chart, servers, shares, ...limits])].filter((name) => name && !listed.has(name)).slice(0, NAMED_MOST).map(async (name) => {
    /** @type {Reply<Limit>} */
    const {value, problem} = await get(pathOf('buckets', name));
    if (value) status.limits.push(value);
    else missing.set(name, problem);
  }));
}

let looks = 0;

async function look() {
  try {
    /** @type {Status} */
    const status = await need(`v1/status?top=${answers.length ? limitList.wanted() : LIMITS_READ}`);
    const busiest = [...status.limits];
    if (!looks) await showUser();
    if (looks % HISTORY_EVERY === 0) history = await need(`v1/history?top=${HOURS_MOST}`);
    looks++;
    await addFound(status);
    await addNamed(status);
    readings.add(status, busiest);
    answers.push(status);
    if (answers.length > RATED_OVER) answers.shift();
    main.hidden = false;
    if (answers.length === 1) follow();
    else draw();
    say(`live, brigade ${status.node.version}, up ${span(status.node.uptime_s)}`);
  } catch (error) {
    const {message, cause} = /** @type {Error} */ (error);
    if (cause === 'unauthorized' || cause === 'forbidden') return askForToken(message);
    quotas.outages++;
    const last = answers[answers.length - 1];
    say('not live', ...prose(`This node does not answer: ${message.replace(/^no answer \((.*)\)$/, '$1')}.`),
        ...last ? [` The page shows the figures of ${clock(last.as_of_ms, true)}.`, ...others(last)] : []);
  }
  setTimeout(look, EVERY_MS);
}

look();
