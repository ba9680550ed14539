#include "node/lease/demand_forecast.h"

#include <cstddef>
#include <cstdint>

namespace brigade::node {
namespace {

// After a longer gap the history begins anew, since catching up would stall the node.
constexpr base::Duration kGapMost = base::seconds(600);

}  // namespace

void DemandForecast::set_demand(base::Rate demand, base::TimePoint now) {
  sample_until(now);
  demand_ = demand;
}

std::optional<base::Rate> DemandForecast::expected(base::TimePoint now) {
  if (ends_ && now >= *ends_) {
    sample_until(now);
  }
  return expected_;
}

void DemandForecast::sample_until(base::TimePoint now) {
  base::TimePoint ends = ends_.value_or(now + kSample);
  if (now > ends + kGapMost) {
    history_ = {};
    ends = now;
  }
  for (; now >= ends; ends += kSample) {
    history_.observe(demand_.as_double() + (offered_.as_double() * (base::seconds(1) / kSample)));
    offered_ = {};
  }
  ends_ = ends;
  expected_.reset();
  if (const auto peak = history_.peak(static_cast<std::size_t>(lead_ / kSample))) {
    const double nano = std::min(*peak * 1e9, static_cast<double>(base::Rate::kMaxNano) / 2);
    expected_ = base::Rate::nano_per_second(static_cast<std::int64_t>(nano));
  }
}

}  // namespace brigade::node
