// How the log decides and settles a strict limit that has counters (protocol 6.7, 6.13).
#include "node/store/counters/counter_conversion.h"
#include "node/store/strict_calls.h"
#include "node/store/strict_limits.h"
#include "node/types/quota_calls.h"

namespace brigade::node {

bucket::Counter StrictLimits::counter_to_change(const CounterTables::Table& table,
                                                const KeyHash& key, const Context& shard) {
  CounterConversion(shard.counters, shard.buckets, *this, shard.catalog, shard.now)
      .move(table.head.limit, key);
  return table.stored(key);
}

void StrictLimits::follow_counters(const Context& shard) {
  reservations_.adopt([&](const LedgerId& id) -> std::optional<bucket::Counter> {
    const CounterTables::Table* const table = shard.counters.counting(id.limit);
    return table != nullptr ? std::optional(counter_to_change(*table, id.key, shard))
                            : std::nullopt;
  });
}

bool has_place(const StrictTake& take, const bucket::LimitSpec& policy,
               const bucket::Counter& counter, const StrictLimits::View& shard) {
  if (counter.group != 0 || counter.calendar != 0) {
    return true;
  }
  const bool known =
      !counter.is_blank() || shard.catalog.key_limits().record(take.ledger.key) != nullptr;
  return !(take.no_room && counter.is_blank()) &&
         shard.counters.has_room(*shard.counters.counting(take.ledger.limit),
                                 {.policy = policy, .known = known});
}

// The leader adds the wait, which needs its clock.
StrictLimits::Judged StrictLimits::judge(const StrictTake& take, const KeyEngine& found,
                                         bucket::Counter& counter, const View& shard) const {
  const bucket::LimitSpec& policy = found.policy->spec;
  const CounterTableRecord& head = found.table->head;
  const bucket::CounterAge& age = head.age_of(counter);
  StrictAnswer answer = answer_under(policy, take);
  answer.remaining = policy.blocked() ? Tokens{} : counter.left(policy, age);
  if (take.peek && take.call.number != 0 && has_admitted(take.id)) {
    answer.applied = Applied::kDuplicate;
    answer.admitted = true;
    return {answer};
  }
  answer.admitted = take.only_counts || counter.fits(policy, age, take.cost, take.floor_in(policy));
  answer.retry_after = answer.admitted ? base::Duration::zero() : base::Duration::max();
  if (const bool looks = take.peek || take.cost == Tokens{};
      !answer.admitted && (looks || !take.charge)) {
    const QuotaKey quota{head, policy, take.ledger.key, counter, shard.buckets.version(), bug_};
    return {.answer = answer,
            .has_effect = !looks && quota.bill(reservations_).notice_refusal(take.cost)};
  }
  if (!has_place(take, policy, counter, shard)) {
    answer.applied = Applied::kNoRoom;
    answer.admitted = false;
    return {answer};
  }
  return {.answer = answer, .has_effect = !take.peek};
}

StrictAnswer StrictLimits::count(const StrictTake& take, const KeyEngine& found,
                                 const Context& shard) {
  const bucket::LimitSpec& policy = found.policy->spec;
  if (policy.per_key == KeySpace::is_whole(take.ledger.key)) {
    return {.applied = Applied::kNotYet};  // it was made before the limit's `per` changed
  }
  if (take.report) {
    StrictAnswer answer = answer_under(policy, take);
    StrictCalls(*this, shard).report(take, policy, answer);
    return answer;
  }
  const CounterTables::Table& table = *found.table;
  const KeyHash& key = take.ledger.key;
  bucket::Counter counter = counter_to_change(table, key, shard);
  auto [answer, has_effect] = judge(take, found, counter, shard.view());
  if (!has_effect) {
    return answer;
  }
  if (!answer.admitted && !take.charge) {  // its refusal has given a notice
    shard.counters.count(table.head.limit, key, counter, take.key_text, shard.wall_ms);
    return answer;
  }
  bucket::CounterMark made = counter.mark_since(*counter.purse, counting_of(take));
  if (take.cost != Tokens{}) {
    const QuotaKey quota{table.head, policy, key, counter, shard.buckets.version(), bug_};
    answer.overdraft = quota.count(reservations_, take.cost, counting_of(take),
                                   take.reserve && take.call.number != 0, made);
    counter.group = CounterTables::group_of(policy.name);
    shard.counters.count(table.head.limit, key, counter, take.key_text, shard.wall_ms);
    const Tokens left =
        policy.blocked() ? Tokens{} : counter.left(policy, table.head.age_of(counter));
    // Credit may have hidden a debt, and an admission tells of none.
    answer.remaining = answer.admitted ? std::max(Tokens{}, left) : left;
    // A wait of zero tells the node that a blocked key's charge is counted.
    answer.retry_after = policy.blocked() ? base::Duration::zero() : answer.retry_after;
  }
  remember_take(take, take.ledger, made, answer, shard);
  return answer;
}

Settled StrictLimits::settle_counted(const StrictSettle& settle, const LedgerId& id,
                                     const Context& shard) {
  const CounterTables::Table& table = *shard.counters.counting(id.limit);
  bucket::Counter counter = counter_to_change(table, id.key, shard);
  const Settled told = reservations_.settle(settle.id, settle.actual,
                                            shard.catalog.declared(id.limit)->spec, counter);
  shard.counters.count(id.limit, id.key, counter, {}, shard.wall_ms);
  return told;
}

std::optional<bucket::CounterMark> mark_at(const CounterTableRecord& table,
                                           const bucket::Counter& counter, ShardTime taken) {
  // The key may have come from a calendar whose window began at another time.
  bool may_have_moved = false;
  for (std::uint16_t id = 0; id < table.calendars() && taken <= table.moved_at; ++id) {
    may_have_moved = may_have_moved || taken <= table.logged(id).since;
  }
  if (taken <= table.epoch_since || may_have_moved) {
    return std::nullopt;
  }
  bucket::CounterMark made = counter.mark();
  made.period -= taken <= table.logged(counter.calendar).since ? 1 : 0;
  made.resets = taken <= table.reset_at ? 0 : made.resets;
  return made;
}

Settled StrictLimits::give_back_counted(const StrictSettle& settle, ShardTime taken,
                                        const Context& shard) {
  const CounterTables::Table& table = *shard.counters.counting(settle.ledger.limit);
  const CounterTableRecord& head = table.head;
  if (!mark_at(head, {}, taken)) {
    return {};
  }
  bucket::Counter counter = counter_to_change(table, settle.ledger.key, shard);
  bucket::CounterMark made = mark_at(head, counter, taken).value_or(bucket::CounterMark());
  made.drawn = ids_.find(settle.id)->drawn;
  const Tokens refund = std::min(settle.cost, counter.refundable(made, counter.refunds(made)));
  counter.settle(made, -settle.cost, refund);
  shard.counters.put(head.limit, settle.ledger.key, counter);
  return {.conflict = false, .refunded = refund};
}

}  // namespace brigade::node
