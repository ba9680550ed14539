// What envoyproxy/ratelimit counts for each rule, by its names. Labels are those of rules, never of
// requests.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "api/metrics/decision_metrics.h"
#include "envoy/rules.h"

namespace brigade::envoy {

class RuleCounters {
 public:
  struct Hits {
    std::uint64_t total = 0;
    std::uint64_t over_limit = 0;
    std::uint64_t near_limit = 0;
    std::uint64_t within_limit = 0;
    std::uint64_t shadow_mode = 0;
  };

  // Counts for these rules from now on. Limits that stay keep their counts.
  void use(std::shared_ptr<const Rules> rules);
  // Requires: `limit` is of the rules in use.
  [[nodiscard]] Hits& of(const RuleLimit& limit) { return hits_[limit.index]; }
  [[nodiscard]] std::vector<api::SampledFamily> metrics() const;

 private:
  std::shared_ptr<const Rules> rules_ = std::make_shared<const Rules>();
  std::vector<Hits> hits_;  // by RuleLimit::index
};

}  // namespace brigade::envoy
