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
    : in_service_(throughput * latency),
      throughput_(throughput),
      latency_(latency),
      not_due_(in_service_) {}

double InFlight::reported_part() const {
  const double part = (reported_ + kAssumedReports) / (due_ + kAssumedReports);
  return part > kNearlyAll ? 1 : part;
}

double InFlight::add(const Tally& tally, double span) {
  const double mean = tally.ok > 0 ? tally.mean_latency() : latency_;
  const double in_latency = std::max(kRequestsInLatency, throughput_ * latency_);
  latency_ = latency_ == 0 ? mean : std::lerp(latency_, mean, faded(tally.ok, in_latency));

  const double reported = tally.outcomes() + tally.ignored;
  not_due_ += tally.admitted;
  const double due = latency_ > 0 ? not_due_ * faded(span, latency_) : not_due_;
  not_due_ -= due;
  const double kept =
      1 - faded(due, std::max(kRequestsInPart, kTurnsInPart * turn() * throughput_));
  due_ = kept * due_ + due;
  reported_ = kept * reported_ + reported;

  const double part = reported_part();
  const double ended = reported / part;
  const double counted = std::max(0.0, in_service_ + tally.admitted - ended);
  const double by_latency = (tally.latency_sum + (reported - tally.ok) * latency_) / part / span;
  const double turns = part < 1 ? kTurnsToForgetGuess : kTurnsToForget;
  in_service_ = std::lerp(counted, by_latency, faded(span, turns * turn()));

  const double for_enough = kRequestsInThroughput / std::max(throughput_, 1e-9);
  const double memory = std::clamp(for_enough, turn(), kMostTurnsInThroughput * turn());
  throughput_ = std::lerp(throughput_, ended / span, faded(span, memory));
  return due;
}

}  // namespace brigade::adapt
