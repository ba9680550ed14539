// What a RateController needs to go on in the middle of a round, under another leader.
#pragma once

#include "adapt/controller.h"

namespace brigade::adapt {

// The sums and means of an InFlight.
struct InFlightState {
  double in_service = 0;
  double throughput = 0;
  double latency = 0;
  double not_due = 0;  // admitted requests that are too young to have ended
  // Decaying sums.
  double due = 0;
  double reported = 0;
  friend bool operator==(const InFlightState&, const InFlightState&) = default;
};

struct RateState {
  State slots;
  InFlightState in_flight;
  // Requests per second.
  double rate = 0;
  double usual_rate = 0;
  double usual_use = 0;
  double unloaded_turn = 0;  // seconds
  friend bool operator==(const RateState&, const RateState&) = default;
};

}  // namespace brigade::adapt
