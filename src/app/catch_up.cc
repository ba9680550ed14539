#include "app/catch_up.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/node.h"
#include "node/shard/replica.h"

namespace brigade::app {

CatchUp::CatchUp(const node::Node& node, api::AdminService& admin)
    : node_(node), admin_(admin), is_new_(node.replicas().empty()) {
  if (node.config().guest) {
    waits_for_.clear();
  }
}

void CatchUp::follow() {
  if (waits_for_.empty() || std::exchange(asks_, true)) {
    return;
  }
  const auto judge = [this](const node::AdminReply& reply) {
    asks_ = false;
    if (const auto* status = std::get_if<node::StatusView>(&reply)) {
      waits_for_.clear();
      for (std::size_t i = 0; i < status->shards.size() && waits_for_.empty(); ++i) {
        waits_for_ = lack_in(status->shards[i], *status);
      }
    }
  };
  admin_.admin(node::GetStatus{.limit = {}, .buckets = false, .most = 1, .is_of_cluster = true},
               "brigade", judge);
}

std::string CatchUp::lack_in(const node::ShardView& shard, const node::StatusView& status) const {
  const node::NodeConfig& self = node_.config();
  const std::string name = "shard " + std::to_string(shard.id);
  const auto alive =
      static_cast<std::size_t>(std::ranges::count_if(shard.voters, [&](const std::string& voter) {
        return std::ranges::any_of(status.members, [&](const node::MemberView& member) {
          return member.info.name == voter && member.info.state == "alive";
        });
      }));
  if (shard.leader.empty()) {
    // A lost shard must not keep the node from serving the others.
    return 2 * alive > shard.voters.size() ? name + " is electing a leader" : "";
  }
  const auto replica = node_.replicas().find(base::ShardId(shard.id));
  if (replica != node_.replicas().end() && replica->second->votes_with(self.id)) {
    if (!std::ranges::contains(shard.caught_up, self.name)) {
      return "this node has not caught up in " + name;
    }
    return shard.outgoing.empty() ? "" : name + " is changing its voters";
  }
  // A voter with this node's name is the same machine before it lost its disk.
  const bool has_former_self = std::ranges::any_of(shard.voters, [&](const std::string& voter) {
    return voter == self.name || voter.starts_with(self.name + " (");
  });
  // A node with replicas elsewhere does not wait for a dead voter's --replace-after.
  const bool is_short = (is_new_ ? alive : shard.voters.size()) < self.replicas;
  return has_former_self || is_short ? name + " lacks a voter, and this node is none yet" : "";
}

}  // namespace brigade::app
