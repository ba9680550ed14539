// Turns the totals in recent status replies into rates. Totals count from each node's start.
/** @import {Amounts, Bucket, ClusterHistory, Kind, Limit, MeasuredLimit, Reading, Status} from './types.js' */
import {viewer} from './api.js';

const IDLE_BELOW = 0.01;  // tokens a second
const HIDDEN = {admitted: NaN, refused: NaN, would_refuse: NaN};

/** @param {Limit} limit @param {Bucket} bucket */
function idOf(limit, bucket) {
  return `${limit.name} ${isThrottle(limit)} ${bucket.node}`;
}

/** @param {Status} status @returns {[id: string, bucket: Bucket][]} */
function bucketsOf({limits, throttle}) {
  return [...limits, ...throttle ? [throttle] : []].flatMap((limit) => limit.buckets.map((bucket) => [idOf(limit, bucket), bucket]));
}

/** @param {Bucket | undefined} bucket */
function requestsOf(bucket) {
  const {admitted_total: admitted = 0, refused_total: refused = 0, would_refuse_total: shadowed = 0} = bucket?.requests ?? {};
  return admitted + refused + shadowed;
}

/** A status has only the busiest limits. A limit's first requests are measured against what it had before it was among them. */
export class Readings {
  /** @type {Map<string, Reading>} */
  #last = new Map();
  /** @type {Status | undefined} */
  #previous;
  #quietAt = 0;  // the last time at which the limits that a status left out were idle
  #knowsUsed = false;  // whether a status has had all limits that were ever used

  /** Gives a status its `before`. @param {Status} status @param {Limit[]} busiest Its limits, without those that the page has added. */
  add(status, busiest) {
    const {as_of_ms: now, node, limits_total: total} = status;
    const known = new Set(this.#previous?.cluster.members.filter(({state}) => state === 'alive').map(({name}) => name));
    const unusedAt = this.#knowsUsed ? this.#quietAt : now - 1000 * node.uptime_s;
    status.before = new Map();
    for (const [id, bucket] of bucketsOf(status)) {
      const last = this.#last.get(id);
      const unread = known.has(bucket.node) ? {at: unusedAt} : {bucket, at: now};
      status.before.set(id, last ? {bucket: last.bucket, at: Math.max(last.at, this.#quietAt)} : unread);
      this.#last.set(id, {bucket, at: now});
    }
    const complete = busiest.length >= total;
    if (complete || busiest.some(({buckets}) => buckets.every(({offered_per_s: offered}) => offered < IDLE_BELOW))) this.#quietAt = now;
    this.#knowsUsed ||= !status.limits_incomplete && (complete || busiest.some((limit) => !asked(limit)));
    this.#previous = status;
  }
}

/**
 * A figure that is not known is NaN.
 * @param {Limit} limit @param {(bucket: Bucket) => {then?: Bucket, seconds: number}} since
 * @param {boolean} rated @param {Partial<Amounts>} [hour] @returns {MeasuredLimit}
 */
function measure(limit, since, rated, hour) {
  /** @param {Bucket} bucket @param {(bucket: Bucket) => number | undefined} total */
  const gain = (bucket, total) => {
    const {then} = since(bucket);
    // Fewer requests than before: the node has restarted, or the limit was declared anew.
    const base = then && requestsOf(then) <= requestsOf(bucket) ? total(then) ?? 0 : 0;
    return Math.max(0, (total(bucket) ?? 0) - base);
  };
  /** @type {typeof gain} */
  const growth = (bucket, total) => !rated ? NaN : gain(bucket, total) / (since(bucket).seconds || Infinity);
  const buckets = limit.buckets.map((bucket) => {
    /** @param {keyof Bucket & `${string}_total`} field */
    const rate = (field) => growth(bucket, (one) => one[field]);
    const loans = (bucket.lent_to ?? []).map(({node, total}) => ({
      lender: bucket.node, borrower: node, total,
      rate: growth(bucket, (one) => one.lent_to?.find((loan) => loan.node === node)?.total)}));
    const [admitted, refused, wouldRefuse] = [rate('admitted_total'), rate('refused_total'), rate('would_refuse_total')];
    return {...bucket, admitted, refused, would_refuse: wouldRefuse, asked: admitted + refused + wouldRefuse,
            lent: rate('lent_total'), borrowed: rate('borrowed_total'), loans};
  });
  /** @param {Kind} kind */
  const sum = (kind) => buckets.reduce((total, bucket) => total + bucket[kind], 0);
  const now = {admitted: sum('admitted'), refused: sum('refused'), would_refuse: sum('would_refuse')};
  /** @param {Kind} kind */
  const count = (kind) => limit.buckets.reduce(
      (total, bucket) => total + growth(bucket, (one) => one.requests?.[`${kind}_total`]), 0);
  const requests = {admitted: count('admitted'), refused: count('refused'), would_refuse: count('would_refuse')};
  /** The history is asked for less often, and may lack what the rates have seen. @param {Kind} kind */
  const inHour = (kind) => Math.max(hour?.[kind] ?? 0,
      limit.buckets.reduce((total, bucket) => total + gain(bucket, (one) => one[`${kind}_total`]), 0));
  if (!viewer.allKeys) return {...limit, buckets, now: HIDDEN, requests: HIDDEN, hour: HIDDEN};
  return {...limit, buckets, now, requests, hour: {admitted: inHour('admitted'), refused: inHour('refused'), would_refuse: inHour('would_refuse')}};
}

/** @type {((limit: MeasuredLimit) => number)[]} */
const URGENCY = [(limit) => Math.sign(limit.now.refused), (limit) => limit.waiting || limit.pause ? 1 : 0, (limit) => limit.hour.refused,
                 (limit) => Math.sign(limit.now.would_refuse), (limit) => limit.hour.would_refuse, (limit) => limit.hour.admitted];

/**
 * The limits of the newest status, and CL.THROTTLE. Those that refuse most come first.
 * @param {Status[]} statuses Oldest first.
 * @param {ClusterHistory} history
 */
export function measuredLimits(statuses, history) {
  const status = statuses[statuses.length - 1];
  /** @type {Map<string, Reading | undefined>} */
  const oldest = new Map();
  for (const earlier of [...statuses].reverse()) {
    for (const [id, bucket] of bucketsOf(earlier)) {
      oldest.set(id, earlier === statuses[0] ? {bucket, at: earlier.as_of_ms} : earlier.before?.get(id));
    }
  }
  /** @param {Limit} limit @param {Partial<Amounts>} [hour] */
  const measured = (limit, hour) => measure(limit, (bucket) => {
    const {bucket: then, at = 0} = oldest.get(idOf(limit, bucket)) ?? {};
    return {then, seconds: Math.max(0, status.as_of_ms - at) / 1000};
  }, statuses.length > 1, hour);
  const hours = new Map(history.limits.map((limit) => [limit.name, limit]));
  const limits = status.limits.map((limit) => measured(limit, hours.get(limit.name)));
  if (status.throttle) limits.push(measured(status.throttle, history.throttle));
  return limits.sort((a, b) => URGENCY.reduce((found, figure) => found || figure(b) - figure(a), 0) || (a.name < b.name ? -1 : 1));
}

/** @param {Limit} limit */
export function isThrottle(limit) {
  return limit.kind === undefined;
}

/** The tokens that were asked of a limit since the nodes started. @param {Limit} limit */
export function asked(limit) {
  return limit.buckets.reduce((sum, bucket) =>
    sum + (bucket.admitted_total ?? 0) + (bucket.refused_total ?? 0), 0);
}

/** @param {MeasuredLimit} limit */
export function isIdle(limit) {
  return !limit.slots?.in_use && !limit.waiting && !limit.pause &&
      limit.hour.admitted + limit.hour.refused + limit.hour.would_refuse === 0;
}
