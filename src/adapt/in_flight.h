// Estimates how many of a rate's requests are in the service, from the nodes' reports.
//
// Admissions minus reported ends show a queue at once, but their errors add up: reports get lost,
// and some clients send none. Latency times throughput does not drift, but shows a queue only when
// its requests end. So the estimate follows the first, and is slowly drawn to the second.
#pragma once

#include "adapt/rate_state.h"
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
  explicit InFlight(const InFlightState& state) : state_(state) {}

  // Takes in the reports of `span` seconds. Returns how many of the admitted requests should have
  // ended in that time. Requires: span > 0, and a plausible tally.
  double add(const Tally& tally, double span);

  [[nodiscard]] double requests() const {
    return state_.in_service + state_.throughput * kReportDelay;
  }
  // Requests that end in a second, whether or not they are reported.
  [[nodiscard]] double throughput() const { return state_.throughput; }
  // The recent mean, in seconds; 0: no request has succeeded yet.
  [[nodiscard]] double latency() const { return state_.latency; }
  // Seconds for which a request counts.
  [[nodiscard]] double turn() const { return state_.latency + kReportDelay; }
  // Of the requests, those whose end is usually reported. Never 0.
  [[nodiscard]] double reported_part() const;
  [[nodiscard]] const InFlightState& state() const { return state_; }

 private:
  InFlightState state_;
};

}  // namespace brigade::adapt
