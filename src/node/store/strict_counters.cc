// How the log decides and settles a strict limit that has counters (protocol 6.7, 6.13).
#include "node/store/counter_conversion.h"
#include "node/store/strict_limits.h"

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

// The leader adds the wait, which needs its clock.
void StrictLimits::count(const StrictTake& take, const bucket::LimitSpec& policy,
                         StrictAnswer& answer, const Context& shard) {
  const CounterTables::Table& table = *shard.counters.counting(take.ledger.limit);
  const KeyHash& key = take.ledger.key;
  bucket::Counter counter = counter_to_change(table, key, shard);
  const bucket::CounterAge& age = table.head.age_of(counter);
  const base::Boxed<bucket::Purse> purse = counter.purse;
  const auto left = [&] { return policy.blocked() ? Tokens{} : counter.left(policy, age); };
  const bool looks = take.peek || take.cost == Tokens{};
  answer.remaining = left();
  answer.admitted = take.only_counts || counter.fits(policy, age, take.cost, take.floor_in(policy));
  answer.retry_after = answer.admitted ? base::Duration::zero() : base::Duration::max();
  if (!answer.admitted && (looks || !take.charge)) {
    if (!looks && counter.notice_refusal(policy, age, take.cost)) {
      shard.counters.count(table.head.limit, key, counter, take.key_text, shard.wall_ms);
    }
    return;
  }
  const bool known = !counter.is_blank() || shard.catalog.key_limits().record(key) != nullptr;
  if (counter.group == 0 && counter.calendar == 0 &&
      ((take.no_room && counter.is_blank()) ||
       !shard.counters.has_room(table, {.policy = policy, .known = known}))) {
    answer.applied = Applied::kNoRoom;
    answer.admitted = false;
    return;
  }
  if (!looks) {
    answer.overdraft = counter.count(policy, age, take.cost, counting_of(take));
    counter.group = CounterTables::group_of(policy.name);
    shard.counters.count(table.head.limit, key, counter, take.key_text, shard.wall_ms);
    // Credit may have hidden a debt, and an admission tells of none.
    answer.remaining = answer.admitted ? std::max(Tokens{}, left()) : left();
    // A wait of zero tells the node that a blocked key's charge is counted.
    answer.retry_after = policy.blocked() ? base::Duration::zero() : answer.retry_after;
  }
  if (!take.peek) {
    remember_take(take, take.ledger, counter.mark_since(*purse, counting_of(take)), answer, shard);
  }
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

// A request without a reservation has no mark, so the times of the table say what it would be.
Settled StrictLimits::give_back_counted(const StrictSettle& settle, ShardTime taken,
                                        const Context& shard) {
  const CounterTables::Table& table = *shard.counters.counting(settle.ledger.limit);
  const CounterTableRecord& head = table.head;
  // The key may have come from a calendar whose window began at another time.
  bool may_have_moved = false;
  for (std::uint16_t id = 0; id < head.calendars() && taken <= head.moved_at; ++id) {
    may_have_moved = may_have_moved || taken <= head.logged(id).since;
  }
  if (taken <= head.epoch_since || may_have_moved) {
    return {};
  }
  bucket::Counter counter = counter_to_change(table, settle.ledger.key, shard);
  bucket::CounterMark made = counter.mark();
  made.period -= taken <= head.logged(counter.calendar).since ? 1 : 0;
  made.resets = taken <= head.reset_at ? 0 : made.resets;
  made.drawn = ids_.find(settle.id)->drawn;
  const Tokens refund = std::min(settle.cost, counter.refundable(made, counter.refunds(made)));
  counter.settle(made, -settle.cost, refund);
  shard.counters.put(head.limit, settle.ledger.key, counter);
  return {.conflict = false, .refunded = refund};
}

}  // namespace brigade::node
