// What one node's ceiling of one limit shows to operators (protocol 10.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "adapt/status.h"
#include "adapt/watch_rule.h"
#include "base/time.h"

namespace brigade::adapt {

// A gate before a pool, over all processes of the server.
struct GateStatus {
  static constexpr std::size_t kMost = 16;  // of one limit
  static constexpr std::size_t kNameMax = 64;

  std::string name;
  std::uint64_t entered = 0;  // checkouts, since the node started
  std::uint64_t refused = 0;
  // The rest is of the last few seconds.
  base::Duration wait{0};
  double refused_rate = 0;
  bool is_full = false;  // its wait counts as the server's load
};

struct CeilingStatus {
  // The tokens per second that the node admits at most. Missing: the server is not throttled.
  std::optional<double> rate;
  // Why it has a `rate`: kLatency, kOverload, kSilence or a resource. kGrowth while it recovers.
  // Without a `rate` it is kStart, kLatency for a full gate, or the trouble that all servers have.
  Reason cause = Reason::kStart;
  base::Duration since{0};           // for how long it has had a `rate`
  std::uint32_t most_in_flight = 0;  // 0: requests in flight are not bounded
  // These four are 0 while no outcomes are reported.
  std::uint32_t in_flight = 0;
  base::Duration latency{0};
  base::Duration usual_latency{0};
  base::Duration allowed_latency{0};
  ServiceLoad load = {};  // of the server, smoothed
  std::vector<GateStatus> gates = {};
};

}  // namespace brigade::adapt
