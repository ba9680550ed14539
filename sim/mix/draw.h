// Draws the story of a seed. Each seed first draws a few features, and its steps use only those, so
// that a rare feature gets dense runs.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "sim/mix/story.h"

namespace brigade::sim::mix {

using Features = std::set<std::string, std::less<>>;

std::span<const std::string_view> feature_names();

struct DrawOptions {
  Features wanted = {};  // besides those that the seed draws
  bool calm = false;     // no faults
  std::int64_t seconds = 30;
};
struct Drawn {
  Story story;
  Features features;  // those that the story has
};
Drawn draw(std::uint64_t seed, const DrawOptions& options = {});

}  // namespace brigade::sim::mix
