#include "adapt/round.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace brigade::adapt {

base::Duration to_duration(double seconds) {
  const std::chrono::duration<double> bounded(seconds > 0 ? std::min(seconds, 1e9) : 0);
  return std::chrono::round<base::Duration>(bounded);
}

double faded(double amount, double memory) {
  return 1 - std::exp(-amount / memory);
}

void Tally::add_ok(base::Duration latency) {
  // The controller compares latencies by their ratio, so none may be 0.
  const double seconds = std::max(to_seconds(latency), 1e-6);
  ok += 1;
  latency_sum += seconds;
  latency_squares += seconds * seconds;
}

Tally& Tally::operator+=(const Tally& other) {
  admitted += other.admitted;
  refused += other.refused;
  ok += other.ok;
  overload += other.overload;
  latency_sum += other.latency_sum;
  latency_squares += other.latency_squares;
  in_flight_sum += other.in_flight_sum;
  ignored += other.ignored;
  return *this;
}

double Tally::variation() const {
  if (ok < 2) {
    return 0;
  }
  const double mean = mean_latency();
  return std::sqrt(std::max(0.0, latency_squares / ok - mean * mean)) / mean;
}

bool Tally::plausible() const {
  const std::array sums = {admitted,        refused,       ok,     overload, latency_sum,
                           latency_squares, in_flight_sum, ignored};
  return std::ranges::all_of(sums, [](double sum) { return sum >= 0 && sum < 1e18; }) &&
         latency_sum >= ok * 1e-9;
}

}  // namespace brigade::adapt
