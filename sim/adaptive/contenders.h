// The limiters that `brigade-sim adaptive` compares.
#pragma once

#include <cstdint>

#include "sim/adaptive/scenario.h"
#include "sim/adaptive/trial.h"

namespace brigade::sim::adaptive {

enum class Contender : std::uint8_t { kOracle, kFixed, kSlots, kRate, kQuickSlots, kQuickRate };

// Requires: a scenario that is `per_key` has no rate and nothing quick.
Score run_trial(const Scenario& scenario, Contender contender, std::uint64_t seed);

}  // namespace brigade::sim::adaptive
