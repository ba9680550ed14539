// What the keys of a table may owe after a lowering, for a leader that has nothing but the log
// (protocol 4.4).
//
// The log does not see an in-memory key spend, so it cannot tell when that key has paid. It keeps
// the amount as it was logged, until the owner lists the table again.
#include "bucket/limit_kind.h"
#include "node/store/logged_buckets.h"

namespace brigade::node {

bucket::KeyListing LoggedBuckets::Limit::worst_case(Tokens spent) const {
  bucket::KeyListing worst{.fresh = {.spent = spent, .owed = unseen_owed}, .keys = {}};
  keys.for_each([&](const KeyHash& key) {
    if (const Tokens owed = Tokens::micro(keys.balance(key).owed); owed > unseen_owed) {
      worst.keys.push_back({.key = key, .spent = {.spent = spent, .owed = owed}});
    }
  });
  return worst;
}

bucket::Forget LoggedBuckets::forgets_in(std::string_view table,
                                         const LimitCatalog& catalog) const {
  const ConfigRecord* const config = keeps_records() ? catalog.limit(table) : nullptr;
  return config != nullptr && bucket::kind_of(config->spec) == bucket::LimitKind::kInMemory
             ? bucket::Forget::kEqualUnlessOwed
             : forgets_;
}

void LoggedBuckets::note_paid(const LimitBuckets& listed, ShardTime now) {
  const auto found = limits_.find(TableId(listed.limit, listed.per_key));
  if (!keeps_records() || found == limits_.end() || listed.implicit ||
      listed.buckets.fresh.owed > Tokens{}) {
    return;
  }
  std::set<KeyHash> owing;
  for (const bucket::KeyListing::Key& one : listed.buckets.keys) {
    if (one.spent.owed > Tokens{}) {
      owing.insert(one.key);
    }
  }
  Limit& table = found->second;
  // Before cluster version 10 the amount stood for single keys too, whose records may be gone.
  if (owing.empty() && table.unseen_owed > Tokens{}) {
    table.unseen_owed = {};
    changed_.try_emplace(found->first);
  }
  for (const bucket::KeyListing::Key& one : table.worst_case({}).keys) {
    if (!owing.contains(one.key)) {
      const Tokens spent = table.keys.spent(one.key, base::TimePoint(now)).spent;
      set({.limit = listed.limit, .key = one.key}, {.spent = spent, .owed = {}}, now);
    }
  }
}

}  // namespace brigade::node
