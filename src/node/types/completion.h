// How an admitted request ended, as its client reports it for a limit whose rate adapts.
#pragma once

#include <cstddef>
#include <optional>

#include "base/time.h"
#include "bucket/outcome.h"
#include "node/types/arrival.h"

namespace brigade::node {

struct Completion {
  // Longer latencies are a client's mistake, such as the wrong unit.
  static constexpr base::Duration kLatencyMax = base::seconds(86'400);
  static constexpr std::size_t kBatchMax = 4096;  // in one report

  bucket::Outcome outcome = bucket::Outcome::kOk;
  base::Duration latency{0};
  // Only ceilings read these two.
  RequestRoute route = {};                 // as in its Arrival
  std::optional<base::Duration> age = {};  // since its admission
};

}  // namespace brigade::node
