// Whether an injected bug shows in a simulated cluster.
#pragma once

#include <cstdint>

#include "sim/cluster/campaign.h"

namespace brigade::sim {

// Tries the seed that showed it when the test was written, then 1 to `most`: any change of the
// protocol gives every seed another history.
inline bool caught(SeedRun seed_run, std::uint64_t likely, std::uint64_t most) {
  seed_run.seed = likely;
  bool held = try_cluster(seed_run).held;
  for (seed_run.seed = 1; held && seed_run.seed <= most; ++seed_run.seed) {
    held = try_cluster(seed_run).held;
  }
  return !held;
}

}  // namespace brigade::sim
