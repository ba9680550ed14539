#include "node/features/quotas/store/quota_log.h"

#include <algorithm>

#include "node/features/quotas/store/counter_conversion.h"
#include "node/features/quotas/store/strict_calls.h"
#include "node/types/quota_calls.h"

namespace brigade::node {

bool needs_counters(const bucket::LimitSpec& policy, const CounterTables& counters) {
  return policy.overage > Tokens{} ||
         (policy.has_windows() && counters.find(TableId(policy.name).limit()) != nullptr);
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

namespace {

// `counter` is a copy of the key's, and gets a refusal's notice. The leader adds the wait, which
// needs its clock.
StrictLimits::Judged judge_counter(const StrictTake& take, const KeyEngine& found,
                                   bucket::Counter& counter, const StrictLimits& strict,
                                   const StrictLimits::View& shard) {
  const bucket::LimitSpec& policy = found.policy->spec;
  const CounterTableRecord& head = found.table->head;
  const bucket::CounterAge& age = head.age_of(counter);
  StrictAnswer answer = answer_under(policy, take);
  answer.remaining = policy.blocked() ? Tokens{} : counter.left(policy, age);
  answer.extra = counter.purse->extra(policy.overage);
  if (take.peek && take.call.number != 0 && strict.has_admitted(take.id)) {
    answer.applied = Applied::kDuplicate;
    answer.admitted = true;
    return {answer};
  }
  answer.admitted = take.only_counts || counter.fits(policy, age, take.cost, take.floor_in(policy));
  answer.retry_after = answer.admitted ? base::Duration::zero() : base::Duration::max();
  if (const bool looks = take.peek || take.cost == Tokens{};
      !answer.admitted && (looks || !take.charge)) {
    const QuotaKey quota{head,        policy, take.ledger.key, counter, shard.buckets.version(),
                         strict.bug()};
    return {.answer = answer,
            .has_effect = !looks && quota.bill(strict.reservations()).notice_refusal(take.cost)};
  }
  if (!has_place(take, policy, counter, shard)) {
    answer.applied = Applied::kNoRoom;
    answer.admitted = false;
    return {answer};
  }
  return {.answer = answer, .has_effect = !take.peek};
}

// Whether the take was made before the limit's `per` changed.
bool is_of_other_shape(const StrictTake& take, const KeyEngine& found) {
  return found.policy->spec.per_key == KeySpace::is_whole(take.ledger.key);
}

}  // namespace

// ---- decisions ----

std::optional<StrictLimits::Judged> QuotaLog::preview(const StrictTake& take,
                                                      const KeyEngine& found,
                                                      const StrictLimits& strict,
                                                      const StrictLimits::View& shard) {
  if (found.table->is_converting() || is_of_other_shape(take, found)) {
    return std::nullopt;
  }
  bucket::Counter counter = found.table->stored(take.ledger.key);
  const StrictLimits::Judged judged = judge_counter(take, found, counter, strict, shard);
  const bool is_new =
      judged.answer.admitted && judged.answer.applied == Applied::kDone && counter.group == 0;
  // Only the log gives away the places beyond `max_keys`.
  if (is_new && !shard.counters.has_room(*found.table, {.policy = found.policy->spec})) {
    return std::nullopt;
  }
  return judged;
}

StrictAnswer QuotaLog::decide(const StrictTake& take, const KeyEngine& found) {
  const bucket::LimitSpec& policy = found.policy->spec;
  if (is_of_other_shape(take, found)) {
    return {.applied = Applied::kNotYet};
  }
  if (take.report) {
    StrictAnswer answer = answer_under(policy, take);
    StrictCalls(strict_, shard_).report(take, policy, answer);
    return answer;
  }
  const CounterTables::Table& table = *found.table;
  const KeyHash& key = take.ledger.key;
  bucket::Counter counter = CounterConversion(strict_, shard_).counter_to_change(table, key);
  auto [answer, has_effect] = judge_counter(take, found, counter, strict_, shard_.view());
  if (!has_effect) {
    return answer;
  }
  if (!answer.admitted && !take.charge) {  // its refusal has given a notice
    shard_.counters.count(table.head.limit, key, counter, take.key_text, shard_.wall_ms);
    return answer;
  }
  bucket::CounterMark made = counter.mark_since(*counter.purse, counting_of(take));
  if (take.cost != Tokens{}) {
    const QuotaKey quota{table.head, policy, key, counter, shard_.buckets.version(), strict_.bug()};
    answer.overdraft = quota.count(strict_.reservations(), take.cost, counting_of(take),
                                   take.reserve && take.call.number != 0, made);
    counter.group = CounterTables::group_of(policy.name);
    shard_.counters.count(table.head.limit, key, counter, take.key_text, shard_.wall_ms);
    const Tokens left =
        policy.blocked() ? Tokens{} : counter.left(policy, table.head.age_of(counter));
    // Credit may have hidden a debt, and an admission tells of none.
    answer.remaining = answer.admitted ? std::max(Tokens{}, left) : left;
    // A wait of zero tells the node that a blocked key's charge is counted.
    answer.retry_after = policy.blocked() ? base::Duration::zero() : answer.retry_after;
  }
  strict_.remember_take(take, take.ledger, made, answer, shard_);
  return answer;
}

std::optional<StrictAnswer> QuotaLog::repeat(const StrictTake& take) {
  return StrictCalls(strict_, shard_).repeat(take);
}

void QuotaLog::make_room() {
  StrictCalls(strict_, shard_).make_room();
}

// ---- settlements ----

std::optional<Settled> QuotaLog::settle_call(const StrictSettle& settle) {
  return StrictCalls(strict_, shard_).settle(settle);
}

std::optional<Settled> QuotaLog::settle(const StrictSettle& settle, const LedgerId& id) {
  const CounterTables::Table* const table = shard_.counters.counting(id.limit);
  if (table == nullptr) {
    return std::nullopt;
  }
  bucket::Counter counter = CounterConversion(strict_, shard_).counter_to_change(*table, id.key);
  Settled told = strict_.reservations().settle(settle.id, settle.actual,
                                               shard_.catalog.declared(id.limit)->spec, counter);
  shard_.counters.count(id.limit, id.key, counter, {}, shard_.wall_ms);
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

std::optional<Settled> QuotaLog::give_back(const StrictSettle& settle,
                                           std::optional<ShardTime> taken) {
  const CounterTables::Table* const table = shard_.counters.counting(settle.ledger.limit);
  if (table == nullptr) {
    return std::nullopt;
  }
  const CounterTableRecord& head = table->head;
  if (!taken || !mark_at(head, {}, *taken)) {
    return Settled();
  }
  bucket::Counter counter =
      CounterConversion(strict_, shard_).counter_to_change(*table, settle.ledger.key);
  bucket::CounterMark made = mark_at(head, counter, *taken).value_or(bucket::CounterMark());
  made.drawn = strict_.ids().find(settle.id).value_or(StrictIdRecord()).drawn;
  const Tokens refund = std::min(settle.cost, counter.refundable(made, counter.refunds(made)));
  counter.settle(made, -settle.cost, refund);
  shard_.counters.put(head.limit, settle.ledger.key, counter);
  return Settled{.conflict = false, .refunded = refund};
}

// ---- what owners have counted ----

void QuotaLog::apply(const LogCounters& command, const MetaRecord& meta) {
  CounterTables& counters = shard_.counters;
  CounterConversion conversion(strict_, shard_);
  for (const CounterUpdate& update : command.updates) {
    const CounterTables::Table* const table = counters.find(update.limit);
    for (std::size_t i = 0; table != nullptr && i < update.keys.size(); ++i) {
      constexpr std::size_t kAhead = 4;
      table->keys.prefetch(update.keys[std::min(i + kAhead, update.keys.size() - 1)].key);
      const KeyCounter& one = update.keys[i];
      conversion.move(update.limit, one.key);
      counters.count(update.limit, one.key, one.counter, one.text, command.wall_ms);
    }
    counters.apply(update, shard_.now);
    strict_.remember(update.calls, meta);
  }
  work();
}

void QuotaLog::work() {
  CounterTables& counters = shard_.counters;
  CounterConversion conversion(strict_, shard_);
  for (std::size_t most = CounterTables::kLookedAt; most > 0 && !counters.passing().empty();
       most -= std::min<std::size_t>(most, 1)) {
    // Listings wait for conversions, so those go first.
    if (!counters.converting().empty()) {
      conversion.work(std::string(*counters.converting().begin()), most);
    } else {
      counters.tidy(std::string(*counters.passing().begin()), most);
    }
  }
}

}  // namespace brigade::node
