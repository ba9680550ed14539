// What Prometheus' own libraries tell of every process, and which version this is.
#pragma once

#include <vector>

#include "api/metrics/decision_metrics.h"

namespace brigade::app {

std::vector<api::SampledFamily> sample_process();

}  // namespace brigade::app
