// The part of a node's DecisionHistory that is kept with each limit, where a request finds it
// without another lookup.
#pragma once

#include <cstdint>

#include "bucket/cost_sampler.h"
#include "node/decide/last_refusals.h"
#include "node/types/history_reports.h"

namespace brigade::node {

struct LimitHistory {
  bool counts_keys = false;  // its largest users are estimated
  RequestCounts requests;
  bucket::CostSampler sampler;
  RefusalNote last;                     // of any key
  std::int64_t crowded_ms = INT64_MIN;  // when LargestUsers last had no room for it; wall clock
};

}  // namespace brigade::node
