// Brings back a shard that has lost most of its voters for good, when an operator says that they
// are lost (protocol 3.12). One node does it: the one whose copy knows most.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <map>
#include <optional>
#include <set>

#include "node/admin/cluster_status.h"
#include "node/cluster/replica_host.h"
#include "node/decide/local_limits.h"
#include "node/decide/sessions.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class ShardRecovery {
 public:
  // All must outlive this.
  ShardRecovery(const NodeContext& node, ReplicaHost& host, const LocalLimits& limits,
                const Sessions& sessions)
      : node_(node), host_(host), limits_(limits), sessions_(sessions) {}

  // Why not, or what would be lost while nobody confirmed it. Nothing: it begins, once the lost
  // voters' sessions have ended. `silent`: live members that did not tell what they have.
  std::optional<Refusal> begin(const RecoverShard& recover, const Surveys& surveys,
                               const std::set<NodeId>& silent, Instant now);
  // The shard is led here.
  [[nodiscard]] bool done(ShardId shard) const;
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline() const;

 private:
  struct Due {
    TimePoint at;  // slow line
    int withhold = 0;
    WallClock clock;
  };

  [[nodiscard]] base::Duration assigned_for() const;
  // Who has the copy that knows most; of equals, and where nobody has any, the lowest id.
  [[nodiscard]] NodeId chosen(ShardId shard, const Surveys& surveys) const;
  [[nodiscard]] std::string address_of(NodeId node) const;
  // By a node that lives, as far as this node knows.
  [[nodiscard]] bool is_led(ShardId shard) const;
  // Its voters that have no copy.
  [[nodiscard]] std::string lost_voters(const Replica& copy, const std::set<NodeId>& there) const;

  NodeContext node_;
  ReplicaHost& host_;
  const LocalLimits& limits_;
  const Sessions& sessions_;
  std::map<ShardId, Due> due_;
};

}  // namespace brigade::node
