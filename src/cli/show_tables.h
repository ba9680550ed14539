// What the show commands print: limits and their buckets as tables.
#pragma once

#include <string>

#include "cli/json_read.h"

namespace brigade::cli {

// The cell of the column KIND, in the words of docs/concepts.md.
std::string kind_text(const json& limit);
// Such as "paused until 14:05:00 UTC". Empty if the limit is not paused.
std::string pause_text(const json& limit);
// An empty line and a row for each limit and node, or nothing if there is no bucket.
std::string all_buckets_text(const std::vector<json>& limits);
// `limits` is a list, as inside the status.
std::string limits_text(const std::vector<json>& limits);
// One limit of the status: its line, its pool, and a row per node.
std::string refused_text(const json& answer);
std::string buckets_text(const json& limit);

}  // namespace brigade::cli
