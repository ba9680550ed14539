// All that the path of a request may use of a shard's leader on this node: a decision at once.
// Whatever must wait is sent as a message, as if the leader were on another node.
#pragma once

#include <optional>

#include "node/cluster/outbox.h"
#include "node/shard/replica.h"
#include "node/types/key_request.h"

namespace brigade::node {

// Valid until the node's next input.
class LocalOwner {
 public:
  // Returns nothing unless this node leads the shard and has authority now.
  [[nodiscard]] static std::optional<LocalOwner> of(const NodeContext& node, ShardId shard,
                                                    Instant now) {
    const auto replica = node.replicas.find(shard);
    ShardLeader* const leader =
        replica == node.replicas.end() ? nullptr : replica->second->leading();
    if (leader == nullptr || !leader->owned().in_authority(now)) {
      return std::nullopt;
    }
    return LocalOwner(*leader);
  }

  // Returns nothing if the request must wait for the log.
  [[nodiscard]] std::optional<DecisionReply> decide(const KeyRequest& take, Instant now) const {
    return leader_->decide(take, now);
  }
  // A request that was refused here goes on to wait, so no later one is decided at once.
  void expect_waiter(const LedgerId& ledger) const { leader_->expect_waiter(ledger); }
  // The end of the authority: no admission may leave the node after it.
  [[nodiscard]] base::TimePoint until() const { return leader_->owned().until(); }

 private:
  explicit LocalOwner(ShardLeader& leader) : leader_(&leader) {}

  ShardLeader* leader_;
};

}  // namespace brigade::node
