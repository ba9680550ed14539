// A server's trouble in words, for replies and for the node's log.
#pragma once

#include <string>

#include "adapt/ceiling_status.h"
#include "node/types/published.h"

namespace brigade::api {

// Why a node has its ceiling, or none: "latency 480 ms, where 100 ms is usual".
std::string ceiling_clause(const adapt::CeilingStatus& status);
// Why a node is busy: "CPU at 97%". Empty if the figures do not show it.
std::string pressed_clause(const node::LoadReport& load);

}  // namespace brigade::api
