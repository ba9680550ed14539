// The list of recent events: changes by operators, and changes of members and leaders.
/** @import {ClusterEvent} from './types.js' */
import {viewer} from './api.js';
import {by, note, table, update} from './dom.js';
import {clock, count, joined, stateText} from './format.js';

const FEW = 5;
const UNGROUPED = 3;  // events of one request
const ONE_REQUEST_MS = 50;  // a node stamps the events of one request within this time of each other
const NAMES_FEW = 8;  // of a request's limits, until all events are shown

/** @param {ClusterEvent} event */
function eventText({shards, who, limit, key, member, from, to}) {
  if (shards?.length) {
    return `${to} took over ${count(shards.length, 'shard', 'shards')} from ${from}`;
  }
  if (who === undefined) {
    if (!to) return `${member} is gone`;
    return joined([`${member} is ${stateText(to)}`, from && `was ${stateText(from)}`]);
  }
  if (!limit) return `${to} changed`;
  const change = !to ? `gone, was ${from}` : from ? `${from} → ${to}` :
      /^(reset|unban|credit)/.test(to) ? to : `new, ${to}`;
  return `${joined([limit, key && `key ${key}`, member && `on ${member}`], ' ')}: ${change}`;
}

/** Whether the event is a confirmed change of a limit's declaration, as in src/cli/event_groups.cc. @param {ClusterEvent} event */
function changesDeclaration({who, limit, key, member, from, to}) {
  return who !== 'brigade' && limit && !limit.includes(' ') && !key && !member &&
      !from?.startsWith('pin ') && !/^pin |^reset|\(not confirmed/.test(to ?? '');
}

/** "7 limits deleted: a, b, ...", and likewise for those created and changed. @param {ClusterEvent[]} request @param {number} most Names. */
function summaries(request, most) {
  return ['changed', 'created', 'deleted'].flatMap((verb) => {
    const events = request.filter(({from, to}) => verb === (!to ? 'deleted' : from ? 'changed' : 'created'));
    const names = [...new Set(events.map((event) => event.limit))].sort();
    const text = `${count(names.length, 'limit', 'limits')} ${verb}: ${joined([...names.slice(0, most), names.length > most && '…'])}`;
    return names.length ? [{...request[0], text}] : [];
  });
}

/**
 * Sums up each request that changed many limits, so that it does not hide other events.
 * @param {ClusterEvent[]} events Newest first.
 * @param {number} names How many limits a summary names.
 */
function grouped(events, names) {
  /** @type {ClusterEvent[][]} */
  const requests = [];
  for (const event of events.filter(changesDeclaration)) {
    const newer = requests.at(-1)?.at(-1);
    if (!newer || newer.who !== event.who || newer.node !== event.node || newer.at_ms - event.at_ms >= ONE_REQUEST_MS) requests.push([]);
    requests.at(-1)?.push(event);
  }
  const large = requests.filter((request) => request.length > UNGROUPED);
  const single = events.filter((event) => !large.some((request) => request.includes(event)));
  return [...large.flatMap((request) => summaries(request, names)), ...single.map((event) => ({...event, text: eventText(event)}))]
      .sort((a, b) => b.at_ms - a.at_ms);
}

/** @param {ClusterEvent[]} events @param {boolean} all */
export function drawEvents(events, all) {
  const rows = grouped([...events].sort((a, b) => b.at_ms - a.at_ms), all ? Infinity : NAMES_FEW)
      .map(({at_ms: at, text, who}) => [clock(at, true), text, who ?? '']);
  update(by('events'), rows.length ? table([['time'], ['what', 'long'], ['who', 'word']], all ? rows : rows.slice(0, FEW)) :
      note(viewer.allLimits && viewer.allKeys ? 'None.' : 'None that you may see.'));
  by('all-events').hidden = !all && rows.length <= FEW && !rows.some(([, text]) => text.endsWith('…'));
  update(by('all-events'), all ? 'show fewer' : 'show all');
}
