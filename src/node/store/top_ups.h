// Applies a top-up to a key's counter, once for each id (protocol 6.20).
#pragma once

#include "node/store/counter_tables.h"
#include "node/types/commands.h"

namespace brigade::node {

// Sets the outcome if nothing is added. Requires: the key's bucket is converted.
void apply_top_up(const TopUp& top_up, CounterTables& tables, Outcome& outcome);

}  // namespace brigade::node
