#include "node/features/quotas/owner/v9/bucket_quotas.h"

#include <algorithm>
#include <string>

#include "node/features/quotas/owner/v9/usage_reader.h"

namespace brigade::node {

void BucketQuotas::add_windows_of_moves(const KeyMoves& moves,
                                        std::vector<AheadSpend>& spends) const {
  for (const auto& [from, planned] : moves.planned()) {
    const std::string& to = planned.move.to;
    const LoggedBuckets::Limit* source = store_.buckets().find(from.limit, from.key);
    const LoggedBuckets::Limit* target = store_.buckets().find(to, from.key);
    const bool behind = target != nullptr && target->window != 0 &&
                        target->window < source->window && source->keys.terms().rate == Rate{} &&
                        store_.limit(to)->spec.has_windows();
    if (!behind) {
      continue;
    }
    const auto added =
        std::ranges::find_if(spends, [&](const AheadSpend& one) { return one.ledger.limit == to; });
    if (added == spends.end()) {
      spends.push_back({.ledger = {.limit = to, .key = {}},
                        .implicit = {},
                        .amount = {},
                        .window = source->window});
    } else {
      added->window = std::max(added->window, source->window);
    }
  }
}

void BucketQuotas::list(const UsageTables::Table& usage, const UsageRequest& request,
                        std::size_t room, Instant now, UsageReply& reply) const {
  UsageReader(store_, owner_, usage, now, bug_).list(request, room, reply);
}

std::optional<KeyHash> BucketQuotas::save(const UsageTables::Table& usage, const KeyHash& from,
                                          std::size_t& room, Instant now,
                                          std::vector<UsageRow>& rows) const {
  return UsageReader(store_, owner_, usage, now).read(from, room, {}, rows);
}

}  // namespace brigade::node
