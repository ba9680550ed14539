#include "adapt/backlog.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <utility>

namespace brigade::adapt {
namespace {

constexpr double kSpanAnswers = 12;
constexpr double kSpanAtLeast = 0.5;
constexpr double kSpanAtMost = 2;
constexpr double kEvenPace = 1.3;
constexpr double kLagging = 0.1;
constexpr double kRisen = 0.2;
constexpr double kLatencyJump = 3;
// The part of those ahead that a served request may overtake. Beside losses it is less, because a
// timeout ends the requests that would be overtaken most.
constexpr double kOvertaken = 0.25;
constexpr double kOvertakenBesideLosses = 0.15;
// The wait from which a backlog is long.
constexpr double kWaitInFlood = 0.5;
constexpr double kWaitWithLosses = 1.2;
constexpr double kWaitOtherwise = 3;
constexpr double kFlood = 1.6;
constexpr double kChance = 2.5;  // times the root of the demand
constexpr double kSureSurge = 5;
constexpr double kLatestRequests = 32;

}  // namespace

void Backlog::enter() {
  ++span_.entered;
  ++uncounted_;
}

void Backlog::note_bypass() {
  kept_ -= kept_ / kLatestRequests;
}

void Backlog::answer(double latency, bool cut_short, double overtook) {
  kept_ += (1 - kept_) / kLatestRequests;
  span_.overtook += cut_short ? 0 : overtook;
  ++span_.answers;
  span_.latency += latency;
  span_.served += cut_short ? 0 : 1;
  span_.served_latency += cut_short ? 0 : latency;
}

bool Backlog::is_flooded() const {
  const double by_chance = usual_demand_ + kChance * std::sqrt(usual_demand_);
  return demand_ > std::max(kFlood * usual_demand_, surge_ > kSureSurge ? 0 : by_chance) + 0.5;
}

void Backlog::follow_demand(double now) {
  if (const double seconds = now - counted_at_; seconds >= kSpanAtLeast) {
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

std::optional<double> Backlog::advance(double work, double now) {
  follow_demand(now);
  const double seconds = now - span_.began;
  const double latency = span_.latency / std::max(span_.answers, 1.0);
  if (span_.answers < kSpanAnswers ||
      seconds < std::clamp(latency / 2, kSpanAtLeast, kSpanAtMost)) {
    return std::nullopt;
  }
  const Span span = std::exchange(span_, {.began = now});
  const double pace = span.answers / seconds;
  // After slower work has begun, answers come ever faster until they keep up. A queue has one pace.
  const bool is_even = pace < kEvenPace * std::exchange(pace_, pace);
  const bool rises = latency > std::exchange(latency_, latency) + kLagging / 2 * seconds;
  const double excess = span.entered - span.answers;
  if (excess <= kLagging * span.answers || latency < 0.7 * first_latency_) {
    growing_ = 0;
    excess_ = first_latency_ = 0;
  } else if (is_even && rises) {
    excess_ += excess;
    first_latency_ = growing_++ == 0 ? latency : first_latency_;
  }
  // Beside quick answers, those that are cut short may be streams that their visitors close.
  const bool may_be_streams = 4 * span.served_latency < span.served * latency;
  // A calm span can grow by chance, just before a dependency gets slow.
  const bool has_jumped = !is_flooded() && latency > kLatencyJump * first_latency_;
  const int spans_needed = may_be_streams ? 5 : has_jumped ? 3 : 2;
  const bool has_losses = span.served < 0.8 * span.answers;
  // When many slow requests begin, the quickest of them overtake most others.
  const bool has_some_order =
      span.overtook <= (has_losses ? kOvertakenBesideLosses : kOvertaken) * span.served;
  const double wait = is_flooded() ? kWaitInFlood : has_losses ? kWaitWithLosses : kWaitOtherwise;
  const bool is_long = latency > std::max(work + wait, first_latency_ + kRisen);
  return growing_ >= spans_needed && excess_ >= kSpanAnswers && is_even && is_long && has_some_order
             ? std::optional(pace)
             : std::nullopt;
}

}  // namespace brigade::adapt
