// What Prometheus' own libraries tell of every process, which version this is, and the state of its
// volume and its log.
#pragma once

#include <string>
#include <vector>

#include "api/metrics/decision_metrics.h"

namespace brigade::app {

std::vector<api::SampledFamily> sample_process(const std::string& data_directory);

}  // namespace brigade::app
