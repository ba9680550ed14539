// Campaigns over seeds: each seed draws its own world, its own faults and their weights.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "sim/raft/world.h"

namespace brigade::sim {

struct RaftSeedRun {
  std::uint64_t seed = 1;
  raft::Bug bug = raft::Bug::kNone;
  Duration lasts = base::seconds(60);
  bool calm = false;  // five replicas, no faults: what speed is measured on
};
enum class RaftOutcome : std::uint8_t { kHeld, kBroken, kStuck };
struct RaftVerdict {
  RaftOutcome outcome = RaftOutcome::kHeld;
  std::string why;
  RaftTotals totals;
};
RaftVerdict try_raft(const RaftSeedRun& seed_run);

// Every injected bug by name; the first is "none".
std::span<const std::pair<std::string_view, raft::Bug>> raft_bugs();

}  // namespace brigade::sim
