// What a status says of the health of a cluster and its members.
#pragma once

#include <string>
#include <vector>

#include "cli/api_call.h"

namespace brigade::cli {

// After `brigade leave` or `brigade remove`. A node that was only stopped keeps its votes.
bool has_left_for_good(const json& member);
// The members without those. If no replica has answered, as at a guest whose cluster is down, any
// stopped node may have votes.
std::vector<json> remaining_members(const json& status);
// The voters of which the node has not heard since its start, so that they are no members.
std::vector<std::string> absent_voters(const json& status);
// What to say of the limits of a status that has `limits_incomplete`.
std::string lacks_limits_text(const std::string& node);
// Whether this trouble is named, but judges nothing: any stranger can cause it, or it is one of a
// guest's machine, whose clients fall back to other nodes.
bool is_only_a_note(const json& member, const std::string& trouble);
bool is_guest(const json& member);
bool needs_attention(const json& member);
// Short views only count such members.
bool is_guest_and_well(const json& member);
// "1 guest", "2 guests".
std::string guests_text(std::size_t count);
// One sentence for each trouble of a member in a status, such as "n2 has a slow disk".
std::vector<std::string> troubles_of(const json& member);
// Whether every shard keeps a healthy majority if any one node stops now.
Outcome cluster_health(const json& status);

}  // namespace brigade::cli
