// When a shard's leader proposes a change of limits or keys (protocol 4.5, 4.11 and 6.24).
#include <algorithm>
#include <utility>

#include "node/leader/shard_leader.h"
#include "node/owner/premature_change.h"
#include "node/store/shard_restore.h"

namespace brigade::node {

// One after the other, since each says what is in memory here. What is under way of limits comes
// first: chunks and windows on their way to the log, allowances, and leases of keys, beside which
// the log's buckets would mint. A Handover that is due goes before them: changes without end would
// put it off for ever.
void ShardLeader::flush_changes(Instant now) {
  while (!changes_.empty() && !owned_.change_under_way()) {
    if (!rotating()) {
      if (now.slow >= rotation_.due()) {
        next_change_ = now.slow;
        return;
      }
      next_change_ = advances_.wind_down(changes_.front().second, now) &&
                             owned_.wind_down_for_change(now) &&
                             !owned_.counters().awaits_window(changes_.front().second, now)
                         ? base::kNever
                         : now.slow + Rotation::kLookAgain;
      if (next_change_ != base::kNever || owned_.ahead().in_flight() ||
          owned_.ahead().windows().has_due()) {
        return;
      }
    }
    auto [origin, change] = std::move(changes_.front());
    changes_.pop_front();
    const LeadersTables tables{context_.store, owned_.in_memory(), stamp(now), now};
    auto mistake = context_.store.mistake_in(change);
    mistake = mistake ? mistake : why_premature(change, tables, context_.rules.bug);
    mistake = mistake ? mistake : advances_.why_premature(change, now);
    if (mistake) {
      answer({.submitted = origin}, {.applied = Applied::kRefused, .reason = *std::move(mistake)},
             now);
      continue;
    }
    list_cleared_limits(context_.store.limits(), context_.store.meta().restore, change);
    change.stamp = sessions_.stamp(now.slow);
    propose(std::move(change), {.submitted = origin}, now);
  }
  if (changes_.empty() && !owned_.change_under_way()) {
    advances_.resume();
  }
}

void ShardLeader::expire_overrides(std::int64_t wall_ms, Instant now) {
  if (rotating()) {
    return;
  }
  for (const auto& [name, one] : context_.store.overrides()) {
    const std::int64_t expires_ms = one.rule.expires_ms;
    if (expires_ms > 0 && expires_ms <= wall_ms) {
      context_.work.proposals.emplace_back(
          ClearOverride{.limit = one.limit, .node = one.node, .expires_ms = expires_ms});
    }
  }
  const TokenStore& store = context_.store;
  Configure change{.keys = store.key_limits().ended(wall_ms, store.meta().version)};
  const LeadersTables tables{store, owned_.in_memory(), stamp(now), now};
  std::erase_if(change.keys, [&](const KeyChange& key) {
    const Configure one{.keys = {key}};
    return why_premature(one, tables, context_.rules.bug) || advances_.why_premature(one, now);
  });
  // It may wait behind other changes, since it removes only what has ended.
  const auto is_ours = [](const auto& queued) { return !queued.first; };
  if (!change.keys.empty() && std::ranges::none_of(changes_, is_ours)) {
    changes_.emplace_back(std::nullopt, std::move(change));
  }
}

}  // namespace brigade::node
