#include "adapt/demand.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <utility>

namespace brigade::adapt {
namespace {

constexpr double kCountedEvery = 0.5;
// A flood is so many times the usual demand, and more than chance explains.
constexpr double kFlood = 1.6;
constexpr double kChance = 2.5;  // times the root of the demand
constexpr double kSureSurge = 5;
constexpr double kLatestRequests = 32;

}  // namespace

void Demand::end(bool has_needed_worker) {
  kept_ += ((has_needed_worker ? 1 : 0) - kept_) / kLatestRequests;
}

bool Demand::is_flooded() const {
  const double by_chance = usual_demand_ + kChance * std::sqrt(usual_demand_);
  return demand_ > std::max(kFlood * usual_demand_, surge_ > kSureSurge ? 0 : by_chance) + 0.5;
}

void Demand::advance(double now) {
  if (const double seconds = now - counted_at_; seconds >= kCountedEvery) {
    const double rate = std::exchange(uncounted_, 0) / seconds;
    if (std::exchange(counted_at_, now) > 0 && (rate > 0 || counted_for_ > 0)) {
      counted_for_ = std::min(counted_for_, 30.0) + seconds;
      demand_ += (rate - demand_) * std::min(seconds / std::min(counted_for_, 1.5), 1.0);
      surge_ += (rate * std::numbers::ln2 - usual_demand_) * seconds;
      surge_ = std::clamp(surge_, 0.0, 2 * kSureSurge);
      usual_demand_ += (rate - usual_demand_) * seconds / counted_for_;
      calm_demand_ = is_flooded() ? calm_demand_ : usual_demand_;
    }
  }
}

}  // namespace brigade::adapt
