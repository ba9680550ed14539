// Turns reported loads into those that shares are sized for: by priority class, by which nodes are
// pressed, and with their forecasts (protocol 7.3 to 7.5). Only `Reported::predicted` is changed.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/water_fill.h"
#include "bucket/limit_spec.h"
#include "node/allocator/share_division.h"

namespace brigade::node {

struct LoadPart {
  base::FillPart part;
  // Of a pressed node: it gets this much first, and more only when the others have what they want.
  std::optional<std::int64_t> assured = {};
};
// base::water_fill(), in favour of the nodes that have room. Floors come before what is assured.
std::vector<std::int64_t> fill_by_load(std::span<const LoadPart> parts, std::int64_t supply);

// Where the loads exceed the supply, serves them class by class from the highest, so that they add
// up to it. False: they are unchanged, because the supply suffices or classes make no difference.
// `assured`: to a pressed node, over all classes; nullopt: pressed nodes are like the others.
bool cut_lower_classes(std::span<Reported* const> reports, const bucket::LimitSpec& spec,
                       Rate supply, std::optional<Rate> assured = {}, bool is_contended = false);

// Raises loads towards their forecasts, out of the supply that no real load needs.
void add_forecasts(std::span<Reported* const> reports, Rate supply);

}  // namespace brigade::node
