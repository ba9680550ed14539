// The plot of docs/concurrency.md.
#pragma once

#include <string>
#include <vector>

#include "sim/adaptive/trial.h"

namespace brigade::sim::adaptive {

// An SVG image of two trials of one scenario: the slots beside the workers, the answers in time
// beside the capacity, and the latency. Requires: both have the same, nonzero number of moments.
std::string plot(const std::vector<Moment>& adaptive, const std::vector<Moment>& fixed);

}  // namespace brigade::sim::adaptive
