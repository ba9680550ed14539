// Where a simulation of a log differs from what a cluster would do with a limit.
#pragma once

#include <string>
#include <vector>

#include "bucket/limit_spec.h"
#include "cli/simulate/traffic.h"

namespace brigade::simulate {

// One sentence for each difference. Empty for most limits.
std::vector<std::string> caveats_of(const bucket::LimitSpec& spec, const Traffic& traffic);

}  // namespace brigade::simulate
