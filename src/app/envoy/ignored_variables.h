// The variables of envoyproxy/ratelimit that `brigade ratelimit` starts with, but cannot honour.
#pragma once

#include <string>
#include <vector>

#include "app/envoy/ratelimit_environment.h"

namespace brigade::app {

// Lines for the log. They name each such variable that is set to something other than what Brigade
// does anyway. Values are left out: some are passwords.
std::vector<std::string> ignored_variables(const Environment& environment);

}  // namespace brigade::app
