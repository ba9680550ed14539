// A service whose capacity changes, and the clients that call it. Times are in seconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "adapt/settings.h"
#include "bucket/limit_spec.h"

namespace brigade::sim::adaptive {

// The numbers multiply those of the scenario. With several servers, only the first one changes.
struct Phase {
  double demand = 2.5;  // times the first capacity
  double workers = 1;
  double work = 1;
  double delay = 0;    // times `work`: latency that occupies no worker
  double quota = 0;    // times the first capacity: above it the server answers 429. 0: none
  bool down = false;   // every request fails at once
  bool hung = false;   // no request begins
  bool mute = false;   // clients report no outcomes
  double hanging = 0;  // the part of requests that never ends, and that nobody reports
};

// Goodput to reach, in percent; 0: none.
struct Targets {
  double slots = 0;
  double rate = 0;
};

struct Scenario {
  std::string name;
  Targets targets;
  std::vector<Phase> phases;
  double phase_length = 30;

  // Each server has one FIFO queue, and also works for clients that have given up.
  std::size_t servers = 1;
  std::size_t workers = 32;
  double work = 0.1;     // the mean time of a request
  double sigma = 0.5;    // of the logarithm of that time
  double thrashing = 0;  // work takes this much longer for every `workers` requests in the queue
  double errors = 0;     // the part of requests that fails at any load

  double deadline = 5;      // times `work`
  std::size_t retries = 0;  // after a refusal or a failure
  std::size_t batch = 1;    // requests that arrive together
  double unreported = 0;    // the part of outcomes that clients never report

  std::size_t nodes = 3;
  bool per_key = false;         // a limit for each server
  bool leader_crashes = false;  // between phases

  // Of one server at first, in requests per second.
  [[nodiscard]] double capacity() const { return static_cast<double>(workers) / work; }
  [[nodiscard]] double length() const { return phase_length * static_cast<double>(phases.size()); }
};

constexpr const char* kLimit = "service";
// Its ceiling is ten times what the service can do, so that it tells the controller nothing.
bucket::LimitSpec limit_for(const Scenario& scenario, adapt::Unit unit);

// The rows of `brigade-sim adaptive`.
std::vector<Scenario> all_scenarios();
// 4 to 128 workers, 20 ms to 5 s of work, and four phases that differ in everything.
Scenario random_scenario(std::uint64_t number);

}  // namespace brigade::sim::adaptive
