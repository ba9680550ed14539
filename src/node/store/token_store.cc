#include "node/store/token_store.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "node/store/limit_transitions.h"
#include "node/store/shard_restore.h"

namespace brigade::node {

TokenStore::TokenStore(ShardId shard, std::uint32_t shards, Bug bug)
    : shard_(shard),
      shards_(shards),
      bug_(bug),
      catalog_(shard, shards, bug),
      sessions_(bug),
      ledgers_(bug),
      buckets_(bug),
      counters_(bug),
      strict_(bug) {
  BRIGADE_CHECK(shards > 0 && shard.value() < shards);
}

base::Duration TokenStore::linger_of(Account account) const {
  const SessionRecord* session = sessions_.find(account);
  return session == nullptr ? base::Duration{0} : session->linger;
}

bool TokenStore::shares_outstanding(const std::string& limit) const {
  const ConfigRecord* config = catalog_.limit(limit);
  return config != nullptr && ledgers_.outstanding(config->spec);
}

std::optional<std::string> TokenStore::mistake_in(const Configure& command) const {
  auto conflict = bug_ == Bug::kLateRestoreStep && command.restore
                      ? std::nullopt
                      : conflict_with_restore(command, meta_);
  return conflict ? conflict : catalog_.mistake_in(command);
}

// A regional key's plan that ends within a window must wait for advances, which is too long.
bool TokenStore::awaits_plan(const std::string& limit, const KeyHash& key,
                             std::int64_t wall_ms) const {
  const CounterTables::Table* const table =
      key_limits().is_plan_due(key, wall_ms) ? counters_.counting(limit) : nullptr;
  if (table == nullptr || !catalog_.limit(limit)->spec.regional) {
    return table != nullptr;
  }
  const bucket::Calendar calendar =
      table->head.calendar(table->head.logged(table->calendar_of(key)));
  return std::ranges::any_of(key_limits().record(key)->by_hand, [&](const OverrideRule& one) {
    return (one.layer == KeyLayer::kNext || one.layer == KeyLayer::kPlan) && one.expires_ms > 0 &&
           one.expires_ms <= wall_ms &&
           calendar.at(one.expires_ms).number != calendar.at(one.expires_ms - 1).number;
  });
}

Outcome TokenStore::apply(std::uint64_t index, const Command& command) {
  Outcome outcome = std::visit([&](const auto& one) { return apply_one(index, one); }, command);
  strict_.keep_reservations();
  if (const ShardTime forgotten = strict_.take_forgotten();
      meta_.version >= kCallsVersion && forgotten > meta_.calls_forgotten) {
    meta_.calls_forgotten = forgotten;
    writes_.touch(meta_);
  }
  pace_.count_room(buckets_, catalog_);  // else a shard without spends would collect names
  return outcome;
}

std::vector<RecordWrite> TokenStore::take_writes(const Codec& codec) {
  std::vector<RecordWrite> taken;
  writes_.take(codec, taken);
  for (PendingWrites* part :
       {&catalog_.writes(), &sessions_.writes(), &ledgers_.writes(), &overrides_.writes(),
        &nodes_.writes(), &slot_marks_.writes(), &learned_.writes(), &bans_.writes()}) {
    part->take(codec, taken);
  }
  strict_.take_writes(codec, taken);
  if (bug_ != Bug::kWindowNotStored) {
    strict_.windows().writes().take(codec, taken);
  }
  if (bug_ != Bug::kNoticeNotStored) {
    counters_.notices().writes().take(codec, taken);
  }
  buckets_.take_writes(codec, taken);
  counters_.take_writes(codec, taken);
  return taken;
}

void TokenStore::advance(ShardTime stamp) {
  if (stamp > meta_.stamp) {
    const ShardTime before = std::exchange(meta_.stamp, stamp);
    if (meta_.version >= kAllowanceVersion) {
      sweep(SweepPace::for_time(before, stamp));
    }
    strict_.windows().sweep(stamp);
    writes_.touch(meta_);
  }
}

// ---- sessions and shares ----

Outcome TokenStore::apply_one(std::uint64_t index, const OpenSession& command) {
  if (auto rejection = sessions_.rejection(command, nodes_)) {
    return *std::move(rejection);
  }
  while (bug_ == Bug::kRestartFreesShare && sessions_.oldest_of(command.node) != nullptr) {
    end_session(sessions_.oldest_of(command.node)->account, {});
  }
  return {.account = sessions_.open(index, command)};
}

void TokenStore::end_session(Account account, const std::vector<ReturnedTokens>& returned) {
  ledgers_.release(account, returned, buckets_, meta_.stamp);
  sessions_.close(account);
}

Outcome TokenStore::apply_one(std::uint64_t, const ReturnSession& command) {
  advance(command.stamp);
  const SessionRecord* session = sessions_.find(command.account);
  if (session == nullptr) {
    return {.applied = Applied::kDuplicate};  // applied once by existence; void after a Reclaim
  }
  if (session->boot != command.boot) {
    return {.applied = Applied::kRefused};
  }
  end_session(command.account, command.returned);
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t, const ReclaimSession& command) {
  advance(command.stamp);
  if (sessions_.find(command.account) == nullptr) {
    return {.applied = Applied::kDuplicate};
  }
  end_session(command.account, bug_ == Bug::kReclaimGivesTokens
                                   ? ledgers_.full_shares(command.account)
                                   : std::vector<ReturnedTokens>());
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t index, const ChangeShares& command) {
  advance(command.stamp);
  Outcome outcome;
  outcome.changes.reserve(command.changes.size());
  for (const ShareChange& one : command.changes) {
    outcome.changes.push_back(
        ledgers_.change(index, one, sessions_, catalog_, buckets_, meta_.stamp));
  }
  return outcome;
}

// ---- limits and overrides ----

void TokenStore::note_deletions(const std::vector<std::string>& limits) {
  constexpr base::Duration kNodesHearWithin = base::seconds(2);
  std::erase_if(deleted_until_, [&](const auto& one) { return one.second <= meta_.stamp; });
  for (const std::string& limit : limits) {
    deleted_until_[limit] = meta_.stamp + kNodesHearWithin;
  }
}

Outcome TokenStore::apply_one(std::uint64_t index, const Configure& command) {
  advance(command.stamp);
  if (auto mistake = mistake_in(command)) {
    return {.applied = Applied::kRefused, .reason = *std::move(mistake)};
  }
  const bool lifted = lift_bans_reset_by(command);
  if (!command.counted.empty()) {
    note_returned(command.buckets, command.credits);  // before a conversion copies the losses
  }
  LimitTransitions transitions(meta_, catalog_, overrides_, ledgers_, buckets_, counters_, strict_,
                               bug_);
  Outcome outcome = transitions.apply(index, command);
  forget_texts_of_bans(command);
  note_deletions(command.dropped);
  if (command.keys.size() == 1 && resets_blocked_key(command.keys.front())) {
    // Also a repeated entry says so: the answer to the first may be lost.
    outcome.applied = Applied::kRefused;
    outcome.reason = std::string(lifted ? "its ban is lifted, but " : "") +
                     "it is blocked: a full bucket changes nothing";
  } else if (lifted && command.keys.size() == 1) {
    outcome.applied = Applied::kDone;  // also if the key has no bucket to refill
  }
  if (command.restore) {
    restore_bans(*command.restore);
    // Other keys that the transitions refuse are skipped, and the reason stays: their limit was
    // declared during the backup.
    const Applied applied =
        apply_restore(index, *command.restore,
                      {meta_, catalog_, overrides_, ledgers_, buckets_, counters_, strict_, bug_});
    outcome.applied = transitions.lacked_room() ? Applied::kRefused : applied;
    outcome.version = meta_.config_version;
    if (!transitions.lacked_room()) {
      outcome.reason = skipped_by(*command.restore, outcome.reason, buckets_);
    }
  }
  std::vector<std::string_view> declared;
  declared.reserve(command.limits.size());
  for (const bucket::LimitSpec& limit : command.limits) {
    declared.emplace_back(limit.name);
  }
  follow_declared(declared);
  note_returned(command.buckets, command.credits);
  if (!command.counted.empty()) {
    quotas().work();
  }
  learned_.follow(catalog_);
  bans_.follow(catalog_);
  sweep(SweepPace::full(meta_.version >= kManyLimitsVersion
                            ? command.limits.size() + transitions.deleted()
                            : buckets_.limits()));
  writes_.touch(meta_);
  return outcome;
}

Outcome TokenStore::apply_one(std::uint64_t, const SetOverride& command) {
  if (catalog_.declared(command.limit) == nullptr) {
    return {.applied = Applied::kRefused, .reason = "no such limit"};
  }
  overrides_.set(command);
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t, const ClearOverride& command) {
  return overrides_.clear(command) ? Outcome{} : Outcome{.applied = Applied::kDuplicate};
}

// ---- buckets ----

void TokenStore::begin_term() {
  quota_records().lose_leader(meta_.stamp, bug_);
}

void TokenStore::follow_declared(const std::vector<std::string_view>& declared, bool counts_use) {
  if (meta_.version >= kCustomersVersion && counts_use) {
    quota_records().follow_declared(declared, catalog_);
  }
  // Otherwise a replica that has restarted knows other rooms, and sweeps other keys.
  if (meta_.version >= kRecountedRoomVersion) {
    for (const std::string_view limit : declared) {
      pace_.recount_room(limit, buckets_, catalog_);
    }
  }
}

void TokenStore::note_returned(const std::vector<LimitBuckets>& buckets,
                               const std::vector<LimitCredits>& credits) {
  std::size_t keys = 0;
  for (const LimitBuckets& limit : buckets) {
    keys += limit.buckets.keys.size();
  }
  for (const LimitCredits& limit : credits) {
    keys += limit.keys.size();
  }
  if (keys >= Handover::kKeysMax) {
    quota_records().lose_unlisted(meta_.stamp);
  }
}

void TokenStore::sweep(const SweepPace::Budget& budget) {
  for (const LedgerId& key : buckets_.sweep(meta_.swept, budget, catalog_, meta_.stamp)) {
    strict_.refunds().forget(key);
  }
  strict_.refunds().sweep(StrictRefunds::oldest(meta_.version, meta_.stamp), budget.keys);
}

void TokenStore::sweep_buckets(std::size_t spends) {
  pace_.count_room(buckets_, catalog_);
  sweep(meta_.version >= kAllowanceVersion ? pace_.for_spends(spends, buckets_)
                                           : SweepPace::full(spends));
  writes_.touch(meta_);
}

bool TokenStore::spend_ahead(const AheadSpend& spend) {
  // A chunk from before a restore must not become credit on a restored key.
  const bool stale = spend.window == 0 && meta_.restore.unfinished();
  if (stale || has_counters(spend.ledger.limit) || !buckets_.spend_ahead(spend, catalog_, meta_)) {
    return false;
  }
  if (spend.window != 0) {
    tables_of(spend.ledger.limit).begin_window(spend.window);
  }
  return true;
}

Outcome TokenStore::apply_one(std::uint64_t, const SpendAhead& command) {
  advance(command.stamp);
  std::size_t spends = command.spends.size();
  for (const LimitCredits& spent : command.spent) {
    spends += spent.keys.size();
  }
  sweep_buckets(spends);
  for (const AllowanceChange& change : command.allowances) {
    if (!has_counters(change.limit)) {
      buckets_.change_allowance(change, meta_.stamp);
    }
  }
  for (const LimitCredits& spent : command.spent) {
    buckets_.log_spent(spent, meta_.stamp);
  }
  quota_records().correct(command, bug_);
  Outcome outcome;
  outcome.changes.reserve(command.spends.size());
  for (const AheadSpend& spend : command.spends) {
    outcome.changes.push_back(spend_ahead(spend) ? Applied::kDone : Applied::kRefused);
  }
  for (const KeyMove& move : command.moves) {
    if (const ConfigRecord* to = has_counters(move.to) ? nullptr : catalog_.limit(move.to)) {
      tables_of(move.to).move_key(move.from, to->spec);
    }
  }
  quota_records().complete(command, catalog_);
  return outcome;
}

Outcome TokenStore::apply_one(std::uint64_t, const LogCounters& command) {
  advance(command.stamp);
  if (meta_.restore.unfinished()) {
    return {.applied = Applied::kRefused};
  }
  quotas().apply(command, meta_);
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t, const StrictBatch& command) {
  advance(command.stamp);
  strict_.expire(command.takes.size(), meta_);
  sweep_buckets(command.takes.size());
  return strict_.apply(command, {.catalog = catalog_,
                                 .ledgers = ledgers_,
                                 .buckets = buckets_,
                                 .counters = counters_,
                                 .now = meta_.stamp,
                                 .wall_ms = command.wall_ms,
                                 .calls_forgotten = meta_.calls_forgotten});
}

// A handover binds only the replica that leads next, by where it is in the log; what was spent
// ahead for nothing comes back whoever that is: its leader spends nothing of it from here on.
Outcome TokenStore::apply_one(std::uint64_t, const Handover& command) {
  advance(command.stamp);
  begin_bans(command.bans);
  buckets_.put_back(command.credits, meta_.stamp);
  note_returned(command.limits, command.credits);
  for (const LimitBuckets& listed : command.limits) {
    buckets_.note_paid(listed, meta_.stamp);
  }
  quota_records().note_handover();
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t, const MarkSlots& command) {
  advance(command.stamp);
  for (const SlotMark& mark : command.marks) {
    slot_marks_.set(mark);
  }
  for (const LearnedSlots& learned : command.learned) {
    learned_.set(learned, catalog_);
  }
  return {};
}

// ---- the cluster ----

Outcome TokenStore::apply_one(std::uint64_t, const RaiseVersion& command) {
  if (command.version > meta_.version) {
    meta_.version = command.version;
    buckets_.follow_version(meta_.version);
    writes_.touch(meta_);
    std::vector<std::string_view> declared;
    declared.reserve(catalog_.limits().size());
    for (const auto& [name, config] : catalog_.limits()) {
      declared.emplace_back(name);
    }
    follow_declared(declared, meta_.version < kCountersVersion);  // else counters follow at once
  }
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t, const RemoveNode& command) {
  advance(command.stamp);
  if (!nodes_.remove(command.node, meta_.version)) {
    return {.applied = Applied::kRefused, .reason = "too many nodes were removed"};
  }
  overrides_.drop_all({}, command.node);  // no name is left to clear them by
  return {};
}

}  // namespace brigade::node
