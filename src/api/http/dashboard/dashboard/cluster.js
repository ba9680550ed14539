// The state of the cluster: the health marks, the nodes and the shards.
/** @import {Checked, ClusterHistory, MeasuredLimit, Member, Shard, Status} from './types.js' */
/** @import {Child} from './dom.js' */
import {throttled} from './adaptive.js';
import {fragment} from './address.js';
import {viewer} from './api.js';
import {by, element, link, separated, table, update} from './dom.js';
import {clock, count, exact, joined, number, stateText} from './format.js';
import {isThrottle} from './rates.js';

const NAMED = 4;  // nodes or limits in a health mark
const MEMBERS_SHOWN = 5;

/** @param {string} text @param {unknown} alarm */
function marked(text, alarm) {
  return element('span', alarm ? 'alarm' : '', text);
}

/** Guests come last, and otherwise the members that need attention first. @param {Member[]} members */
function byUrgency(members) {
  /** @param {Member} member */
  const rank = ({state, draining, votes}) =>
    ['dead', 'suspect', 'draining', 'left', 'alive', 'gone'].indexOf(state === 'alive' && draining ? 'draining' : state === 'left' && !votes ? 'gone' : state);
  return [...members].sort((a, b) => Number(a.guest) - Number(b.guest) || rank(a) - rank(b));
}

/** @param {'good' | 'info' | 'warn' | 'bad'} level @param {string} title @param {Child[]} more */
function healthMark(level, title, ...more) {
  return element('div', `health ${level}`, element('b', '', title), element('p', '', ...more));
}

/** @param {Child[]} names */
function someOf(names, most = NAMED) {
  const rest = names.length > most ? [`${names.length - most} more`] : [];
  return separated([...names.slice(0, most), ...rest], ', ');
}

/** @param {string} name */
function limitLink(name) {
  return link(fragment({limits: [name]}), name);
}

/** @param {Status} status @param {ClusterHistory} history */
function nodesMark({cluster, shards}, history) {
  // Votes are counted only in the shards of which some replica has answered.
  const knowsVotes = shards.every(({voters}) => voters.length);
  const knowsNone = shards.every(({voters}) => !voters.length);
  const members = byUrgency(cluster.members)
      .filter(({guest, state, votes}) => !guest && (state === 'alive' || votes > 0 || knowsNone || (!knowsVotes && state !== 'left')));
  // A voter of which the node has not heard since its start is no member.
  const absent = [...new Set(shards.flatMap(({voters}) => voters))]
      .filter((voter) => !members.some(({name}) => voter === name || voter.startsWith(`${name} (`)));
  const unwell = members.filter((member) => member.state !== 'alive' || member.draining);
  if (members.length && !unwell.length && !absent.length) {
    return healthMark('good', `${count(members.length, 'node is', 'nodes are')} up`,
        ...someOf(members.map(({name}) => name)));
  }
  const up = members.filter(({state}) => state === 'alive').length;
  const failed = absent.length || unwell.some(({state}) => state === 'dead' || state === 'suspect');
  const told = unwell.map(({id, name, state}) => {
    const since = history.members.find((seen) => seen.id === id && seen.state === state)?.since_ms;
    return state === 'alive' ? `${name} is draining` :
        `${name} ${stateText(state)}${since ? ` since ${clock(since)}` : ''}`;
  });
  return healthMark(failed ? 'bad' : 'warn',
      `${up} of ${members.length + absent.length} nodes ${up === 1 ? 'is' : 'are'} up`,
      ...someOf([...told, ...absent.map((voter) => `${voter} is gone`)]));
}

/** @param {Member[]} members */
function guestsMark(members) {
  const guests = members.filter(({guest, state}) => guest && state !== 'left');
  const told = guests.filter(({state, draining}) => state !== 'alive' || draining)
      .map(({name, draining}) => `${name} ${draining ? 'is draining' : 'does not answer'}`);
  const title = `${count(guests.filter(({state}) => state === 'alive').length, 'guest is', 'guests are')} up`;
  if (!guests.length) return '';
  return told.length ? healthMark('info', title, ...someOf(told)) : healthMark('good', title, 'They store no data.');
}

/** Any stranger can send a wrong token. @param {Member['troubles'][number]} trouble */
function judges(trouble) {
  return trouble !== 'wrong_tokens';
}

/** @param {Member[]} members */
function tokensMark(members) {
  const names = members.filter(({troubles}) => !troubles.every(judges)).map(({name}) => name);
  return names.length ? healthMark('info', 'Access tokens are rejected', 'By ', ...someOf(names), '. Check the tokens of your applications.') : '';
}

/** @param {Member[]} members */
function troublesMark(members) {
  const told = members.flatMap(({name, load, troubles, unknown_limit: unknown}) => troubles.filter(judges).map((trouble) => name + {
    overloaded: ' is overloaded',
    slow_disk: ` has a slow disk (${exact(Math.round(load.sync_ms))} ms a sync)`,
    slow_loop: ' has a slow event loop',
    slow_network: ' has a bad link to another node',
    undecided: ' gives over 1 % of its requests no decision',
    unknown_limits: ` is asked for limits that do not exist${unknown ? `, such as ${unknown}` : ''}`,
    wrong_tokens: '',
    other_users: ' has other users or tokens than its peers',
    no_users: ' has no --users: whoever reaches it may do everything',
    cluster_key: ' is a guest, but its keys file controls the cluster',
    exposed_key: ' accepts a cluster key that guests have had',
    wrong_clock: ` has a clock that is ${exact(Math.round(Math.abs(load.clock_offset_ms) / 1000))} s ` +
        (load.clock_offset_ms > 0 ? 'ahead' : 'behind'),
  }[trouble]));
  const troubled = members.filter(({troubles}) => troubles.some(judges)).length;
  return troubled ? healthMark('warn', count(troubled, 'node needs attention', 'nodes need attention'),
      ...someOf(told)) : '';
}

/** Names the first limit for which each server is busy. @param {Status} status */
function ceilingsMark({limits}) {
  const all = limits.flatMap(({name, ceilings = []}) =>
    [...throttled(ceilings), ...ceilings.filter(({gates}) => gates?.some(({full}) => full))].map((ceiling) => ({name, ...ceiling})));
  const told = all.filter((one) => all.find(({node}) => node === one.node) === one)
      .map(({name, node, why}) => element('span', '', `${node} for `, limitLink(name), ` (${why})`));
  return told.length ? healthMark('warn', count(told.length, 'server is busy', 'servers are busy'), ...someOf(told)) : '';
}

/** @param {Status} status */
function answersMark({shards, clock_wait: clockWait}) {
  if (clockWait) return healthMark('bad', 'Requests get no answer', `This node is ${clockWait}.`);
  const lost = shards.filter((shard) => !shard.leader).length;
  const broken = [...new Set(shards.flatMap(({problems}) => problems.map(({member}) => member)))];
  const damage = broken.length ? ['Data is unusable on ', ...someOf(broken), '.'] : [];
  if (lost) {
    return healthMark('bad', `${lost < shards.length ? 'Some requests' : 'Requests'} get no answer`,
        `No node is in charge of about ${Math.ceil(100 * lost / shards.length)} % of the limits ` +
        'and keys. ', ...damage);
  }
  return broken.length ? healthMark('bad', 'A copy of the data is broken', ...damage) :
      healthMark('good', 'Requests get answers', 'For every limit and key.');
}

/** @param {MeasuredLimit[]} limits */
function refusalsMark(limits) {
  const refusing = limits.filter(({now, shadow, ceilings = []}) =>
    now.refused > 0 || (!shadow && ceilings.some(({gates = []}) => gates.some((gate) => gate.refused_per_s > 0))));
  if (!refusing.length) return healthMark('good', viewer.allLimits ? 'Nothing is refused' : 'Your limits refuse nothing', 'In the last few seconds.');
  const declared = refusing.filter((limit) => !isThrottle(limit)).length;
  return healthMark('info',
      declared ? count(declared, 'limit refuses', 'limits refuse') : 'CL.THROTTLE refuses',
      ...someOf(refusing.map(({name}) => limitLink(name))));
}

function viewerMark() {
  const some = joined([!viewer.allLimits && 'limits', !viewer.allKeys && 'keys'], ' and ');
  return some && healthMark('info', `You see only some ${some}`, 'Lists leave out the others, and hidden figures are dashes.');
}

/** Empty if all quotas were checked since the cluster changed, and none has lost tokens. @param {Checked} checked */
function quotasMark({names, withheld, unchecked, unlisted, at, fresh}) {
  const gaps = joined([
    unchecked && `${count(unchecked, 'quota was', 'quotas were')} not checked.`,
    unlisted && `${count(unlisted, 'less busy limit was', 'less busy limits were')} not checked.`,
  ], ' ');
  if (withheld.size) {
    const parts = [...new Set(withheld.values())].sort((a, b) => b - a);
    const losses = parts.flatMap((part) => [
      `up to ${exact(Math.round(1000 * part) / 10)} % of their quota in `,
      ...someOf([...withheld.keys()].filter((name) => withheld.get(name) === part).map(limitLink),
          Infinity), part === parts.at(-1) ? '. ' : '; ']);
    return healthMark(parts[0] < 1 ? 'warn' : 'bad', 'Customers have lost quota',
        'After a crash or a recovery, customers lack ', ...losses,
        `That lasts until the quota renews. ${gaps}`);
  }
  if (at && !names.length && !unlisted) return '';
  if (!fresh) return healthMark('info', 'Quotas are not checked yet', 'The page looks for quota that was lost in a crash.');
  return gaps ? healthMark('info', 'Not all quotas are checked', gaps) : '';
}

/**
 * @param {Status} status @param {ClusterHistory} history @param {Checked} checked
 * @param {MeasuredLimit[]} [limits] Missing if their rates are not known.
 */
export function drawHealth(status, history, checked, limits) {
  const ofLimits = status.limits_incomplete ?
      [healthMark('warn', 'This node does not know all limits yet', 'Some may be missing below. Ask another node, or wait a few seconds.'),
       quotasMark({...checked, fresh: false})] :
      [limits ? refusalsMark(limits) : '', quotasMark(checked)];
  const alive = byUrgency(status.cluster.members).filter(({state}) => state === 'alive');
  update(by('health'), nodesMark(status, history), guestsMark(status.cluster.members), answersMark(status), ...ofLimits,
      troublesMark(alive), ceilingsMark(status), tokensMark(alive), viewerMark());
}

/** A link to the same view at another member. A guest usually listens only on its loopback. @param {Member} member */
export function memberLink({name, guest, addresses: {http}}) {
  return guest || !http || http === 'off' ? name : link(`${location.protocol}//${http}/${location.hash}`, name);
}

/** @param {Member} member */
function memberCells(member) {
  const {load} = member;
  const state = member.draining ? 'draining' : member.state;
  // Every node uses some memory: without any, its load is hidden or has not arrived.
  const figures = member.state !== 'alive' || !load.memory_bytes ? ['-', '-', '-', '-'] :
      [(100 * load.server.cpu).toFixed(0), (100 * load.server.memory).toFixed(0), number(Math.max(load.net_in_bps, load.net_out_bps) / 1e6),
       load.server_request_ms ? marked(number(load.server_request_ms), load.pressed) : '-'];
  return [memberLink(member), marked(stateText(state) ?? '', state !== 'alive' && state !== 'left'),
          joined([member.region, member.zone], ' / '),
          member.guest ? 'guest' : String(member.votes), ...figures];
}

/** @param {Member[]} members @param {boolean} all */
export function drawMembers(members, all) {
  const few = byUrgency(members)
      .filter(({guest, state, draining, troubles, load}) =>
        !guest || (state !== 'left' && (state !== 'alive' || draining || troubles.length || load.pressed)))
      .slice(0, MEMBERS_SHOWN);
  update(by('members'), table(
      [['node', 'wraps'], ['state', 'word'],
       [members.some((one) => one.region || one.zone) ? 'region / zone' : '', 'wraps wide'],
       ['stores', 'wide', 'shards'], ['CPU', '', '%'], ['memory', '', '%'], ['network', 'wide', 'Mbit/s'],
       ['request', '', 'ms']],
      (all ? byUrgency(members) : few).map(memberCells)));
  by('all-members').hidden = members.length === few.length;
  update(by('all-members'), all ? 'show fewer' : `show all ${members.length}`);
}

/** @param {Shard} shard @param {number} now */
function shardCells(shard, now) {
  const copies = joined([...shard.voters, ...shard.learners.map((one) => `${one} (catching up)`)]);
  const broken = shard.problems.map((one) => `${one.member} is broken: ${one.problem}`);
  return [String(shard.id), marked(shard.leader ?? 'nobody', !shard.leader),
          shard.leader ? clock(now - 1000 * shard.leader_since_s) : '',
          String(shard.term), marked(joined([copies, ...broken], '; '), broken.length)];
}

/** @param {Status} status @param {boolean} open */
export function drawShards({shards, as_of_ms: now}, open) {
  update(by('shard-count'), `The data is kept in ${count(shards.length, 'shard', 'shards')}`);
  update(by('shard-table'), !open ? '' : table(
      [['shard'], ['in charge', 'word'], ['since'], ['elections', 'wide'], ['stored on', 'long']],
      shards.map((shard) => shardCells(shard, now))));
}
