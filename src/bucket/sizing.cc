#include "bucket/sizing.h"

#include <algorithm>

#include "base/int128.h"

namespace brigade::bucket {
namespace {

using base::Rate;
using base::Wide;

}  // namespace

WantedSize unbounded_want(const SizingSpec& spec, const Load& load) {
  const Wide p = std::max<std::int64_t>(load.predicted.nano_per_second(), 0);
  const Wide s = std::max<std::int64_t>(load.wanted.nano_per_second(), 0);
  Wide size = s;
  SizingRule rule = SizingRule::kNone;
  if (p * kOne > s * spec.threshold_high) {
    const Wide grown = s * spec.growth / kOne;
    const Wide needed = p * 2 * kOne / (spec.threshold_high + spec.threshold_low);
    size = std::max(grown, needed);
    rule = needed > grown ? SizingRule::kDemand : SizingRule::kGrowth;
  } else if (p * kOne < s * spec.threshold_low) {
    size = (s * spec.shrink + kOne - 1) / kOne;
    rule = SizingRule::kShrink;
  }
  const auto nano = static_cast<std::int64_t>(std::min<Wide>(size, Rate::kMaxNano));
  return {.rule = rule, .rate = Rate::nano_per_second(nano)};
}

Rate want(const SizingSpec& spec, const RateBounds& bounds, const Load& load) {
  return std::clamp(unbounded_want(spec, load).rate, bounds.min, std::max(bounds.min, bounds.max));
}

}  // namespace brigade::bucket
