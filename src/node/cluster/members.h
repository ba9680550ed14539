// Whom a node knows, by what gossip says of them and what they say of themselves.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "node/cluster/node_config.h"
#include "node/store/node_table.h"

namespace brigade::node {

class Members {
 public:
  // `config` must outlive this.
  Members(const NodeConfig& config, base::TimePoint now)
      : config_(config), started_(now), of_last_process_(config.members_expected) {}

  void seen(const MemberInfo& peer, base::TimePoint now = {});
  void forgotten(NodeId peer);
  void heard(NodeId peer, const NodeDigest& digest) { digests_[peer] = digest; }

  // Call once a second. `logged`: the nodes as one of this node's replicas has them, or null.
  void count_present(const NodeTable* logged, base::TimePoint now);
  // How many others have been members within `replace_after`, before this process too, and have not
  // left for good, stopped without replicas or been removed. Guests do not count.
  [[nodiscard]] std::size_t expected() const {
    return std::max(present_at_.size(), of_last_process_);
  }

  // When a member last left. It may be forgotten by now.
  [[nodiscard]] base::TimePoint last_left_at() const { return last_left_at_; }

  [[nodiscard]] const NodeConfig& self() const { return config_; }
  // Without this node.
  [[nodiscard]] const std::map<NodeId, MemberInfo>& peers() const { return peers_; }
  // Null: it has said nothing since it was seen last.
  [[nodiscard]] const NodeDigest* digest(NodeId peer) const;

  // Also for this node. False: it is not known.
  [[nodiscard]] bool is_guest(NodeId id) const;
  // Null: the node is not known.
  [[nodiscard]] const std::string* region_of(NodeId id) const;
  // Whether some member that has not left, and is no guest, is in another region.
  [[nodiscard]] bool spans_regions() const;

  // Zero: nobody has this name. Of several the one that lives.
  [[nodiscard]] NodeId named(const std::string& name) const;
  // Somebody who does not live, by name or by id as `brigade shards` shows it. Zero: there is none.
  [[nodiscard]] NodeId gone(const std::string& name) const;
  // Somebody alive has the name of this peer, which is not: the same machine without its data.
  [[nodiscard]] bool succeeded(const MemberInfo& peer) const;
  [[nodiscard]] std::string name_of(NodeId id) const;  // its id when nobody knows a name
  // The same; state and id beside the name of somebody gone whose name another member has now.
  [[nodiscard]] std::string voter_name(NodeId id) const;

 private:
  // Of a node that gossip does not know, unless a member has that name now.
  [[nodiscard]] std::optional<std::string> former_name(NodeId id) const;

  const NodeConfig& config_;
  std::map<NodeId, MemberInfo> peers_;
  std::map<NodeId, NodeDigest> digests_;
  std::map<NodeId, base::TimePoint> present_at_;
  base::TimePoint started_;
  base::TimePoint last_left_at_ = base::TimePoint::min();
  std::size_t of_last_process_;
  std::optional<std::size_t> removed_;  // so many nodes, at the last count
};

}  // namespace brigade::node
