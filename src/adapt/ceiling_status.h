// What one node's ceiling of one limit shows to operators (protocol 10.4).
#pragma once

#include <cstdint>
#include <optional>

#include "adapt/status.h"
#include "adapt/watch_rule.h"
#include "base/time.h"

namespace brigade::adapt {

struct CeilingStatus {
  // The tokens per second that the node admits at most. Missing: the server is not throttled.
  std::optional<double> rate;
  // Why it has a `rate`: kLatency, kOverload, kSilence or a resource. kGrowth while it recovers.
  // Without a `rate` it is kStart, or the trouble that all servers have alike.
  Reason cause = Reason::kStart;
  base::Duration since{0};           // for how long it has had a `rate`
  std::uint32_t most_in_flight = 0;  // 0: requests in flight are not bounded
  // These four are 0 while no outcomes are reported.
  std::uint32_t in_flight = 0;
  base::Duration latency{0};
  base::Duration usual_latency{0};
  base::Duration allowed_latency{0};
  ServiceLoad load = {};  // of the server, smoothed
};

}  // namespace brigade::adapt
