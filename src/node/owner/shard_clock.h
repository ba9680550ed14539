// Shard time as a leader reads it: the last logged stamp, plus the derated time since the leader
// began (protocol 3.10).
#pragma once

#include "base/time.h"
#include "node/types/rights.h"

namespace brigade::node {

class ShardClock {
 public:
  ShardClock(ShardTime logged, base::Drift drift, base::Instant now)
      : first_(logged), drift_(drift), began_(now.slow) {}

  [[nodiscard]] ShardTime stamp(base::Instant now) const { return first_ + elapsed(now); }
  [[nodiscard]] base::Duration elapsed(base::Instant now) const {
    return drift_.derate(now.slow - began_);
  }

 private:
  ShardTime first_;
  base::Drift drift_;
  base::TimePoint began_;
};

}  // namespace brigade::node
