#include "node/owner/move_windows.h"

#include <algorithm>
#include <string>

namespace brigade::node {

void add_windows_of_moves(const KeyMoves& moves, const TokenStore& store,
                          std::vector<AheadSpend>& spends) {
  for (const auto& [from, planned] : moves.planned()) {
    const std::string& to = planned.move.to;
    const LoggedBuckets::Limit* source = store.buckets().find(from.limit, from.key);
    const LoggedBuckets::Limit* target = store.buckets().find(to, from.key);
    const bool behind = target != nullptr && target->window != 0 &&
                        target->window < source->window && source->keys.terms().rate == Rate{} &&
                        store.limit(to)->spec.has_windows();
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

}  // namespace brigade::node
