// Which keys of each limit this node refuses most: counted when it refuses, and shown to operators
// who ask, never as a metric.
//
// Counts are of the last kPeriod to two of it. Of a limit in shadow, what it would refuse counts.
//
// Threads: single-threaded (owner: LocalLimits). Limits: kLimits limits, the one that refused
// longest ago gives way; bucket::HeavyHitters' for each. Memory: 18 MiB at most.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "bucket/heavy_hitters.h"
#include "node/types/messages.h"

namespace brigade::node {

class RefusedKeys {
 public:
  static constexpr std::size_t kLimits = 128;
  static constexpr base::Duration kPeriod = std::chrono::minutes(10);

  void note(std::string_view limit, const KeyHash& key, std::string_view text, base::TimePoint now,
            std::uint64_t times = 1);
  void forget(const std::string& limit) { limits_.erase(limit); }
  [[nodiscard]] RefusedReport report(std::string_view limit, base::TimePoint now) const;

  // One report of what several nodes say, the most refused first.
  [[nodiscard]] static RefusedReport merged(const std::vector<RefusedReport>& all);

 private:
  struct Limit {
    std::array<bucket::HeavyHitters, 2> counts;  // of this period and the last one
    base::TimePoint begun;
    base::TimePoint last;
    // As of now: periods that are over are behind it.
    void turn(base::TimePoint now);
  };
  std::map<std::string, Limit, std::less<>> limits_;
};

}  // namespace brigade::node
