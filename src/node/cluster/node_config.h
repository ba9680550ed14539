// What a node is started with.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "node/types/admin.h"
#include "node/types/messages.h"
#include "node/types/rules.h"

namespace brigade::node {

struct NodeConfig {
  NodeId id;
  Boot boot;
  std::string name;
  Addresses addresses;
  Location home;
  std::uint32_t shards = 1;
  std::uint32_t replicas = 3;  // voters per shard; fewer in smaller clusters
  // A member missed for so long is replaced where it votes, if another can take over.
  base::Duration replace_after = std::chrono::minutes(10);
  bool newcomers_replace = true;                  // and at once if a node joins meanwhile
  ClusterVersion version = kNewestVersion;        // that this program knows
  base::Duration check_every = base::seconds(5);  // that replicas compare some of their records
  std::uint64_t snapshot_every = 10'000;          // entries between a shard's compactions
  std::size_t snapshot_part = SnapshotPart::kBytes;
  base::Duration bms_term = base::seconds(60);
  std::uint64_t start = 0;  // how often this node was started, this process included
  Rules rules;
  KeySeed key_seed = {};
  std::size_t memory_max = 0;  // bytes; 0: no limit
  // The members that earlier processes knew, by name. Gossip never hears of one that stays away.
  std::map<std::string, NodeId> former_members = {};
  // Node::held_slots() of the last process, if it stopped cleanly. Requires: no other process has
  // been given it, or will be (protocol 9.5, S10).
  std::optional<SlotsReport> held_slots = {};
  bool regional_throttle = false;  // CL.THROTTLE's limits count as `regional`
  base::BreakerSettings breaker = {};
  std::size_t members_expected = 0;  // Node::members_expected() of the last process
  bool guest = false;                // requires: `id` is new
};

}  // namespace brigade::node
