// Where a simulation of a log differs from what a cluster would do with a limit.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "bucket/limit_spec.h"
#include "cli/simulate/traffic.h"

namespace brigade::simulate {

// One sentence for each difference. Empty for most limits.
std::vector<std::string> caveats_of(const bucket::LimitSpec& spec, const Traffic& traffic);

// The same for a log in whole seconds, minutes or days, if its times are too coarse for this limit.
// `is_searched`: the limit is the smallest that fits. Requires: the limit has tokens.
std::optional<std::string> resolution_caveat(const bucket::LimitSpec& spec, const Traffic& traffic,
                                             bool is_searched);

}  // namespace brigade::simulate
