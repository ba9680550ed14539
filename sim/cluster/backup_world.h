// A world for backups (protocol 11). A cluster with every kind of limit is backed up under load,
// while leaders rotate and crash. The backup is restored into a cluster with other shards and
// another seed, which also has faults and requests. A BackupChecker judges all that it decides.
#pragma once

#include "sim/cluster/campaign.h"

namespace brigade::sim {

// Ignores `lasts`: a run ends when every bucket was decided in the restored cluster.
Verdict try_backup(const SeedRun& seed_run);

}  // namespace brigade::sim
