// The state of the cluster: the line that says what is wrong, the members and the shards.
/** @import {ClusterHistory, MeasuredLimit, Member, Shard, Status} from './types.js' */
import {by, element, link, separated, table, update} from './dom.js';
import {bytes, clock, count, joined, number, span} from './format.js';
import {isThrottle} from './rates.js';

const MEMBERS_NAMED = 4;
const MEMBERS_SHOWN = 5;

/** @param {string} text @param {unknown} alarm */
function marked(text, alarm) {
  return element('span', alarm ? 'alarm' : '', text);
}

/** The members that need attention come first. @param {Member[]} members */
function byUrgency(members) {
  /** @param {Member} member */
  const rank = ({state, draining, votes}) =>
    ['dead', 'suspect', 'draining', 'left', 'alive', 'gone'].indexOf(state === 'alive' && draining ? 'draining' : state === 'left' && !votes ? 'gone' : state);
  return [...members].sort((a, b) => rank(a) - rank(b));
}

/** @param {Shard[]} shards */
function shardHealth(shards) {
  const lost = shards.filter((shard) => !shard.leader).length;
  const broken = shards.reduce((sum, shard) => sum + shard.problems.length, 0);
  return [marked(lost ? `${count(lost, 'shard has', 'shards have')} no leader` : 'every shard led', lost),
          ...broken ? [marked(count(broken, 'copy of a shard is broken', 'copies of shards are broken'), true)] : []];
}

/** @param {Member[]} all @param {ClusterHistory} history */
function memberHealth(all, history) {
  const members = byUrgency(all).filter((member) => member.state !== 'left' || member.votes > 0);
  const unwell = members.filter((member) => member.state !== 'alive' || member.draining);
  if (!unwell.length) return [`${count(members.length, 'node', 'nodes')} alive`];
  const rest = unwell.slice(MEMBERS_NAMED);
  return [...unwell.slice(0, MEMBERS_NAMED).map(({id, name, state, draining}) => {
    const since = history.members.find((seen) => seen.id === id && seen.state === state)?.since_ms;
    return marked(draining ? `${name} is draining` : `${name} ${state}${since ? ` since ${clock(since)}` : ''}`, state !== 'left');
  }), ...rest.length ? [marked(`${rest.length} more`, rest.some(({state}) => state !== 'left'))] : []];
}

/** @param {Status} status @param {MeasuredLimit[]} limits @param {ClusterHistory} history */
export function drawHealth(status, limits, history) {
  const refusing = limits.filter((limit) => limit.now.refused > 0);
  const throttle = refusing.some(isThrottle);
  const declared = refusing.length - Number(throttle);
  update(by('health'), ...separated([
    ...memberHealth(status.cluster.members, history), ...shardHealth(status.shards),
    ...declared || !throttle ? [marked(count(declared, 'limit refuses', 'limits refuse'), declared)] : [],
    ...throttle ? [marked('CL.THROTTLE refuses', true)] : []], ' · '));
}

/** A link to the same view at another member. @param {Member} member */
export function memberLink({name, addresses: {http}}) {
  return !http || http === 'off' ? name : link(`${location.protocol}//${http}/${location.hash}`, name);
}

/** @param {Member} member */
function memberCells(member) {
  const {load} = member;
  const state = member.draining ? 'draining' : member.state;
  const figures = member.state !== 'alive' ? ['', '', '', ''] :
      [`${(100 * load.cpu).toFixed(0)} %`, bytes(load.memory_bytes), `${load.request_ms_p99.toFixed(1)} ms`, number(load.offered_per_s)];
  return [memberLink(member), marked(state, state !== 'alive' && state !== 'left'), joined([member.region, member.zone], ' / '),
          String(member.votes), ...figures];
}

/** @param {Member[]} members @param {boolean} all */
export function drawMembers(members, all) {
  update(by('members'), table(
      [['member', 'wraps'], ['state', 'word'], [members.some((one) => one.region || one.zone) ? 'region / zone' : '', 'wraps wide'],
       ['votes', 'wide'], ['CPU'], ['memory'], ['p99'], ['offered/s', 'wide']],
      byUrgency(members).slice(0, all ? members.length : MEMBERS_SHOWN).map(memberCells)));
  by('all-members').hidden = members.length <= MEMBERS_SHOWN;
  update(by('all-members'), all ? 'show fewer' : `show all ${members.length}`);
}

/** @param {Shard} shard */
function shardCells(shard) {
  const copies = joined([shard.voters.join(', '), shard.learners.join(', ')], ' + ');
  const broken = shard.problems.map((one) => `${one.member} is broken: ${one.problem}`);
  return [String(shard.id), marked(shard.leader ?? 'nobody', !shard.leader), shard.leader ? span(shard.leader_since_s) : '',
          String(shard.term), marked(joined([copies, ...broken], '; '), broken.length)];
}

/** @param {Shard[]} shards @param {boolean} open */
export function drawShards(shards, open) {
  update(by('shard-count'), `${count(shards.length, 'shard', 'shards')}: `, ...separated(shardHealth(shards), ', '));
  update(by('shard-table'), !open ? '' :
    table([['shard'], ['leader', 'word'], ['for'], ['term', 'wide'], ['voters + learners', 'long']], shards.map(shardCells)));
}
