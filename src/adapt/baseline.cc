#include "adapt/baseline.h"

#include <algorithm>
#include <cmath>

namespace brigade::adapt {

namespace {

// The lowest of many rough means is below the true mean, so the baseline waits for a precise one.
constexpr double kEvidenceOutcomes = 100;
constexpr double kEvidenceUncertainty = 0.025;
constexpr double kRoughOutcomes = 10;
// How fast the usual part of overload outcomes may rise, per batch of evidence.
constexpr double kUsualOverloadRise = 0.0025;

}  // namespace

double Baseline::allowed_latency(const Round& round, const Settings& settings) const {
  const double busy_workers = std::max(1.0, round.throughput * latency);
  const double queue = std::max(0.15, 0.3 * variation) + 0.7 / std::sqrt(busy_workers);
  return std::max(latency * (1 + queue), to_seconds(settings.acceptable_latency));
}

bool Baseline::exceeded_by_overload(const Round& round) const {
  const double deviation = std::sqrt(overload_part * (1 - overload_part) / round.outcomes);
  const double noise = 3 * deviation + 2 / round.outcomes;
  return round.overload_part - overload_part > 0.01 + noise;
}

void Baseline::refine(const Tally& round) {
  evidence += round;
  // A baseline that is far too high allows a long queue, and a rough mean is enough to show that.
  const double error = std::max(variation, round.variation()) / std::sqrt(std::max(1.0, round.ok));
  if (round.ok >= kRoughOutcomes && round.mean_latency() * (1 + 3 * error) < latency / 2) {
    latency = round.mean_latency() * (1 + 3 * error);
  }
  if (evidence.ok <= kEvidenceOutcomes ||
      evidence.variation() / std::sqrt(evidence.ok) >= kEvidenceUncertainty) {
    return;
  }
  if (evidence.mean_latency() < 0.95 * latency) {
    latency = evidence.mean_latency();
    variation = evidence.variation();
  }
  // While the limit refuses requests, more errors may come from the load that it admits.
  const double change = evidence.overload / evidence.outcomes() - overload_part;
  if (change < 0 || evidence.refused == 0) {
    overload_part += std::min(change / 2, kUsualOverloadRise);
  }
  evidence = {};
}

}  // namespace brigade::adapt
