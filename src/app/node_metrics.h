// What the parts of a node know of themselves, as metrics (docs/reference/metrics.md).
#pragma once

#include <vector>

#include "api/metrics/decision_metrics.h"
#include "base/time.h"
#include "node/node.h"

namespace brigade::app {

std::vector<api::SampledFamily> sample(node::Node& node, base::Instant now);

}  // namespace brigade::app
