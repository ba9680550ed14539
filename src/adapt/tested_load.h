// The most requests in flight that a service has lately answered in time. They can be far more than
// its throughput suggests, if they come in batches or if some of them hang.
#pragma once

namespace brigade::adapt {

class TestedLoad {
 public:
  // After `turns` unloaded turns: the requests in flight, and whether the latency is too high.
  void add(double requests, bool slow, double turns);
  [[nodiscard]] double requests() const { return tested_; }

 private:
  double tested_ = 0;
  // A count is tested only when a further period has passed, in which its requests have ended.
  double highest_ = 0;
  double highest_before_ = 0;
  double period_ = 0;  // turns
};

}  // namespace brigade::adapt
