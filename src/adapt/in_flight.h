// Estimates how many of a rate's requests are in the service, from the nodes' reports.
//
// Admissions minus reported ends show a queue at once, but their errors add up: reports get lost,
// and some clients send none. Latency times throughput does not drift, but shows a queue only when
// its requests end. So the estimate follows the first, and is slowly drawn to the second.
#pragma once

#include "adapt/round.h"

namespace brigade::adapt {

// Seconds from the end of a request until a new rate can answer it. A request counts as in flight
// for this much longer, as a slot does until it is settled.
constexpr double kReportDelay = 0.1;

class InFlight {
 public:
  InFlight() = default;
  // As after a long time at this many requests a second.
  InFlight(double throughput, double latency);

  // Takes in the reports of `span` seconds. Returns how many of the admitted requests should have
  // ended in that time. Requires: span > 0, and a plausible tally.
  double add(const Tally& tally, double span);

  [[nodiscard]] double requests() const { return in_service_ + throughput_ * kReportDelay; }
  // Requests that end in a second, whether or not they are reported.
  [[nodiscard]] double throughput() const { return throughput_; }
  // The recent mean, in seconds; 0: no request has succeeded yet.
  [[nodiscard]] double latency() const { return latency_; }
  // Seconds for which a request counts.
  [[nodiscard]] double turn() const { return latency_ + kReportDelay; }
  // Of the requests, those whose end is usually reported. Never 0.
  [[nodiscard]] double reported_part() const;

 private:
  double in_service_ = 0;
  double throughput_ = 0;
  double latency_ = 0;
  double not_due_ = 0;  // admitted requests that are too young to have ended
  // Decaying sums.
  double due_ = 0;
  double reported_ = 0;
};

}  // namespace brigade::adapt
