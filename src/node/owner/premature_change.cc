#include "node/owner/premature_change.h"

#include <algorithm>
#include <cstddef>

#include "base/coverage.h"

namespace brigade::node {
namespace {

// A loss that refills within this time is not worth a delay.
constexpr base::Duration kShortLoss = base::seconds(60);

bool passes_on_long_loss(const bucket::LimitSpec& before, const bucket::LimitSpec& after,
                         const TokenStore& store, const InMemoryBuckets& memory, Instant now) {
  const auto lack_of = [&](const std::string& name) {
    const auto table = memory.tables().find(name);
    const bucket::Spent fresh =
        table == memory.tables().end() ? bucket::Spent{} : table->second.keys.fresh(now.slow);
    return fresh.spent + fresh.owed;
  };
  Tokens largest = lack_of(before.name);
  for (const ConfigRecord& group : store.key_groups().of(before.name)) {
    largest = std::max(largest, lack_of(group.spec.name));
  }
  if (largest == Tokens{} || !GroupTransitions::changes_buckets(&before, &after)) {
    return false;
  }
  const bool regroups = regroups_keys(before.match, after.match) ||
                        store.key_limits().loses_or_regains_plan(after.name, after.plans);
  const auto loses_long = [&](const bucket::LimitSpec& policy) {
    const ConfigRecord* const former = store.limit(policy.name);
    const bool inherits =
        regroups || GroupTransitions::gains_keys(former != nullptr ? &former->spec : nullptr);
    const Tokens lack = std::min(inherits ? largest : lack_of(policy.name), policy.burst);
    return spends_tokens(policy) && policy.steady_rate().time_for(lack) > kShortLoss;
  };
  KeyGroups groups;
  groups.put({.spec = after, .version = {}});
  return loses_long(after) ||
         std::ranges::any_of(groups.of(after.name), loses_long, &ConfigRecord::spec);
}

}  // namespace

std::optional<std::string> why_premature(const Configure& change, const TokenStore& store,
                                         const InMemoryBuckets& memory, Bug bug, Instant now) {
  if (bug == Bug::kDefaultLevelSpread || bug == Bug::kDefaultLevelLeft) {
    return std::nullopt;
  }
  for (std::size_t i = 0; i < change.limits.size(); ++i) {
    const bucket::LimitSpec& after = change.limits[i];
    const ConfigRecord* const known = store.limit(after.name);
    if (known == nullptr || (i < change.versions.size() && change.versions[i] <= known->version)) {
      continue;
    }
    if (passes_on_long_loss(known->spec, after, store, memory, now)) {
      COVERED("a change waits until in-memory buckets have refilled");
      return after.name + " has just got a new leader in shard " +
             std::to_string(store.shard().value()) +
             ", and cannot change until its in-memory buckets have refilled: try again shortly";
    }
  }
  return std::nullopt;
}

}  // namespace brigade::node
