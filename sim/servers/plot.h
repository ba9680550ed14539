// The chart docs/servers.svg.
#pragma once

#include <string>

#include "sim/servers/contenders.h"

namespace brigade::sim::servers {

// An SVG image of what each server admits with Brigade, and of every limiter's answers in time.
// Requires: the farm is chart_farm().
std::string plot(const Farm& farm, const Contest& contest);

}  // namespace brigade::sim::servers
