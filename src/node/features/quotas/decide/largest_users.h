// The keys that this node has admitted with the most tokens, for each limit. It counts the present
// period and the one before. Periods follow the wall clock, so that all nodes count the same time.
//
// Threads: single-threaded (owner: DecisionHistory). Limits: kLimitsMax limits; one that admits
// nothing for a whole period makes room. Memory: 142 KiB for each, allocated at its first sample.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "bucket/cost_sampler.h"
#include "bucket/weighted_hitters.h"
#include "node/types/history_reports.h"

namespace brigade::node {

class LargestUsers {
 public:
  static constexpr std::size_t kLimitsMax = 256;
  static constexpr std::int64_t kPeriodMs = std::int64_t{30} * 60'000;

  // The start of the period before the present one.
  [[nodiscard]] static std::int64_t counted_since(std::int64_t wall_ms) {
    return (wall_ms / kPeriodMs - 1) * kPeriodMs;
  }

  struct Admission {
    std::uint64_t id = 0;  // a hash of the key
    std::string_view key;
    bucket::CostSampler::Sample sample;
  };
  // Returns false if there is no room for this limit.
  bool add(std::string_view limit, const Admission& admission, std::int64_t wall_ms);
  // The counts of the periods from `since_ms` on.
  [[nodiscard]] UsersReport report(std::string_view limit, std::int64_t since_ms) const;

  // The sums of several reports for the `most` largest users, the largest first.
  [[nodiscard]] static UsersReport merged(std::span<const UsersReport> reports, std::size_t most);

 private:
  struct Period {
    std::int64_t number = -1;
    double step = 0;  // the largest
    bucket::WeightedHitters keys;
  };
  using Periods = std::array<Period, 2>;  // the even one and the odd one

  std::map<std::string, std::unique_ptr<Periods>, std::less<>> limits_;
  std::int64_t swept_in_ = -1;  // the period in which idle limits were last dropped
};

}  // namespace brigade::node
