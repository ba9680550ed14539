// The plans that a cluster has, and how `brigade plan list` shows them.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "cli/flags.h"
#include "node/types/admin.h"

namespace brigade::cli {

struct ClusterPlans {
  std::vector<bucket::LimitSpec> limits = {};  // those with `per: key`, by name
  std::vector<node::PlanEntry> entries = {};   // of those with plans, by key and limit
};
// Returns the exit code. Each of `queries` is appended to a request for a limit's entries.
int fetch_plans(const NodeFlags& flags, ClusterPlans& plans,
                const std::vector<std::string>& queries = {""});

// A row for each key, or more if its limits differ.
std::string plans_table(const ClusterPlans& plans);
// The same as a file whose import changes nothing, except in limits where a key has no plan
// and is not singled out.
std::string plans_csv(const ClusterPlans& plans);

// The entries of one key. Requires: `entries` are sorted by key.
std::span<const node::PlanEntry> entries_of(std::span<const node::PlanEntry> entries,
                                            const std::string& key);

}  // namespace brigade::cli
