// What a cluster admits with and without `bucket.predict`, where it reacts slowly: between distant
// zones, without lending, or through proxies' quota assignments.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/time.h"

namespace brigade::sim {

// Three nodes share one limit.
struct PredictionSetting {
  std::string name;
  base::Duration round_trip{0};  // between two nodes
  base::Duration burst{0};       // of the limit, as time of its rate
  bool has_proxies = false;      // each node assigns quota to a proxy, which gets the requests
  base::Duration sample{0};      // how long one sample of the series lasts
  base::Duration lasts{0};       // what is measured
  bool lends = true;
  // Above 0, there is no series: each node in turn has a job, once in this time.
  base::Duration job_period{0};
};
std::vector<PredictionSetting> prediction_settings();

struct PredictionRun {
  std::string broken;   // empty: the guarantee held
  double percent = 0;   // of what one bucket without delay admits
  double slowed = 0;    // percent of the requests: refused, or admitted after waiting for a loan
  double messages = 0;  // between nodes, for each request
};
// Each node's load follows another part of the series, which the seed chooses. Together they offer
// 90 % of the limit on average. Requires: jobs, or a series with a value above 0.
PredictionRun run_prediction(const PredictionSetting& setting, std::span<const double> series,
                             std::uint64_t seed, bool predicts);

}  // namespace brigade::sim
