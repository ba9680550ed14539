// What a status says of the health of a cluster and its members.
#pragma once

#include <string>
#include <vector>

#include "cli/api_call.h"

namespace brigade::cli {

// After `brigade leave` or `brigade remove`. A node that was only stopped keeps its votes.
bool has_left_for_good(const json& member);
// One sentence for each trouble of a member in a status, such as "n2 has a slow disk".
std::vector<std::string> troubles_of(const json& member);
// Whether every shard keeps a healthy majority if any one node stops now.
Outcome cluster_health(const json& status);

}  // namespace brigade::cli
