// A server's trouble in words, for replies and for the node's log.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "adapt/ceiling_status.h"
#include "node/types/published.h"

namespace brigade::api {

// Why a node has its ceiling, or none: "latency 480 ms, where 100 ms is usual".
std::string ceiling_clause(const adapt::CeilingStatus& status);
// Why a node is busy: "CPU at 97%". Empty if the figures do not show it.
std::string pressed_clause(const node::LoadReport& load);
// The name of each trouble that a node reports of itself, and whether this one has it.
std::vector<std::pair<const char*, bool>> load_troubles(const node::LoadReport& load);

}  // namespace brigade::api
