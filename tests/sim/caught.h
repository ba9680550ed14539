// Whether an injected bug shows in a simulated cluster.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/cluster/campaign.h"
#include "tests/sim/seeds.h"

namespace brigade::sim {

// Whether some seed breaks a check whose message contains `reason`.
inline bool caught(SeedRun seed_run, std::string_view reason = {}) {
  return some_seed([&](std::uint64_t seed) {
    seed_run.seed = seed;
    const Verdict verdict = try_cluster(seed_run);
    return !verdict.held && verdict.broken.find(reason) != std::string::npos;
  });
}

}  // namespace brigade::sim
