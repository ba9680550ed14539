#include "node/owner/key_moves.h"

#include "base/coverage.h"

namespace brigade::node {

void KeyMoves::begin_entry() {
  planned_.clear();
  needs_entry_ = false;
}

bool KeyMoves::holds_back(const DecisionRequest& request, const LedgerId& bucket, ShardTime now) {
  if (changing_.contains(request.ledger.limit) || changing_keys_.contains(bucket.key) ||
      (!store_.key_groups().all().empty() &&
       lacks_text(store_.limit(bucket.limit), request.key_text))) {
    needs_entry_ = true;
    return true;
  }
  const std::vector<std::string> tables =
      store_.buckets().left_behind(bucket.limit, bucket.key, now);
  const ConfigRecord* const policy = tables.empty() ? nullptr : store_.limit(bucket.limit);
  if (policy == nullptr || !spends_tokens(policy->spec)) {
    return false;
  }
  for (const std::string& table : tables) {
    if (planned_.size() < kMovesMax) {
      COVERED("a key moves to the table of its group");
      const LedgerId from{.limit = table, .key = bucket.key};
      const bucket::KeyBuckets& keys = store_.buckets().find(table, bucket.key)->keys;
      planned_.try_emplace(from,
                           Planned{.move = {.from = from, .to = bucket.limit},
                                   .spent = keys.spent(from.key, base::TimePoint(now)).spent});
    }
  }
  needs_entry_ = true;
  return true;
}

}  // namespace brigade::node
