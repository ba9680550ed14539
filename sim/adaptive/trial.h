// Runs a scenario behind a limiter, with open-loop clients, and scores what they got.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "adapt/status.h"
#include "sim/adaptive/limiter.h"
#include "sim/adaptive/scenario.h"

namespace brigade::sim::adaptive {

// A sixtieth of a phase.
struct Moment {
  double end = 0;       // seconds
  double workers = 0;   // of the first server
  double capacity = 0;  // of all servers, in requests per second
  double in_time = 0;   // answers per second
  double latency = 0;   // seconds: the mean of the servers' answers, late ones included
  std::optional<adapt::Status> status;
};

// The figures leave out the first two thirds of the first phase.
struct Score {
  double goodput = 0;  // answers in time, in percent of what the servers could have served
  double p99 = 0;      // of admitted requests, in unloaded latencies
  double failed = 0;   // percent of the admitted requests: errors and timeouts
  std::vector<Moment> moments;
  std::string broken;  // an invariant of the cluster, or empty
};

Score run_trial(const Scenario& scenario, Limiter& limiter, std::uint64_t seed);

}  // namespace brigade::sim::adaptive
