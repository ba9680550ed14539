// Turns the totals in recent status replies into rates. Totals count from each node's start.
/** @import {Amounts, Bucket, ClusterHistory, Kind, Limit, MeasuredLimit, Status} from './types.js' */

/** @param {Limit} limit @param {Limit | undefined} before @param {number} seconds @param {Partial<Amounts>} [hour] @returns {MeasuredLimit} */
function measure(limit, before, seconds, hour) {
  const earlier = new Map(before?.buckets.map((bucket) => [bucket.node, bucket]));
  /**
   * A total that fell belongs to a node that restarted.
   * @param {Bucket} bucket @param {(bucket: Bucket) => number | undefined} total
   */
  const growth = (bucket, total) => {
    const then = earlier.get(bucket.node);
    return then && seconds > 0 ? Math.max(0, (total(bucket) ?? 0) - (total(then) ?? 0)) / seconds : 0;
  };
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
  const inHour = (kind) => Math.max(hour?.[kind] ?? 0, now[kind] * seconds);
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
  /** @param {Status} earlier */
  const secondsSince = (earlier) => (status.as_of_ms - earlier.as_of_ms) / 1000;
  const oldest = new Map();  // a limit may have been among the busiest in some replies only
  for (const earlier of [...statuses].reverse()) {
    for (const limit of earlier.limits) oldest.set(limit.name, {limit, seconds: secondsSince(earlier)});
  }
  const hours = new Map(history.limits.map((limit) => [limit.name, limit]));
  const limits = status.limits.map((limit) => {
    const before = oldest.get(limit.name);
    return measure(limit, before.limit, before.seconds, hours.get(limit.name));
  });
  if (status.throttle) limits.push(measure(status.throttle, statuses[0].throttle, secondsSince(statuses[0]), history.throttle));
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
      [limit.now, limit.hour].every((sum) => sum.admitted + sum.refused + sum.would_refuse === 0);
}
