// How the log settles, renews and calls off reservations (protocol 6.11).
#include <algorithm>

#include "base/coverage.h"
#include "node/features/quotas/store/quota_log.h"
#include "node/store/strict_limits.h"

namespace brigade::node {
namespace {

Tokens unused_of(const Reservation& one, Tokens actual) {
  return one.reserved - std::min(one.reserved, one.uncounted(actual));
}

}  // namespace

Settled StrictLimits::apply(const StrictSettle& settle, const Context& shard) {
  using Act = CallStep::Act;
  if (settle.step.act == Act::kNote) {
    note_cost(settle.id, settle.actual, settle.settler, shard.now);
    return {};
  }
  const Reservation* one = reservations_.find(settle.id);
  if (one == nullptr && settle.step.estimate) {
    const std::optional<StrictIdRecord> noted = ids_.find(settle.id);
    if (noted && noted->end.by != CallEnd::By::kNobody) {
      return QuotaLog::settled_before(*noted, settle.call, settle.actual, settle.settler);
    }
    QuotaLog(*this, shard).make_room();
    reservations_.add(Reservation::regained(settle.id, settle.ledger, settle.call,
                                            *settle.step.estimate, shard.now));
    one = reservations_.find(settle.id);
  }
  if (settle.step.act == Act::kSettle) {
    return end(settle, shard);
  }
  if (one == nullptr || one->settled || one->call != settle.call) {
    return {.conflict = true};
  }
  if (settle.step.act == Act::kLapse) {
    return one->since + Reservations::kRenewedFor <= shard.now ? end(settle, shard) : Settled();
  }
  Reservation before = *one;
  const std::optional<Tokens> cost = settle.step.cost_so_far(settle.actual);
  const CounterTables::Table* const table = shard.counters.counting(before.bucket.limit);
  const std::optional<Tokens> due = before.due(cost, table != nullptr ? &table->head : nullptr);
  if (due) {
    StrictSettle so_far = settle;
    so_far.actual = *due;
    before.renewed.overdraft = end(so_far, shard).overdraft;
  }
  reservations_.renew(before, cost, due, shard.now);
  return {};
}

void StrictLimits::note_cost(const KeyHash& id, Tokens cost, std::uint64_t settler, ShardTime now) {
  if (const auto noted = ids_.find(id); !noted || noted->end.by == CallEnd::By::kNobody) {
    const CallEnd ended{.by = CallEnd::By::kSettlement, .used = cost, .settler = settler};
    put({.id = id, .applied = now, .cost = cost, .end = settler != 0 ? ended : CallEnd()});
  }
}

Settled StrictLimits::end(const StrictSettle& settle, const Context& shard) {
  const auto of_call = QuotaLog(*this, shard).settle_call(settle);
  return of_call ? *of_call : settle_one(settle, shard);
}

// A settlement does not say which group its key has: it is the one with a record of the key.
LedgerId StrictLimits::refunded_bucket(const LedgerId& ledger, const Context& shard) const {
  LedgerId id = shard.catalog.bucket_of(ledger);
  if (id.limit == ledger.limit && !refunds_of(id, shard)) {
    for (const ConfigRecord& group : shard.catalog.key_groups().of(ledger.limit)) {
      id.limit = group.spec.name;
      if (refunds_of(id, shard)) {
        break;
      }
    }
  }
  return id;
}

// An acquire without reservation came to nothing, and nobody waits for its answer. If it arrives
// only now, its id is known and nothing is charged.
Settled StrictLimits::give_back(const StrictSettle& settle, const Context& shard) {
  const auto taken = ids_.give_back(settle.id, shard.now);
  id_writes_.touch(*ids_.find(settle.id));
  if (const auto of_quota = QuotaLog(*this, shard).give_back(settle, taken)) {
    return *of_quota;
  }
  if (taken && bug_ != Bug::kWindowKeepsRefused) {
    (void)windows_.withdraw(settle.ledger.key, *taken, settle.cost);
  }
  const LedgerId id = refunded_bucket(settle.ledger, shard);
  const ConfigRecord* config = shard.catalog.limit(id.limit);
  if (!taken || config == nullptr || !refunds_of(id, shard)) {
    return {};
  }
  StrictRefundsRecord refunds = cut_refundable(id, config->spec.burst, shard);
  Tokens none;
  Tokens& left = *taken < refunds.older.from   ? none
                 : *taken < refunds.newer.from ? refunds.older.amount
                                               : refunds.newer.amount;
  const Tokens back = std::min(settle.cost, left);
  left -= back;
  refunds_.put(refunds);
  shard.buckets.put_back(id, back, shard.now);
  return {.conflict = false, .refunded = back};
}

Settled StrictLimits::settle_one(const StrictSettle& settle, const Context& shard) {
  const Reservation* one = reservations_.find(settle.id);
  if (one == nullptr && settle.cost > Tokens{}) {
    return give_back(settle, shard);
  }
  if (one == nullptr) {
    reservations_.call_off(settle.id, settle.ledger, settle.actual, shard.now, settle.holder);
    return shard.counters.unreserved(settle.ledger.limit);
  }
  if (settle.holder != 0 && (settle.holder != one->holder || one->repeated || one->settled)) {
    COVERED("others were told that this id is admitted: it stays charged");
    return {};
  }
  const ConfigRecord* config = shard.catalog.limit(one->bucket.limit);
  if (settle.actual < Tokens{} || (config == nullptr && settle.settler == 0)) {
    return {};
  }
  if (settle.settler != 0 && one->settled) {
    return one->settled_again(settle.actual, settle.settler);
  }
  const LedgerId bucket = one->bucket;
  const auto of_quota = QuotaLog(*this, shard).settle(settle, bucket);
  Settled told = of_quota            ? *of_quota
                 : config != nullptr ? refund(*one, settle, config->spec, shard)
                                     : Settled();
  // The override or plan under which it last was may be gone, but a sliding window stays the key's.
  if (!of_quota && config == nullptr && shard.buckets.version() >= kRealCostVersion) {
    told.refunded = windows_.withdraw(bucket.key, one->since - one->renewed.age,
                                      unused_of(*one, settle.actual));
  }
  if (settle.settler != 0) {
    told.overdraft = one->excess(settle.actual);
    if (!of_quota) {
      told.excess = Excess::kTaken;
      told.overdraft = one->renewed.overdraft + take_excess(settle.ledger, told.overdraft, shard);
    }
    reservations_.end(settle.id, settle.actual, told, settle.settler);
  }
  if (settle.holder != 0) {
    reservations_.forget(settle.id);
    reservations_.call_off(settle.id, settle.ledger, settle.actual, shard.now, settle.holder);
  }
  return told;
}

Settled StrictLimits::refund(const Reservation& one, const StrictSettle& settle,
                             const bucket::LimitSpec& spec, const Context& shard) {
  const LedgerId bucket = one.bucket;
  const bool takes_back = settle.calls_off || shard.buckets.version() >= kRealCostVersion ||
                          bug_ == Bug::kWindowSettled;
  Tokens of_window;
  if (takes_back && !one.settled && !(settle.calls_off && bug_ == Bug::kWindowKeepsRefused)) {
    const Tokens unused = unused_of(one, settle.actual);
    of_window = windows_.withdraw(bucket.key, one.since - one.renewed.age,
                                  bug_ == Bug::kWindowSettled ? one.reserved : unused);
  }
  const Tokens most = spec.sliding && !takes_back ? Tokens{} : one.reserved;
  (void)cut_refundable(bucket, spec.burst, shard);
  auto [told, back] = reservations_.settle(settle.id, settle.actual, most);
  shard.buckets.put_back(bucket, back, shard.now);
  if (spec.sliding && settle.settler != 0) {
    told.refunded = std::max(told.refunded, of_window);
  }
  return told;
}

Tokens StrictLimits::take_excess(const LedgerId& bucket, Tokens excess, const Context& shard) {
  const ConfigRecord* const policy = shard.catalog.limit(shard.catalog.bucket_of(bucket).limit);
  if (excess == Tokens{} || policy == nullptr || !policy->spec.takes_excess() ||
      policy->spec.exempt || bug_ == Bug::kExcessUncharged) {
    return excess;
  }
  const StrictTake take{
      .ledger = {.limit = std::string(TableId(bucket).limit()), .key = bucket.key},
      .cost = excess,
      .charge = true};
  const auto [answer, has_effect] = take_tokens(take, policy->spec, shard);
  return has_effect ? answer.overdraft : excess;
}

}  // namespace brigade::node
