// The part of the world of windows that lists use: a daily quota with one busy key and a few light
// ones, and an operator who asks the machines in turn what they have used.
#pragma once

#include "sim/cluster/world.h"

namespace brigade::sim {

// Takes the world's listener. Requires: before run().
void load_usage(World& world, TimePoint begin, Duration lasts);

}  // namespace brigade::sim
