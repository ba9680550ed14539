// This node's ceiling of one limit with `adapt: {per: node}`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "adapt/ceiling.h"
#include "base/tokens.h"

namespace brigade::node {

struct LocalCeiling {
  adapt::Ceiling rule;
  std::uint64_t refused = 0;  // requests
  std::string problem = {};   // why there is no sample of the watched service
  base::TimePoint reported_at = {};

  // Without the latency of requests that ended long ago.
  [[nodiscard]] adapt::CeilingStatus status(base::TimePoint now) const {
    constexpr base::Duration kShownFor = base::seconds(10);
    adapt::CeilingStatus status = rule.status();
    status.latency =
        status.rate || now < reported_at + kShownFor ? status.latency : base::Duration();
    return status;
  }
  [[nodiscard]] static base::Rate as_rate(double per_second) {
    constexpr auto kMost = static_cast<double>(base::Rate::kMaxNano) / 2;
    return base::Rate::nano_per_second(
        static_cast<std::int64_t>(std::min(per_second * 1e9, kMost)));
  }
  [[nodiscard]] std::optional<base::Rate> rate() const {
    const std::optional<double> most = rule.rate();
    return most ? std::optional(as_rate(*most)) : std::nullopt;
  }
};

}  // namespace brigade::node
