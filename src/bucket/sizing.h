// How much of a limit a node should want (protocol 7.2). Pure functions of integers.
#pragma once

#include <cstdint>

#include "base/tokens.h"
#include "bucket/limit_spec.h"

namespace brigade::bucket {

// What a node may be given, as rates.
struct RateBounds {
  base::Rate min;
  base::Rate max;
};

struct Load {
  base::Rate predicted;  // p
  // s: the rate of the node's share. It has the slack that fitting added, so a caller must not
  // follow every small change of the result, or shares wander even under constant load.
  base::Rate wanted;
};

// Which term of want() gives the size. The numbers are sent between nodes.
enum class SizingRule : std::uint8_t { kNone, kGrowth, kDemand, kShrink };
struct WantedSize {
  SizingRule rule = SizingRule::kNone;  // with kNone, the size stays
  base::Rate rate;
};
// want() before its bounds.
WantedSize unbounded_want(const SizingSpec& spec, const Load& load);

// The size that a node should have, before fitting:
//     p > s x high ? max(s x growth, p / mid) : p < s x low ? s x shrink : s,   mid = (high +
//     low)/2
// clamped to the bounds. Growth rounds down and shrinking up, so that a spec that validate()
// accepts never flaps: under constant load the wants move one way and then stay.
base::Rate want(const SizingSpec& spec, const RateBounds& bounds, const Load& load);

}  // namespace brigade::bucket
