// Whether a node that has started does its part in the shards: it votes where it is needed, and has
// caught up there. Until then, stopping another node may cost a majority.
//
// Threads: single-threaded (the loop's).
#pragma once

#include <string>

#include "api/admin_service.h"

namespace brigade::node {
class Node;
}

namespace brigade::app {

class CatchUp {
 public:
  // Requires: both outlive this, and the node has the replicas of its data directory.
  CatchUp(const node::Node& node, api::AdminService& admin);

  // Asks for the cluster's status, until the node has caught up once.
  void follow();
  // Empty from then on: what happens to other nodes later does not count.
  [[nodiscard]] const std::string& waits_for() const { return waits_for_; }

 private:
  // Empty: the shard waits for nothing of this node.
  [[nodiscard]] std::string lack_in(const node::ShardView& shard,
                                    const node::StatusView& status) const;

  const node::Node& node_;
  api::AdminService& admin_;
  bool is_new_;  // it started without replicas
  bool asks_ = false;
  std::string waits_for_ = "this node does not know yet whether it has caught up";
};

}  // namespace brigade::app
