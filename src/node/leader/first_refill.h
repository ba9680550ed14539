// After a crash, in-memory buckets begin empty, and the requests that were held through the
// election arrive all at once. This says which of them may wait for the refill (protocol 6.32).
//
// Threads: single-threaded (owner: OwnerDecisions). Times are on the slow line.
#pragma once

#include <map>

#include "base/key_hash.h"
#include "base/time.h"

namespace brigade::node {

class FirstRefill {
 public:
  static constexpr base::Duration kLasts = base::milliseconds(100);

  // The term begins with empty buckets.
  void expect(base::TimePoint now) { expected_until_ = now + kHeldAtMost; }
  // Requests that were held are about to be decided.
  void open(base::TimePoint now) { until_ = now < expected_until_ ? now + kLasts : until_; }
  [[nodiscard]] bool is_open(base::TimePoint now) const { return now < until_; }

  // Whether a refused request gets its tokens in time, behind the others of its bucket. Alone it
  // would get them after `wait`. `refill` is the time that its cost takes.
  bool holds(const base::KeyHash& key, base::Duration wait, base::Duration refill,
             base::TimePoint now) {
    const auto others = ahead_.find(key);
    if (wait > until_ - now - (others != ahead_.end() ? others->second : base::Duration::zero())) {
      return false;
    }
    ahead_[key] += refill;
    return true;
  }
  [[nodiscard]] base::TimePoint next_round() const {
    return ahead_.empty() ? base::kNever : next_round_;
  }
  // Returns whether all that are held should be decided again now.
  bool begin_round(base::TimePoint now) {
    if (now < next_round()) {
      return false;
    }
    ahead_.clear();
    next_round_ = now + kRoundEvery;
    return true;
  }

 private:
  static constexpr base::Duration kHeldAtMost = base::seconds(2);
  static constexpr base::Duration kRoundEvery = base::milliseconds(5);

  base::TimePoint expected_until_ = base::TimePoint::min();
  base::TimePoint until_ = base::TimePoint::min();
  base::TimePoint next_round_{};
  std::map<base::KeyHash, base::Duration> ahead_;  // the refill that held requests need
};

}  // namespace brigade::node
