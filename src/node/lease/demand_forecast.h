// The demand that this node expects of one limit soon, from its own history (protocol 7.5).
//
// Threads: single-threaded (owner: node). Times are on the slow line. Memory: 18 KB, fixed.
#pragma once

#include <algorithm>
#include <optional>

#include "base/time.h"
#include "base/tokens.h"
#include "forecast/periodic.h"

namespace brigade::node {

class DemandForecast {
 public:
  // With this, the periods that can be found are 2 s to 25 h.
  static constexpr base::Duration kSample = base::milliseconds(500);

  // `lead`: how far ahead it looks.
  explicit DemandForecast(base::Duration lead) : lead_(lead) {}

  // Counts a request. The history begins with the first one.
  void offer(base::Tokens cost, base::TimePoint now) {
    if (!ends_ || now >= *ends_) {
      sample_until(now);
    }
    offered_ = std::min(offered_ + cost, base::Tokens::micro(base::Tokens::kMaxMicro));
  }
  // In place of single requests: this is the demand from now on.
  void set_demand(base::Rate demand, base::TimePoint now);
  // The highest demand within the lead. Nothing: no forecast beats the last value.
  [[nodiscard]] std::optional<base::Rate> expected(base::TimePoint now);

 private:
  void sample_until(base::TimePoint now);

  base::Duration lead_;
  std::optional<base::TimePoint> ends_;  // the sample under way
  base::Tokens offered_;                 // in it
  base::Rate demand_;
  std::optional<base::Rate> expected_;
  forecast::PeriodicForecast history_;
};

}  // namespace brigade::node
