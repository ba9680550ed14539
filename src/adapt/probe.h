// A probe admits less for a few rounds. Latency that falls with the load was a queue. Latency and
// errors that stay belong to the service, and become its baseline.
#pragma once

#include <cstdint>

#include "adapt/baseline.h"
#include "adapt/round.h"

namespace brigade::adapt {

// Whether the service is in so much trouble that it has no baseline to measure: nearly all requests
// fail, or many fail while the others are slow, as when they time out in a queue.
bool too_troubled_to_probe(const Round& round, const Baseline& baseline);

struct Probe {
  enum class Finding : std::uint8_t {
    kDisturbed,  // the service got worse meanwhile
    kQueueLeft,  // the latency followed the load down, or errors may yet: step down again
    kConfirmed,  // the baseline is about what it was
    kChanged,    // the service is slower than it was, or has more errors, at any load
  };

  double limit_before = 0;
  double best_throughput = 0;
  // Of the round before the last step down.
  double latency_before = 0;
  double load_before = 0;
  double overload_before = 0;
  friend bool operator==(const Probe&, const Probe&) = default;

  // Gives the limit for the next round of the probe.
  double step_down(const Round& round, const Baseline& baseline);
  // Judges the round after a step down, and updates the baseline with what it shows.
  Finding judge(const Round& round, bool at_floor, Baseline& baseline) const;
};

}  // namespace brigade::adapt
