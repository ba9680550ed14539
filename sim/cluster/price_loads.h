// Loads for limits whose rate adapts (protocol 10.1): one limit of each kind, with waits, classes,
// reservations, several limits at once, and proxies.
#pragma once

#include <cstdint>

#include "sim/cluster/world.h"

namespace brigade::sim {

void load_prices(World& world, std::size_t machines, TimePoint begin, Duration lasts);

// Runs the world until `end`. Meanwhile each machine is told factors of its own, at random, from
// far below the floor to far above the ceiling. With every third seed the leaders set the factors
// instead, from random outcomes.
void shake_prices(World& world, std::size_t machines, std::uint64_t seed, TimePoint end);

}  // namespace brigade::sim
