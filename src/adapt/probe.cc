#include "adapt/probe.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace brigade::adapt {

namespace {

// Parts of overload outcomes.
constexpr double kManyErrors = 0.25;
constexpr double kMostlyErrors = 0.7;

}  // namespace

bool too_troubled_to_probe(const Round& round, const Baseline& baseline) {
  const bool slow = round.latency > 1.5 * baseline.latency;
  return round.overload_part >= (slow ? kManyErrors + baseline.overload_part : kMostlyErrors);
}

double Probe::step_down(const Round& round, const Baseline& baseline) {
  constexpr double kStep = 0.85;
  latency_before = round.latency;
  load_before = round.load;
  overload_before = round.overload_part;
  best_throughput = std::max(best_throughput, round.throughput);
  // Of the slots in use, this part is being worked on if the baseline is right.
  const double working = std::min(1.0, baseline.latency / round.latency);
  const double lowered = round.load * std::max(0.5, kStep * working);
  // The probe must get below a quota. Otherwise the quota's errors would look like usual ones.
  return lowered * (1 - round.overload_part);
}

Probe::Finding Probe::judge(const Round& round, bool at_floor, Baseline& baseline) const {
  const bool workers_idle = round.throughput < 0.75 * best_throughput;
  // Many errors count as usual only if their part stayed while the successes fell with the load, as
  // with one broken server out of three. Under a quota it is the successes that stay.
  const bool errors_stayed = workers_idle && round.overload_part < 1.3 * overload_before;
  const bool slower = round.latency > (1.3 + 2 * round.uncertainty) * latency_before;
  const bool many_errors = round.overload_part >= kManyErrors + baseline.overload_part;
  if (too_troubled_to_probe(round, baseline) || slower || (many_errors && !errors_stayed)) {
    return Finding::kDisturbed;
  }
  // After one step the errors may still be those of a quota, from before the probe.
  if (many_errors && round.throughput > 0.45 * best_throughput && !at_floor) {
    return Finding::kQueueLeft;
  }
  const double shift = std::log(round.latency / baseline.latency);
  const bool differs = std::abs(shift) > std::max(0.13, 2 * round.uncertainty);
  // With a queue, the latency falls in proportion to the load. Half of that counts as following.
  const double load_drop = std::max(0.2, std::log(load_before / round.load));
  const bool followed = std::log(latency_before / round.latency) > load_drop / 2;
  if (differs && followed && !workers_idle && !at_floor) {
    baseline.latency = std::min(baseline.latency, round.latency);
    return Finding::kQueueLeft;
  }
  const bool changed =
      (differs && shift > 0) || round.overload_part > baseline.overload_part + 0.02;
  const bool errors_gone = round.overload_part < baseline.overload_part - 0.1;
  baseline = {.latency = differs ? round.latency : std::midpoint(baseline.latency, round.latency),
              .variation = std::midpoint(baseline.variation, round.variation),
              .overload_part = changed || errors_gone
                                   ? round.overload_part
                                   : std::midpoint(baseline.overload_part, round.overload_part),
              .evidence = {}};
  return changed ? Finding::kChanged : Finding::kConfirmed;
}

}  // namespace brigade::adapt
