#include "adapt/steering.h"

#include <algorithm>
#include <cmath>

namespace brigade::adapt {

namespace {

// A limit may be this many times what the traffic needs.
constexpr double kHeadroom = 2;
constexpr double kSmallestGrowth = 0.01;

// Little's law: with this many requests in flight, the latency would be the allowed one.
double fitting_slots(const Diagnosis& seen) {
  return seen.capacity * seen.allowed;
}

// Random arrivals exceed a small mean number of requests by far more than a large one.
double with_headroom(double slots) {
  return std::max(kHeadroom * slots, slots + 3 * std::sqrt(slots) + 2);
}

}  // namespace

Diagnosis::Diagnosis(const Round& measured, const Baseline& baseline, const Settings& settings)
    : round(measured),
      allowed(baseline.allowed_latency(measured, settings)),
      comfortable((baseline.latency + allowed) / 2),
      capacity(measured.throughput / (1 - baseline.overload_part)),
      accepted_part((1 - measured.overload_part) / (1 - baseline.overload_part)),
      failing(baseline.exceeded_by_overload(measured)) {}

double effective_limit(double limit, const Round& round) {
  return std::min(limit, kHeadroom * round.load);
}

double Steering::next_limit(double limit, const Diagnosis& seen) {
  if (seen.slow() || seen.failing) {
    // An outage, including the round in which it ends, says nothing about the capacity.
    const bool outage = seen.round.overload_part > 0.95 || (cutting && knee == 0 && !seen.slow());
    const double wanted = cut(limit, seen);
    knee = outage ? 0 : knee;
    knee_from_overload = !seen.slow();
    cutting = true;
    return wanted;
  }
  cutting = false;
  if (seen.round.refused_part == 0 && seen.queued()) {
    return limit;
  }
  return raise(limit, seen);
}

double Steering::cut(double limit, const Diagnosis& seen) {
  const Round& round = seen.round;
  double wanted = limit;
  if (seen.slow()) {
    const double fitting = fitting_slots(seen);
    // Some slots are always empty between two requests. And a service that is slower than it was,
    // but keeps up with the demand, keeps its headroom.
    const double empty = std::clamp(limit - round.load, 0.0, fitting / 4);
    wanted = round.limited() ? fitting + empty : with_headroom(fitting);
  }
  if (seen.failing) {
    const double sent = std::min(limit, (round.limited() ? 1.2 : 1.5) * round.load);
    wanted = std::min(wanted, sent * seen.accepted_part);
  }
  const double deepest = std::max(effective_limit(limit, round) / 2, limit / 4);
  knee = std::clamp(wanted, deepest, limit);
  return knee;
}

double Steering::raise(double limit, const Diagnosis& seen) const {
  const double fitting = fitting_slots(seen);
  double step = limit;
  bool near_errors = false;
  if (knee > 0) {
    const double distance = std::log(limit / knee);
    step *= std::clamp(std::max(0.4 * distance, -0.5 * distance), kSmallestGrowth, 1.0);
    near_errors = knee_from_overload && distance < 0.3;
  }
  if (!near_errors) {
    // The latency tells how much room there is.
    step = std::max(seen.queued() ? 0 : step, 0.7 * (fitting - seen.round.load));
  }
  return std::clamp(with_headroom(fitting + 1), limit, limit + std::min(step, limit));
}

}  // namespace brigade::adapt
