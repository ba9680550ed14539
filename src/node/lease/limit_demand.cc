#include "node/lease/limit_demand.h"

#include <algorithm>

#include "bucket/lease_policy.h"

namespace brigade::node {
namespace {

// For the next renewal, and for a share to move between regions in several steps.
constexpr base::Duration kShareLead = base::seconds(5);

}  // namespace

LimitDemand::LimitDemand(const bucket::LimitSpec& spec, TimePoint now) : meter_(now) {
  configure(spec);
}

void LimitDemand::configure(const bucket::LimitSpec& spec) {
  noise_ = spec.rate.scaled(1, 100);
  classes_.resize(bucket::reserves(spec) ? spec.priorities.size() + 1 : 0);
  for (std::size_t i = 0; i < classes_.size(); ++i) {
    classes_[i].reserve = bucket::reserves_of(spec, i).own;
  }
  if (spec.sizing.predict != bool(forecast_)) {
    forecast_ = spec.sizing.predict ? std::make_unique<DemandForecast>(kShareLead) : nullptr;
  }
}

Rate LimitDemand::rate_within(bucket::Permille reserve, TimePoint now) const {
  Rate sum;
  bool all = true;
  for (const Class& one : classes_) {
    sum = one.reserve <= reserve ? capped_sum(sum, one.recent.rate(now)) : sum;
    all = all && one.reserve <= reserve;
  }
  return all ? rate(now) : std::min(sum, rate(now));
}

bool LimitDemand::moved(TimePoint now) {
  const auto differs = [&](Rate demand, Rate told) {
    return demand > told.scaled(2, 1) + noise_ || demand + noise_ < told.scaled(1, 2);
  };
  return differs(rate(now), reported_) ||
         std::ranges::any_of(
             classes_,
             [&](const Class& one) { return differs(one.recent.rate(now), one.reported); }) ||
         (forecast_ && differs(forecast_->expected(now).value_or(Rate{}), reported_forecast_));
}

void LimitDemand::complete(DemandReport& report, TimePoint now) {
  for (Class& one : classes_) {
    one.reported = report.classes.emplace_back(one.recent.rate(now));
  }
  report.forecast = forecast_ ? forecast_->expected(now) : std::nullopt;
  reported_ = report.own.demand;
  reported_forecast_ = report.forecast.value_or(Rate{});
  reported_at_ = now;
}

}  // namespace brigade::node
