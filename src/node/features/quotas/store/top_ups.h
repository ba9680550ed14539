// Applies a top-up to a key's counter, once for each id (protocol 6.20).
#pragma once

#include "node/features/quotas/store/counter_tables.h"
#include "node/types/commands.h"

namespace brigade::node {

// Changes the counter's credit, and says by how much.
ToppedUp top_up_counter(bucket::Counter& counter, const PastTopUp& order);

// Requires: the key's bucket is converted.
void apply_top_up(const TopUp& top_up, ClusterVersion version, CounterTables& tables,
                  Outcome& outcome);

}  // namespace brigade::node
