// The controller's input, and the figures that it derives from one round of that input.
#pragma once

#include <chrono>

#include "base/time.h"

namespace brigade::adapt {

inline double to_seconds(base::Duration duration) {
  return std::chrono::duration<double>(duration).count();
}
// Saturates at about 30 years. NaN and negative values give 0.
base::Duration to_duration(double seconds);
// The weight that a mean gives to this much new input, if it remembers about `memory` of it.
double faded(double amount, double memory);

// Sums over some requests. Tallies of several nodes or periods add up.
struct Tally {
  double admitted = 0;
  double refused = 0;
  double ok = 0;
  double overload = 0;
  // Of the `ok` outcomes only: a quick error says nothing about the service's queue.
  double latency_sum = 0;      // seconds
  double latency_squares = 0;  // seconds squared
  // Not in reports: over the admitted and refused requests, the slots in use when each arrived.
  double in_flight_sum = 0;
  double ignored = 0;  // a rate only: requests whose end was reported, and is no outcome
  friend bool operator==(const Tally&, const Tally&) = default;

  void add_ok(base::Duration latency);
  Tally& operator+=(const Tally& other);

  [[nodiscard]] double outcomes() const { return ok + overload; }
  // Requires: ok > 0.
  [[nodiscard]] double mean_latency() const { return latency_sum / ok; }
  // The standard deviation of the latency, divided by its mean.
  [[nodiscard]] double variation() const;
  // False if a sum is negative, huge or NaN, or if successes took no time at all.
  [[nodiscard]] bool plausible() const;
};

// Times are in seconds.
struct Round {
  double length = 0;
  double outcomes = 0;
  double throughput = 0;     // `ok` outcomes per second
  double latency = 0;        // their mean
  double variation = 0;      // as in Tally
  double uncertainty = 0;    // the standard error of `latency`, divided by it
  double overload_part = 0;  // of the outcomes
  double refused_part = 0;   // of the requests
  double load = 0;           // the slots that were in use
  friend bool operator==(const Round&, const Round&) = default;

  // Whether the limit, and not the demand, decided how much the service got.
  [[nodiscard]] bool limited() const { return refused_part >= 0.05; }
};

}  // namespace brigade::adapt
