#include "node/owner/premature_change.h"

#include <algorithm>
#include <cstddef>

#include "base/coverage.h"
#include "bucket/key_policy.h"
#include "node/features/quotas/store/quota_log.h"
#include "node/owner/chunk_sizes.h"
#include "node/store/limit_tables.h"
#include "node/types/key_layers.h"

namespace brigade::node {
namespace {

// The longest refill of a level from an in-memory table, with the allowance of another crash.
constexpr base::Duration kInheritedLoss = LimitTables::kShortLoss + base::seconds(10);
// The same in an in-memory table, where another crash takes a burst and a debt. Its owner refills a
// little more slowly than the log, because its clock may drift.
constexpr base::Duration kOwnersInheritedLoss = 2 * LimitTables::kShortLoss + base::seconds(1);
// A limit gets no window while a large loss is refilled within this time, also after a recovery.
constexpr base::Duration kWindowWaits = base::seconds(60);

bool is_refilled_soon(Tokens lack, Rate rate) {
  return rate.time_for(lack) <= LimitTables::kShortLoss;
}

// What keys without a record lack in a logged table, if it refills that within this time.
Tokens short_lack(const LoggedBuckets::Limit& table, ShardTime stamp, base::Duration within) {
  const bucket::Spent fresh = table.keys.fresh(base::TimePoint(stamp));
  const Tokens lack = fresh.spent + fresh.owed;
  return table.keys.terms().rate.time_for(lack) <= within ? lack : Tokens{};
}

// What keys without a record lack in a table that will soon have refilled it.
Tokens passing_lack(const std::string& table, bool per_key, const LeadersTables& tables) {
  if (const auto held = tables.memory.tables().find(table); held != tables.memory.tables().end()) {
    // What they owe (protocol 4.4) may take days to refill, as after a deep lowering.
    const bucket::KeyBuckets& keys = held->second.keys;
    const bucket::Spent fresh = keys.fresh(tables.now.slow);
    const Tokens lack = fresh.spent + fresh.owed;
    return keys.terms().rate.time_for(lack) <= kOwnersInheritedLoss ? lack : fresh.spent;
  }
  const auto* logged = tables.store.buckets().find(TableId(table, per_key));
  if (logged == nullptr) {
    return {};
  }
  // A logged table that lacks more than a crash may cost has got an in-memory table's level. That
  // of a deleted or blocked limit has no size, and drains at its last rate.
  const Tokens size = logged->keys.terms().size;
  const Tokens lack = short_lack(*logged, tables.stamp, kInheritedLoss);
  return size == Tokens{} || lack > largest_loss(size) ? lack : Tokens{};
}

// What one key takes along of that. Under a blocked or exempt group, it may come from any table.
Tokens passing_lack(const KeyChange& change, const LeadersTables& tables) {
  const TokenStore& store = tables.store;
  const auto lack_in = [&](const std::string& table) {
    const Tokens lack = passing_lack(table, true, tables);
    const auto level = tables.memory.level({.limit = table, .key = change.id.key}, tables.now);
    const ConfigRecord* const policy = store.limit(table);
    if (!level || policy == nullptr) {
      return lack;
    }
    // A full bucket may still owe what G5 has carried to it from a larger one.
    const bucket::KeyBuckets& keys = tables.memory.tables().find(table)->second.keys;
    const Tokens owed = keys.spent(change.id.key, tables.now.slow).owed;
    return std::min(lack, policy->spec.burst - *level + owed);
  };
  const std::string own = store.bucket_of(change.id, change.key).limit;
  const ConfigRecord* const policy = store.limit(own);
  Tokens largest = lack_in(own);
  if (policy != nullptr && !spends_tokens(policy->spec) && !TableId(own).is_of_key()) {
    for (const std::string& table : store.buckets().tables_of(change.id.limit)) {
      largest = std::max(largest, lack_in(table));
    }
  }
  return largest;
}

// A quota withholds the same part of itself until its window ends (protocol 6.18).
bool converts_large_loss(const bucket::LimitSpec& after, const LeadersTables& tables) {
  const TokenStore& store = tables.store;
  const auto lacks_much = [&](const std::string& table) {
    const LoggedBuckets::Limit& logged = *store.buckets().find(TableId(table));
    return !is_passing(logged) &&
           short_lack(logged, tables.stamp, kWindowWaits) > largest_loss(logged.keys.terms().size);
  };
  return after.has_windows() && after.per_key &&
         std::ranges::any_of(store.buckets().tables_of(after.name), lacks_much);
}

bool passes_on_long_loss(const bucket::LimitSpec& after, const LeadersTables& tables) {
  const TokenStore& store = tables.store;
  const auto lack_of = [&](const std::string& table) {
    return passing_lack(table, after.per_key, tables);
  };
  Tokens largest = lack_of(after.name);
  for (const std::string& table : store.buckets().tables_of(after.name)) {
    largest = std::max(largest, lack_of(table));
  }
  for (const ConfigRecord& group : store.key_groups().of(after.name)) {
    largest = std::max(largest, lack_of(group.spec.name));
  }
  const ChangePlan plan = largest > Tokens{} ? store.plan_change(after.name, &after) : ChangePlan{};
  if (!plan.alters_any) {
    return false;
  }
  const auto loses_long = [&](const bucket::LimitSpec& policy) {
    const ConfigRecord* const former = store.limit(policy.name);
    const bool inherits = plan.adds_keys_to(former != nullptr ? &former->spec : nullptr);
    const Tokens lack = inherits ? largest : lack_of(policy.name);
    // A blocked quota drains nothing.
    return (spends_tokens(policy) || (policy.has_windows() && policy.blocked())) &&
           !is_refilled_soon(lack, policy.steady_rate());
  };
  KeyGroups groups;
  groups.put({.spec = after, .version = {}});
  return loses_long(after) ||
         std::ranges::any_of(groups.of(after.name), loses_long, &ConfigRecord::spec);
}

// The same for one key that gets other terms, also by an expiry.
bool passes_on_long_loss(const KeyChange& change, const bucket::LimitSpec& limit,
                         const LeadersTables& tables) {
  if (change.act == KeyChange::Act::kReset) {
    return false;
  }
  const Tokens lack = passing_lack(change, tables);
  if (lack <= Tokens{}) {
    return false;
  }
  const KeyRecord* const known = tables.store.key_limits().record(change.id.key);
  KeyRecord next = known != nullptr ? *known : KeyRecord{.id = change.id, .key = change.key};
  if (change.act == KeyChange::Act::kDeclare) {
    next.declared = change.rule.terms;
  } else if (change.act == KeyChange::Act::kForget) {
    next = {.id = change.id, .key = change.key};
  } else {
    next.by_hand = after_command(next.by_hand, change.rule);
  }
  const auto terms = terms_of(next, limit);
  const bucket::LimitSpec policy = terms ? bucket::policy_for(*terms, limit) : limit;
  return spends_tokens(policy) && !is_refilled_soon(lack, policy.steady_rate());
}

std::string not_yet(const std::string& limit, const TokenStore& store) {
  COVERED("a change waits until in-memory buckets have refilled");
  return limit + " has just got a new leader in shard " + std::to_string(store.shard().value()) +
         ", and cannot change until its buckets have refilled: " + std::string(Outcome::kPasses);
}

}  // namespace

std::optional<std::string> why_premature(const Configure& change, const LeadersTables& tables,
                                         Bug bug) {
  const TokenStore& store = tables.store;
  if (bug == Bug::kDefaultLevelSpread || bug == Bug::kDefaultLevelLeft) {
    return std::nullopt;
  }
  for (std::size_t i = 0; i < change.limits.size(); ++i) {
    const bucket::LimitSpec& after = change.limits[i];
    if (!is_outdated_copy(change, i, store.limit(after.name)) &&
        (passes_on_long_loss(after, tables) || converts_large_loss(after, tables))) {
      return not_yet(after.name, store);
    }
  }
  for (const KeyChange& key : change.keys) {
    const auto listed = std::ranges::find(change.limits, key.id.limit, &bucket::LimitSpec::name);
    const ConfigRecord* const known = store.limit(key.id.limit);
    if (known != nullptr && !change.restore &&
        passes_on_long_loss(key, listed != change.limits.end() ? *listed : known->spec, tables)) {
      return not_yet(key.id.limit, store);
    }
  }
  return std::nullopt;
}

}  // namespace brigade::node
