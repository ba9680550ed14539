// Which threshold a logged counter has reached, and of which quota (protocol 6.22). Its limit may
// have changed between the owner's count and the entry.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <span>

#include "bucket/counter.h"

namespace brigade::node {

// The highest of the ascending thresholds that is at most `reached`, or 0.
[[nodiscard]] inline std::uint16_t highest_declared(std::span<const std::uint16_t> thresholds,
                                                    std::uint16_t reached) {
  const auto above = std::ranges::upper_bound(thresholds, reached);
  return above == thresholds.begin() ? 0 : *std::prev(above);
}

// The counter's quota, unless it has reached the threshold only of the one that was logged before.
[[nodiscard]] inline base::Tokens quota_reached(const bucket::Counter& counter,
                                                base::Tokens earlier, std::uint16_t percent) {
  constexpr base::Wide kWhole = 100;  // percent
  // A refusal gives the notices up to 100 % from this part on.
  constexpr base::Wide kNearlyAll = 90;
  const auto has_used = [&](base::Wide part, base::Tokens quota) {
    return quota > base::Tokens{} && kWhole * counter.used.micro() >= part * quota.micro();
  };
  const bool is_of_present = has_used(percent, counter.quota) ||
                             (percent <= kWhole && has_used(kNearlyAll, counter.quota));
  return !is_of_present && has_used(percent, earlier) ? earlier : counter.quota;
}

}  // namespace brigade::node
