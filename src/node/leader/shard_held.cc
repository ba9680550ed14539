// Where a shard's leader decides again the requests that it holds.
#include <utility>

#include "node/leader/shard_leader.h"

namespace brigade::node {
namespace {

// A request that has waited longer for a change is dropped, and its node asks again. Kept, it could
// be charged when nobody waits for it any more.
constexpr base::Duration kHeldForChange = base::milliseconds(100);
constexpr base::Duration kHeldForRecall = base::milliseconds(250);
constexpr base::Duration kCountedAgain = base::milliseconds(1);

}  // namespace

// Call as soon as a slot may be free, so that no new request overtakes those that wait.
void ShardLeader::wake_waiters(Instant now) {
  while (auto waiter = rotating() ? std::nullopt : slots_.pop_waiter(now)) {
    decide_or_hold(waiter->from, {.request = std::move(waiter->request), .since = now.slow}, now);
  }
}

void ShardLeader::answer_held(Instant now) {
  wake_waiters(now);
  for (auto& [who, held] : std::exchange(held_, {})) {
    if (now.slow - held.since < kHeldFor) {
      decide_or_hold(who.first, std::move(held), now);
    }
  }
}

void ShardLeader::answer_after_change(Instant now) {
  if (held_for_change_.empty() || owned_.change_under_way()) {
    return;
  }
  for (auto& [who, held] : std::exchange(held_for_change_, {})) {
    if (now.slow - held.since < kHeldForChange) {
      decide_or_hold(who.first, std::move(held), now);
    }
  }
}

// A request whose recall is not answered is decided when its node asks again.
void ShardLeader::answer_after_recall(const KeyHash& key, Instant now) {
  HeldRequests of_key;
  std::erase_if(held_for_recall_, [&](const auto& one) {
    const bool is_stale = now.slow - one.second.since >= kHeldForRecall;
    return is_stale || (one.second.request.ledger.key == key && of_key.insert(one).second);
  });
  for (auto& [who, held] : of_key) {
    decide_or_hold(who.first, std::move(held), now);
  }
}

void ShardLeader::answer_counted(Instant now) {
  if (!held_for_counters_.empty() && now.slow >= next_counted_ && owned_.in_authority(now)) {
    next_counted_ =
        now.slow + (owned_.counters().is_paused(now) ? Rotation::kLookAgain : kCountedAgain);
    for (auto& [who, held] : std::exchange(held_for_counters_, {})) {
      if (now.slow - held.since < kHeldFor) {
        decide_or_hold(who.first, std::move(held), now);
      }
    }
  }
}

}  // namespace brigade::node
