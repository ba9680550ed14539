// The hash slots of Redis Cluster, divided evenly among the ready nodes. Any node answers any key,
// so slots only spread clients over the nodes, and tell them which ones to ask.
// Source: the Redis cluster specification.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "api/decision_service.h"

namespace brigade::api {

inline constexpr int kHashSlots = 16384;

// CRC-16/XMODEM of the key, or of its part in braces.
[[nodiscard]] int hash_slot(std::string_view key);

class SlotMap {
 public:
  struct Range {
    ClusterNode node;
    int first = 0;
    int last = 0;
  };

  // `nodes` has the asked node first. Nodes that know the same ready ones make the same map.
  explicit SlotMap(const std::vector<ClusterNode>& nodes);

  // Empty if no node is ready.
  [[nodiscard]] const std::vector<Range>& ranges() const { return ranges_; }
  // Requires: a node is ready.
  [[nodiscard]] const ClusterNode& owner(int slot) const;
  // The replies to CLUSTER NODES and CLUSTER INFO.
  [[nodiscard]] std::string nodes_text() const;
  [[nodiscard]] std::string info_text() const;

  // 40 hex digits.
  [[nodiscard]] static std::string id_of(const ClusterNode& node);
  // An IPv6 address has no brackets here.
  [[nodiscard]] static std::string address_of(const ClusterNode& node) {
    return node.host + ":" + std::to_string(node.port);
  }

 private:
  ClusterNode asked_;
  std::vector<Range> ranges_;
};

}  // namespace brigade::api
