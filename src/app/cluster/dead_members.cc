#include "app/cluster/dead_members.h"

#include <algorithm>
#include <set>
#include <variant>

#include "app/cluster/membership.h"

namespace brigade::app {

void DeadMembers::follow(base::TimePoint now) {
  constexpr base::Duration kLookEvery = base::seconds(30);
  if (now < next_look_) {
    return;
  }
  next_look_ = now + std::min(kLookEvery, replace_after_ / 2);
  std::set<base::NodeId> overdue;
  for (const gossip::Member& member : membership_.core().members()) {
    if (member.state == gossip::MemberState::kDead &&
        base::seconds(member.gone_for_s) >= replace_after_) {
      overdue.insert(member.id);
    }
  }
  if (overdue.empty()) {
    return;
  }
  // Only the leaders know the voters. So at most one side of a partition stops dialling.
  const auto judge = [this, overdue](const node::AdminReply& reply) {
    const auto* status = std::get_if<node::StatusView>(&reply);
    const auto is_led = [](const node::ShardView& shard) { return !shard.leader.empty(); };
    if (status == nullptr || !std::ranges::all_of(status->shards, is_led)) {
      return;
    }
    for (const node::MemberView& member : status->members) {
      if (overdue.contains(member.info.id) && !member.info.live && member.votes == 0) {
        membership_.removed(member.info.id);
      }
    }
  };
  admin_.admin(node::GetStatus{.limit = {}, .buckets = false, .most = 1, .is_of_cluster = true},
               "brigade", judge);
}

}  // namespace brigade::app
