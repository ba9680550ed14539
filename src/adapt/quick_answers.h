// Tells quick answers beside a route's slow ones, such as cache hits, from the end of its trouble
// (protocol 10.4). The first kind would hide a queue. Times are in seconds.
#pragma once

#include <algorithm>

#include "adapt/answers.h"

namespace brigade::adapt {

class QuickAnswers {
 public:
  // `has_overtaken`: an older request of its route is still open.
  void add(double latency, bool has_overtaken) {
    const bool is_slow = latency >= kQuick;
    run_by_chance_ = is_slow || has_overtaken ? 1 : run_by_chance_ * (1 - slow_part_);
    slow_part_ += ((is_slow ? 1 : 0) - slow_part_) / 24;
    slow_part_ = run_by_chance_ < kUnlikely ? 0 : slow_part_;
    slow_latency_ += is_slow ? (latency - slow_latency_) / 4 : 0;
  }

  // An answer with this latency has bypassed the queue of the slow ones, if they have one.
  [[nodiscard]] bool is_beside_slow(double latency) const {
    return slow_part_ > kManySlow && latency < std::min(kQuick, slow_latency_ / 8);
  }

 private:
  static constexpr double kManySlow = 0.25;
  static constexpr double kUnlikely = 0.001;

  double slow_part_ = 0;  // of the answers, and their mean
  double slow_latency_ = 0;
  double run_by_chance_ = 1;  // the probability of so many quick answers in a row
};

}  // namespace brigade::adapt
