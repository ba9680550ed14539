// What the reports about a watched limit may use of the slots in the shards that this node leads.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "adapt/status.h"
#include "node/cluster/outbox.h"
#include "node/shard/replica.h"

namespace brigade::node {

// No bucket of the limit admits more than `most` slots, or its floor.
inline void cap_slots(const NodeContext& node, std::string_view limit, double most,
                      adapt::Reason why, TimePoint now) {
  for (const auto& [shard, replica] : node.replicas) {
    if (ShardLeader* leader = replica->leading()) {
      leader->slot_controllers().cap(limit, most, why, now);
    }
  }
}

// The most slots that one bucket of the limit had in use since the last call.
inline double take_slots_peak(const NodeContext& node, std::string_view limit) {
  std::uint32_t peak = 0;
  for (const auto& [shard, replica] : node.replicas) {
    if (ShardLeader* leader = replica->leading()) {
      peak = std::max(peak, leader->slot_controllers().take_peak(limit));
    }
  }
  return peak;
}

}  // namespace brigade::node
