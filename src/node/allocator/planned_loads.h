// Turns reported loads into those that shares are sized for: by priority class, and with the nodes'
// forecasts (protocol 7.3 and 7.5). Both functions change only `Reported::predicted`.
#pragma once

#include <span>

#include "bucket/limit_spec.h"
#include "node/allocator/share_division.h"

namespace brigade::node {

// Where the loads exceed the supply, serves them class by class from the highest, so that they add
// up to it. False: they are unchanged, because the supply suffices or classes make no difference.
bool cut_lower_classes(std::span<Reported* const> reports, const bucket::LimitSpec& spec,
                       Rate supply);

// Raises loads towards their forecasts, out of the supply that no real load needs.
void add_forecasts(std::span<Reported* const> reports, Rate supply);

}  // namespace brigade::node
