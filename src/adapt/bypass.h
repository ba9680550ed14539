// Answers that overtake many much older requests of their route (protocol 10.4). Cache hits do so
// beside a queue. If they took the route's usual time, the server has room for its work, and the
// slow requests wait for something else, such as their visitor. Times are in seconds.
#pragma once

#include <algorithm>

#include "adapt/answers.h"

namespace brigade::adapt {

class Bypass {
 public:
  // The mean latency of answers that stood in no queue.
  void learn(double mean) {
    learned_ = std::min(learned_ + 1, 200.0);
    work_ += (std::min(mean, 5 * work_) - work_) / learned_;
  }
  void add(double began, double latency) {
    ended_at_ = began + latency;
    worked_ += (std::min(latency, 2 * work_) - worked_) / 4;
  }

  [[nodiscard]] double work() const { return work_; }
  [[nodiscard]] bool seen_since(double time) const { return ended_at_ > time; }
  [[nodiscard]] bool has_worked() const { return 4 * worked_ > work_; }

 private:
  double work_ = 0.05;  // a guess, which counts as one answer
  double learned_ = 1;
  double worked_ = 0;  // a moving mean of their latencies
  double ended_at_ = kLongAgo;
};

}  // namespace brigade::adapt
