#include "adapt/brake.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::adapt {
namespace {

constexpr double kHardestBrake = 0.1;
constexpr double kAlarmFrom = 0.5;
constexpr double kSmallestBrakeStep = 0.9;

// With a longer allowed latency, the leader sees a queue soon enough, and with less noise.
constexpr base::Duration kFastService = base::milliseconds(130);
constexpr double kWeightOfBacklog = 0.1;  // in the usual one
constexpr double kFewestLatencies = 3;

// Little's law: the part of the rate at which as many requests would be in flight as are allowed.
double timely_part(const Tally& tally, double allowed_latency, double variation) {
  if (tally.ok < kFewestLatencies) {
    return 1;
  }
  const double noise = 2 * variation / std::sqrt(tally.ok);
  const double latency = tally.mean_latency();
  return latency > allowed_latency * (1 + noise) ? allowed_latency / latency : 1;
}

// The part of these requests that the service accepted, its usual errors included. It is 1 unless
// there were more errors than chance explains.
double accepted_part(const Tally& tally, double usual_overload_part) {
  const double usual = usual_overload_part * tally.outcomes();
  if (tally.overload < usual + 3 * std::sqrt(usual) + 2) {
    return 1;
  }
  return tally.ok / (tally.outcomes() - usual);
}

}  // namespace

Brake::Action Brake::look(const Tally& tally, double rate, base::Duration allowed_latency,
                          const Learned& usual) {
  const bool fast = allowed_latency > base::Duration::zero() && allowed_latency < kFastService;
  const double accepted = accepted_part(tally, usual.usual_overload_part);
  const double finished = finished_part(tally);
  const double timely = timely_part(tally, to_seconds(allowed_latency), usual.variation);
  // Squared: once to admit no more than the service handles, and once to make up for the surplus.
  const double for_queue = fast ? std::min(finished * finished, timely) : 1;
  const double wanted = std::min(accepted * accepted, for_queue);
  const double part = std::max(kHardestBrake, wanted);
  if (part > kSmallestBrakeStep * part_) {
    return Action::kNone;
  }
  const double before = std::exchange(part_, part);
  if (before == 1) {
    rate_before_ = rate;
  }
  return part <= kAlarmFrom && before > kAlarmFrom ? Action::kAlarm : Action::kSlowDown;
}

// Of the admitted requests, those that are not an unusual backlog.
double Brake::finished_part(const Tally& tally) {
  const double backlog = std::max(0.0, tally.admitted - tally.outcomes() - tally.ignored);
  largest_backlog_ = std::max(backlog, largest_backlog_.value_or(0));
  if (!usual_backlog_ || backlog <= 1.5 * *usual_backlog_ + 2) {
    return 1;
  }
  return 1 - (backlog - *usual_backlog_) / tally.admitted;
}

bool Brake::release() {
  if (const auto largest = std::exchange(largest_backlog_, std::nullopt)) {
    usual_backlog_ = std::lerp(usual_backlog_.value_or(*largest), *largest, kWeightOfBacklog);
  }
  return std::exchange(part_, 1) < 1;
}

}  // namespace brigade::adapt
