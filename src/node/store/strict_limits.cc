#include "node/store/strict_limits.h"

#include <algorithm>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/features/quotas/store/quota_log.h"
#include "node/store/limit_tables.h"

namespace brigade::node {

namespace {

// The bucket's level, but not lower than `debt` below zero.
Tokens strict_level(const StrictLimits::View& shard, const LedgerId& id, Tokens debt = {}) {
  return std::max(-debt, shard.buckets.level(id, shard.now));
}

StrictTake trial_of(StrictTake take) {
  take.peek = true;
  return take;
}

}  // namespace

void StrictLimits::expire(std::size_t takes, const MetaRecord& meta) {
  forget_old_ids(takes, meta);
  reservations_.expire(meta.stamp);
}

Outcome StrictLimits::apply(const StrictBatch& batch, const Context& shard) {
  if (batch.ids_kept > 0 && ids_.count() > batch.ids_kept) {
    const ShardTime later = shard.now + RequestIds::kWindow - Reservations::kLeastWindow;
    const std::size_t most = std::min(ids_.count() - batch.ids_kept, Reservations::kTrimmedMax);
    drop_ids(later, most);
  }
  reservations_.trim(batch.reservations_kept, shard.now);
  keep_reservations();
  Outcome outcome;
  outcome.answers.reserve(batch.takes.size());
  for (const StrictTake& take : batch.takes) {
    ids_.prefetch(take.id);
  }
  for (std::span<const StrictTake> rest = batch.takes; !rest.empty();) {
    const auto last =
        std::ranges::find(rest.begin(), rest.end() - 1, false, &StrictTake::joins_next);
    if (last == rest.begin()) {
      outcome.answers.push_back(decide(*last, shard));
    } else {
      decide_jointly({rest.begin(), last + 1}, shard, outcome.answers);
    }
    rest = {last + 1, rest.end()};
  }
  outcome.settled.reserve(batch.settles.size());
  for (const StrictSettle& settle : batch.settles) {
    outcome.settled.push_back(apply(settle, shard));
  }
  return outcome;
}

// After a pause all of them are too old at once: no entry is to hold up all replicas for that.
void StrictLimits::forget_old_ids(std::size_t takes, const MetaRecord& meta) {
  const std::size_t most = meta.version >= kFreshWindowVersion ? 1024 + 8 * takes : SIZE_MAX;
  drop_ids(meta.stamp, most);
}

void StrictLimits::drop_ids(ShardTime now, std::size_t most) {
  for (const StrictIdRecord& old : ids_.take_old(now, most)) {
    doubt_calls(old.applied);
    id_writes_.drop(old);
  }
}

void StrictLimits::put(const StrictIdRecord& record) {
  const auto before = ids_.find(record.id);
  if (before && before->applied != record.applied) {
    ids_.erase(record.id);
    id_writes_.drop(*before);
  }
  if (!ids_.add(record)) {
    ids_.update(record);
  }
  id_writes_.touch(record);
}

void StrictLimits::remember(const std::vector<WaitedCall>& calls, const MetaRecord& meta) {
  if (!calls.empty()) {
    forget_old_ids(calls.size(), meta);
  }
  for (const WaitedCall& call : calls) {
    const base::Duration age = std::max(base::Duration::zero(), meta.stamp - call.counted);
    put({.id = call.id,
         .applied = meta.stamp,
         .remaining = {},
         .drawn = call.drawn,
         .call = call.number,
         .cost = call.cost,
         .end = {.by = call.end, .only_use = call.only_use, .age = age}});
  }
}

std::optional<WaitedCall> StrictLimits::waited_call(const KeyHash& id) const {
  const std::optional<StrictIdRecord> one = ids_.find(id);
  if (!one) {
    return std::nullopt;
  }
  return WaitedCall{.id = id,
                    .number = one->call,
                    .end = one->end.by,
                    .cost = one->cost,
                    .drawn = one->drawn,
                    .only_use = one->end.only_use,
                    .counted = one->applied - one->end.age};
}

bool StrictLimits::has_admitted(const KeyHash& id) const {
  if (const Reservation* const open = reservations_.find(id)) {
    return open->held() > Tokens{} || open->call.number != 0;
  }
  const auto seen = ids_.find(id);
  return seen && !seen->end.is_void();
}

std::uint64_t StrictLimits::call_of(const KeyHash& id) const {
  const Reservation* const open = reservations_.find(id);
  return open != nullptr ? open->call.number : ids_.find(id).value_or(StrictIdRecord()).call;
}

void StrictLimits::remember_reset(const KeyHash& id, const MetaRecord& meta) {
  forget_old_ids(0, meta);
  const StrictIdRecord done{.id = id, .applied = meta.stamp, .remaining = {}};
  ids_.add(done);
  id_writes_.touch(done);
}

void StrictLimits::remember(const StrictIdRecord& id) {
  if (ids_.add(id)) {
    id_writes_.touch(id);
  }
}

void StrictLimits::forget_ids(std::size_t most, ShardTime now) {
  drop_ids(now + 2 * RequestIds::kWindow, most);
  doubt_calls(now);  // a backup has the use of calls, and not their names
}

std::optional<StrictAnswer> StrictLimits::taken_before(const StrictTake& take,
                                                       const Context& shard) {
  if (auto again = QuotaLog(*this, shard).repeat(take)) {
    return again;
  }
  const Reservation* one = reservations_.find(take.id);
  const bool called_off = one != nullptr && one->is_called_off();
  if (called_off && (one->holder == 0 || one->holder == take.holder)) {
    COVERED("an acquire that was called off is not charged any more");
    return StrictAnswer{.applied = Applied::kDone, .is_late = true};
  }
  if (called_off) {
    reservations_.forget(take.id);  // the id is free for others
  } else if (one != nullptr) {
    const bool own = reservations_.repeat(take.id, take.holder);
    return StrictAnswer{.applied = own ? Applied::kDone : Applied::kDuplicate,
                        .admitted = true,
                        .remaining = one->remaining};
  }
  if (const auto seen = ids_.find(take.id); seen && seen->call == 0) {
    return StrictAnswer{.applied = Applied::kDuplicate,
                        .admitted = seen->remaining >= Tokens{} && !seen->refused,
                        .remaining = seen->remaining,
                        .overdraft = seen->overdraft};
  }
  return std::nullopt;
}

StrictAnswer answer_under(const bucket::LimitSpec& policy, const StrictTake& take) {
  StrictAnswer answer{.applied = Applied::kDone};
  if (policy.name != take.ledger.limit) {
    answer.own = {.rate = policy.rate, .size = policy.burst};
  }
  return answer;
}

std::optional<StrictAnswer> StrictLimits::decline(const StrictTake& take,
                                                  const KeyEngine& found) const {
  if (found.policy == nullptr || take.cost < Tokens{} || take.floor < Tokens{}) {
    return StrictAnswer{.applied = Applied::kRefused};
  }
  // The limit has changed since the leader queued the take.
  if (found.engine == Engine::kOwnedBucket || found.engine == Engine::kOwnedCounter ||
      (take.only_counts && found.engine != Engine::kStrictCounter) ||
      (lacks_text(found.policy, take.key_text) && bug_ != Bug::kMatchedWithoutText)) {
    return StrictAnswer{.applied = Applied::kNotStrict};
  }
  return std::nullopt;
}

bool StrictLimits::has_room(const StrictTake& take, const bucket::LimitSpec& spec,
                            const LoggedBuckets::Limit& table, const View& shard) const {
  const auto max_keys = static_cast<std::size_t>(spec.max_keys);
  // All keys of a window share its room, so those with a plan or terms do not need any.
  const bool is_customer = spec.sliding && shard.catalog.key_limits().record(take.ledger.key);
  if (spec.sliding &&
      (take.no_room || !windows_.has_room(take.ledger, is_customer ? SIZE_MAX : max_keys))) {
    return false;
  }
  return table.keys.contains(take.ledger.key) ||
         (!take.no_room && shard.buckets.has_room(table, max_keys));
}

StrictLimits::Judged StrictLimits::judge(const StrictTake& take, const bucket::LimitSpec& spec,
                                         const View& shard) const {
  StrictAnswer answer = answer_under(spec, take);
  if (spec.blocked() || take.report) {
    answer.retry_after = base::Duration::max();
    return {answer};
  }
  const LedgerId id{.limit = spec.name, .key = take.ledger.key};
  const LoggedBuckets::Limit* known = shard.buckets.find(spec.name, id.key);
  if (known == nullptr || shard.ledgers.outstanding(spec) || needs_counters(spec, shard.counters)) {
    return {{.applied = Applied::kNotYet}};
  }
  const Tokens in_bucket = strict_level(shard, id, spec.debt());
  const bucket::SlidingLog* const window =
      spec.sliding && bug_ != Bug::kWindowUnchecked ? &windows_.log_of(id.key) : nullptr;
  const Duration length = window != nullptr ? bucket::sliding_length(spec) : Duration::zero();
  const Tokens level = window != nullptr ? std::clamp(spec.burst - window->used(length, shard.now),
                                                      -spec.debt(), in_bucket)
                                         : in_bucket;
  answer.remaining = level;
  if (!has_room(take, spec, *known, shard)) {
    answer.applied = Applied::kNoRoom;
    return {answer};
  }
  const Tokens floor = take.floor_in(spec);
  const Tokens needed = spec.needed(take.cost) + floor;
  const Tokens usable = bug_ == Bug::kAdmittedInDebt ? level + spec.debt() : level;
  answer.admitted = needed == floor || usable >= needed;
  if (!answer.admitted && !take.charge) {
    // The key may be deeper in debt than its limit allows now.
    const Tokens lowest = std::min(in_bucket, shard.buckets.level(id, shard.now));
    answer.retry_after =
        needed > spec.burst ? base::Duration::max() : spec.steady_rate().time_for(needed - lowest);
    if (window != nullptr && needed <= spec.burst) {
      answer.retry_after =
          std::max(answer.retry_after, window->wait(spec.burst - needed, length, shard.now));
    }
    return {answer};
  }
  return {.answer = answer, .has_effect = !take.peek};
}

std::optional<StrictAnswer> StrictLimits::preview(const StrictTake& take, const View& shard) const {
  const KeyEngine found =
      engine_of(shard.catalog, shard.counters, take.ledger, take.key_text, take.only_counts);
  if (take.charge || take.only_counts || take.no_room || decline(take, found)) {
    return std::nullopt;
  }
  const bucket::LimitSpec& spec = found.policy->spec;
  const KeyHash& key = take.ledger.key;
  Judged judged{.answer = {}, .has_effect = true};
  switch (found.engine) {
    case Engine::kStrictCounter:
      judged = QuotaLog::preview(take, found, *this, shard).value_or(judged);
      break;
    case Engine::kStrictBucket:
      if (spec.blocked() || shard.buckets.left_behind(spec.name, key, shard.now).empty()) {
        judged = judge(take, spec, shard);
      }
      break;
    case Engine::kStrictOldQuota:
      judged = spec.blocked() ? judge(take, spec, shard) : judged;
      break;
    case Engine::kOwnedBucket:
    case Engine::kOwnedCounter:
      break;
  }
  const Applied applied = judged.answer.applied;
  if (judged.has_effect || applied == Applied::kNotYet || applied == Applied::kNoRoom ||
      (!take.peek && (reservations_.find(take.id) != nullptr || ids_.find(take.id)))) {
    return std::nullopt;
  }
  return judged.answer;
}

bool StrictLimits::preview(std::span<const StrictTake> takes, const View& shard,
                           std::vector<StrictAnswer>& answers) const {
  const std::size_t before = answers.size();
  for (const StrictTake& take : takes) {
    std::optional<StrictAnswer> answer = preview(take, shard);
    if (!answer && takes.size() > 1) {
      answer = preview(trial_of(take), shard);
      if (!answer || !answer->admitted) {
        break;
      }
      answer->spared = true;
    }
    if (!answer) {
      break;
    }
    answers.push_back(*answer);
  }
  const auto added = std::span(answers).subspan(before);
  const bool is_known =
      added.size() == takes.size() && (std::ranges::none_of(added, &StrictAnswer::spared) ||
                                       !std::ranges::all_of(added, &StrictAnswer::admitted));
  answers.resize(is_known ? answers.size() : before);
  return is_known;
}

// A take whose trial is refused is still decided: it may give a notice, or repeat an admission. One
// whose trial is admitted can yet be refused for its id, and then its node cancels the others.
void StrictLimits::decide_jointly(std::span<const StrictTake> takes, const Context& shard,
                                  std::vector<StrictAnswer>& answers) {
  bool is_refused = false;
  for (const StrictTake& take : takes) {
    StrictAnswer& answer = answers.emplace_back(decide(trial_of(take), shard));
    answer.spared = answer.admitted;
    if (!answer.spared) {
      answer = decide(take, shard);
      is_refused = is_refused || !answer.admitted;
    }
  }
  if (is_refused) {
    COVERED("the log spares the other takes of a refused request");
    return;
  }
  const auto added = std::span(answers).last(takes.size());
  for (std::size_t i = 0; i < takes.size(); ++i) {
    if (added[i].spared) {
      added[i] = decide(takes[i], shard);
    }
  }
}

StrictAnswer StrictLimits::decide(const StrictTake& take, const Context& shard) {
  const KeyEngine found =
      engine_of(shard.catalog, shard.counters, take.ledger, take.key_text, take.only_counts);
  if (const auto declined = decline(take, found)) {
    return *declined;
  }
  const bucket::LimitSpec& spec = found.policy->spec;
  if (auto before = take.peek || take.report ? std::nullopt : taken_before(take, shard)) {
    before->own = answer_under(spec, take).own;
    const bool awaits_window = found.table != nullptr && !before->admitted && !spec.blocked();
    before->retry_after =
        awaits_window ? base::Duration::max() : spec.steady_rate().time_for(-before->remaining);
    return *before;
  }
  switch (found.engine) {
    case Engine::kStrictCounter:
      return QuotaLog(*this, shard).decide(take, found);
    case Engine::kStrictBucket:
    case Engine::kStrictOldQuota:
      break;
    case Engine::kOwnedBucket:
    case Engine::kOwnedCounter:
      return {.applied = Applied::kNotStrict};
  }
  auto [answer, has_effect] = take_tokens(take, spec, shard);
  if (has_effect) {
    remember_take(take, {.limit = spec.name, .key = take.ledger.key}, {}, answer, shard);
  }
  return answer;
}

StrictLimits::Judged StrictLimits::take_tokens(const StrictTake& take,
                                               const bucket::LimitSpec& spec,
                                               const Context& shard) {
  const KeyHash& key = take.ledger.key;
  if (!spec.blocked() && !take.report) {
    for (const std::string& table : shard.buckets.left_behind(spec.name, key, shard.now)) {
      LimitTables({shard.catalog, shard.buckets, *this, shard.now, bug_}, table)
          .move_key({.limit = table, .key = key}, spec);
    }
  }
  if (spec.sliding && shard.buckets.version() >= kRealCostVersion &&
      !windows_.has_room(take.ledger, static_cast<std::size_t>(spec.max_keys))) {
    // The window may have been shortened since its keys last came.
    if (const auto first = first_to_leave(take.ledger, shard.catalog);
        first && first->at <= shard.now) {
      windows_.reset(first->key);
    }
  }
  Judged judged = judge(take, spec, shard.view());
  if (judged.has_effect) {
    charge(take, spec, judged.answer, shard);
  }
  return judged;
}

std::optional<SlidingWindows::Leaving> StrictLimits::first_to_leave(
    const LedgerId& from, const LimitCatalog& catalog) const {
  const auto length_of = [](const ConfigRecord* policy) {
    const bool slides = policy != nullptr && policy->spec.sliding && !policy->spec.blocked();
    return slides ? bucket::sliding_length(policy->spec) : Duration::zero();
  };
  Duration longest = length_of(catalog.limit(from.limit));
  for (const ConfigRecord& group : catalog.key_groups().of(from.limit)) {
    longest = std::max(longest, length_of(&group));
  }
  return windows_.first_to_leave(from, [&](const KeyHash& key) {
    // A blocked key gets its former terms back, so its entries last as long as they were given.
    const ConfigRecord* const own = catalog.key_limits().find(key);
    const Duration length = own != nullptr ? length_of(own) : longest;
    return length > Duration::zero() ? length : Duration::max();
  });
}

// `answer` says whether the take is admitted, and has the level before it.
void StrictLimits::charge(const StrictTake& take, const bucket::LimitSpec& spec,
                          StrictAnswer& answer, const Context& shard) {
  const LedgerId id{.limit = spec.name, .key = take.ledger.key};
  const Tokens level = answer.remaining;
  StrictRefundsRecord refunds = cut_refundable(id, spec.burst, shard);
  const Tokens cost = std::min(take.cost, level + spec.debt());
  shard.buckets.use(id, cost, spec.debt(), static_cast<std::size_t>(spec.max_keys), shard.now);
  QuotaRecords(shard.buckets, shard.counters).name(id, take.key_text);
  if (spec.sliding) {
    const Duration length = bucket::sliding_length(spec);
    const bool is_exact = shard.buckets.version() < kRealCostVersion ||
                          windows_.log_of(id.key).has_room_for_exact_times(spec.burst);
    windows_.add(take.ledger, {.at = is_exact ? shard.now : bucket::sliding_step(shard.now, length),
                               .length = length,
                               .cost = cost});
  }
  // A cost of 0 is admitted in debt too, and the record of an admission tells of none.
  answer.remaining = answer.admitted ? std::max(Tokens{}, level - cost) : level - cost;
  if (!answer.admitted) {
    answer.overdraft = take.cost - cost;
    answer.retry_after =
        spec.steady_rate().time_for(spec.needed({}) + take.floor_in(spec) - answer.remaining);
  }
  if (!take.reserve && !is_clients(take.id) && take.cost > Tokens{} && !take.charge) {
    refunds.newer.amount += take.cost;
    refunds_.put(refunds);
  }
}

void StrictLimits::remember_take(const StrictTake& take, const LedgerId& id,
                                 const bucket::CounterMark& mark, StrictAnswer& answer,
                                 const Context& shard) {
  const CallName call = mark.period != 0 ? take.call : CallName();
  answer.call = call.number;
  if (take.reserve) {
    if (shard.buckets.version() >= kCallsVersion) {
      QuotaLog(*this, shard).make_room();
    }
    reservations_.add({.id = take.id,
                       .bucket = id,
                       .since = shard.now,
                       .reserved = take.cost,
                       .remaining = answer.remaining,
                       .refundable = take.cost,
                       .holder = take.holder,
                       .counted = mark,
                       .call = call,
                       .key_text = call.number != 0 ? take.key_text : std::string(),
                       .is_hold = take.is_hold});
    return;
  }
  StrictIdRecord taken{.id = take.id, .applied = shard.now, .remaining = answer.remaining};
  if (shard.buckets.version() >= kCountersVersion) {
    taken.refused = !answer.admitted && answer.remaining >= Tokens{};
    taken.overdraft = answer.overdraft;
    taken.drawn = mark.drawn;
  }
  if (call.number != 0) {
    taken.call = call.number;
    taken.cost = take.cost;
    taken.end.only_use = mark.only_use;
  }
  put(taken);
}

// ---- what may come back ----

std::optional<StrictRefundsRecord> StrictLimits::refunds_of(const LedgerId& id,
                                                            const Context& shard) const {
  return refunds_.find(id, StrictRefunds::oldest(shard.buckets.version(), shard.now));
}

void StrictLimits::move_bucket(const LedgerId& from, const LedgerId& to) {
  refunds_.forget(from);
  reservations_.move(from, to);
}

void StrictLimits::end_refunds(const LedgerId& id) {
  refunds_.forget(id);
  reservations_.cut(id.limit, id.key, Tokens{});
}

void StrictLimits::follow_move(const LedgerId& from, const LedgerId& to, Tokens spent) {
  // Reservations from an earlier stay in the new table must not refund what the key brings.
  end_refunds(to);
  reservations_.cut(from.limit, from.key, spent);
  move_bucket(from, to);
}

// All at once: there may be many reservations, and many limits that go together.
void StrictLimits::forget_limits(const std::set<std::string>& limits) {
  if (limits.empty()) {
    return;
  }
  reservations_.forget_limits([&](const std::string& name) { return limits.contains(name); });
  refunds_.forget_limits(limits);
}

// Level and all that is refundable must fit into the bucket (reservations.h), so before each change
// minting eats into it. Acquires without reservation are kept together: any of them may give back
// out of what is left of all, as long as nothing was eaten between them. Those after that are the
// newer ones, and when they are eaten from too, nothing of the older ones is left.
StrictRefundsRecord StrictLimits::cut_refundable(const LedgerId& id, Tokens burst,
                                                 const Context& shard) {
  const Refundable none{.from = shard.now, .amount = {}};
  StrictRefundsRecord refunds =
      refunds_of(id, shard).value_or(StrictRefundsRecord{.id = id, .older = none, .newer = none});
  // The ids of the older ones are gone by then, and StrictRefunds::oldest() relies on this.
  if (shard.buckets.version() >= kShortRefundsVersion &&
      refunds.newer.from + RequestIds::kWindow < shard.now) {
    refunds.older = std::exchange(refunds.newer, none);
  }
  const Tokens level = strict_level(shard.view(), id);
  Tokens over = level + refunds.older.amount + refunds.newer.amount +
                reservations_.refundable(id.limit, id.key) - burst;
  if (over <= Tokens{}) {
    return refunds;
  }
  const Tokens eaten = std::min(over, refunds.older.amount);
  refunds.older.amount -= eaten;
  over -= eaten;
  if (over > Tokens{}) {
    refunds.older = {.from = refunds.newer.from,
                     .amount = std::max(Tokens{}, refunds.newer.amount - over)};
    refunds.newer = none;
    reservations_.cut(id.limit, id.key, burst - level);
  }
  refunds_.put(refunds);
  return refunds;
}

// ---- records ----

void StrictLimits::keep_reservations() {
  for (const Reservations::Change& change : reservations_.take_changes()) {
    if (change.dropped) {
      const Reservation& gone = change.reservation;
      doubt_calls(gone.call.number != 0 && !gone.settled && !change.goes_on ? gone.since
                                                                            : ShardTime{0});
      reservation_writes_.drop(change.reservation);
    } else {
      reservation_writes_.touch(change.reservation);
    }
  }
}

void StrictLimits::take_writes(const Codec& codec, std::vector<RecordWrite>& writes) {
  refunds_.writes().take(codec, writes);
  id_writes_.take(codec, writes);
  reservation_writes_.take(codec, writes);
}

bool StrictLimits::restore(const StrictIdRecord& record) {
  const auto older = ids_.find(record.id);
  if (!older) {
    return ids_.add(record);
  }
  // Storage may still have what was forgotten of an id that was used again since.
  COVERED("an id has two records in storage");
  id_writes_.drop(*older);
  ids_.replace(record);
  return older->applied < record.applied;
}

bool StrictLimits::restore(const Reservation& record) {
  const bool added = consistent(record) && reservations_.add(record);
  (void)reservations_.take_changes();  // storage has it
  return added;
}

void StrictLimits::check_invariants() const {
  ids_.check_invariants();
  reservations_.check_invariants();
}

}  // namespace brigade::node
