// What `status`, `members` and `shards` print: the JSON of /v1/status and its parts as tables.
#pragma once

#include <string>
#include <vector>

#include "cli/json_read.h"

namespace brigade::cli {

// One screen: this node, the verdict, the limits' traffic, the members.
std::string status_text(const json& status);
// For --all: also each node's buckets, fairness and the shards.
std::string whole_status_text(const json& status);
// `members` and `shards` are lists, as inside the status.
std::string members_text(const std::vector<json>& members);
std::string shards_text(const std::vector<json>& shards);

}  // namespace brigade::cli
