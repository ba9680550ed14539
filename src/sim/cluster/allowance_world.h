// A world for the allowance (protocol 6.15): slow limits of every variety, each busy enough to have
// its allowance open most of the time, while leaders crash and rotate every few seconds.
//
// Each limit has light keys, which wait for the log until the allowance opens; a rare key, whose
// spends are never logged; and keys that run empty, early or late in the run.
#pragma once

#include "sim/cluster/campaign.h"

namespace brigade::sim {

Verdict try_allowances(const SeedRun& seed_run);

}  // namespace brigade::sim
