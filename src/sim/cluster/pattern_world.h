// A world for patterns (protocol 4.11): limits of every kind whose patterns and plans change every
// few seconds under every kind of fault, while clients take all that they can get.
#pragma once

#include "sim/cluster/campaign.h"

namespace brigade::sim {

Verdict try_patterns(const SeedRun& seed_run);

}  // namespace brigade::sim
