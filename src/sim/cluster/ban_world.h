// A world for bans (protocol 12): keys of every kind of limit are banned again and again, while
// leaders crash and rotate every few seconds.
#pragma once

#include "sim/cluster/campaign.h"

namespace brigade::sim {

Verdict try_bans(const SeedRun& seed_run);

}  // namespace brigade::sim
