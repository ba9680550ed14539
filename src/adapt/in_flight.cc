#include "adapt/in_flight.h"

#include <algorithm>
#include <cmath>

namespace brigade::adapt {
namespace {

// What each mean remembers: the larger of a number of requests and a number of turns.
constexpr double kRequestsInLatency = 10;
constexpr double kRequestsInThroughput = 10;
constexpr double kRequestsInPart = 300;
constexpr double kTurnsInPart = 60;  // a growing queue must not pass for missing reports
constexpr double kMostTurnsInThroughput = 5;

// Turns in which an error of the count fades. With reports missing, the count is itself a guess.
constexpr double kTurnsToForget = 6;
constexpr double kTurnsToForgetGuess = 2;

// Requests that count as reported before any is known.
constexpr double kAssumedReports = 10;
// A queue that grows also leaves a few reports out, and must not be explained away.
constexpr double kNearlyAll = 0.9;

}  // namespace

InFlight::InFlight(double throughput, double latency)
    : state_{.in_service = throughput * latency,
             .throughput = throughput,
             .latency = latency,
             .not_due = throughput * latency} {}

double InFlight::reported_part() const {
  const double part = (state_.reported + kAssumedReports) / (state_.due + kAssumedReports);
  return part > kNearlyAll ? 1 : part;
}

double InFlight::add(const Tally& tally, double span) {
  const double mean = tally.ok > 0 ? tally.mean_latency() : state_.latency;
  const double in_latency = std::max(kRequestsInLatency, state_.throughput * state_.latency);
  state_.latency =
      state_.latency == 0 ? mean : std::lerp(state_.latency, mean, faded(tally.ok, in_latency));

  const double reported = tally.outcomes() + tally.ignored;
  state_.not_due += tally.admitted;
  const double due =
      state_.latency > 0 ? state_.not_due * faded(span, state_.latency) : state_.not_due;
  state_.not_due -= due;
  const double kept =
      1 - faded(due, std::max(kRequestsInPart, kTurnsInPart * turn() * state_.throughput));
  state_.due = kept * state_.due + due;
  state_.reported = kept * state_.reported + reported;

  const double part = reported_part();
  const double ended = reported / part;
  const double counted = std::max(0.0, state_.in_service + tally.admitted - ended);
  const double by_latency =
      (tally.latency_sum + (reported - tally.ok) * state_.latency) / part / span;
  const double turns = part < 1 ? kTurnsToForgetGuess : kTurnsToForget;
  state_.in_service = std::lerp(counted, by_latency, faded(span, turns * turn()));

  const double for_enough = kRequestsInThroughput / std::max(state_.throughput, 1e-9);
  const double memory = std::clamp(for_enough, turn(), kMostTurnsInThroughput * turn());
  state_.throughput = std::lerp(state_.throughput, ended / span, faded(span, memory));
  return due;
}

}  // namespace brigade::adapt
