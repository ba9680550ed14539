// Logs this node's ceilings: once a minute for each limit while one lasts, and when it ends. Also
// logs a watched service of which a ceiling gets no samples.
#pragma once

#include <map>
#include <span>
#include <string>

#include "base/time.h"

namespace brigade::node {
struct BucketReport;
}

namespace brigade::app {

class CeilingWarnings {
 public:
  // Call about once a second, with the buckets of all limits that have ceilings.
  void follow(std::span<const node::BucketReport> buckets, base::TimePoint now);

 private:
  struct Told {
    bool throttled = false;
    bool had_problem = false;  // at the last call; a new limit has one until its first sample
    base::TimePoint ceiling_again = base::TimePoint::min();
    base::TimePoint problem_again = base::TimePoint::min();
  };

  std::map<std::string, Told> told_;  // by limit
};

}  // namespace brigade::app
