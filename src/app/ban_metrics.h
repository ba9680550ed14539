// The metrics of bans (docs/reference/metrics.md). No key is ever a label.
#pragma once

#include <vector>

#include "api/metrics/decision_metrics.h"
#include "node/node.h"

namespace brigade::app {

void add_ban_metrics(const node::Node& node, std::vector<api::SampledFamily>& families);

}  // namespace brigade::app
