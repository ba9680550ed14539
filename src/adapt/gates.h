// What the gates before one server's pools have reported (protocol 16.8). A gate orders and refuses
// by itself, in its client. The node only shows that, and counts long waits as the server's load.
//
// The processes of a server give their gates the same names, and their reports are added up.
// Times are in seconds. Limits: GateStatus::kMost names; further ones are not counted.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "adapt/ceiling_status.h"

namespace brigade::adapt {

// The checkouts that have ended since a gate's last report.
struct GateReport {
  std::string name;
  std::uint64_t entered = 0;
  std::uint64_t refused = 0;
  double waited = 0;  // by all of them together
};

// How long a request may wait at a gate. `acceptable_latency` is 0 unless the limit sets it.
double gate_wait(double acceptable_latency);

class Gates {
 public:
  void report(const GateReport& report, double now);
  // The application has a gate, which knows its queue better than latencies can show it.
  [[nodiscard]] bool exist(double now) const;
  [[nodiscard]] bool any_is_full(double allowed_wait, double now) const;
  [[nodiscard]] std::vector<GateStatus> status(double allowed_wait, double now) const;

 private:
  struct Gate {
    GateStatus totals;
    double reported_at = 0;
    // Sums that fade.
    double ended = 0;
    double refused = 0;
    double waited = 0;

    [[nodiscard]] double wait(double now) const;
    [[nodiscard]] bool is_full(double allowed_wait, double now) const;
  };

  std::vector<Gate> gates_;
};

}  // namespace brigade::adapt
