// Whether a latency that has risen goes on rising with the requests ahead (protocol 10.4). In a
// queue it does. Behind a dependency that has become slower it stays level, however many are open.
#pragma once

#include "adapt/answers.h"

namespace brigade::adapt {

class Rise {
 public:
  void follow(const Typical& newest, double usual_latency) {
    if (newest.latency < kRisen * usual_latency) {
      *this = {};
    } else if (newest.cut_short > kCutShort) {
      has_stopped_ = false;  // timeouts keep the latency level
    } else if (mark_.count == 0 || kStep * newest.ahead < mark_.ahead) {
      mark_ = newest;
    } else if (newest.ahead > kStep * mark_.ahead + 1) {
      has_stopped_ = newest.slope_to(mark_) <= kSlope;
      steps_ = has_stopped_ ? 0 : steps_ + 1;
      mark_ = newest;
    }
  }

  // How often in a row a third more requests ahead have come with a longer latency.
  [[nodiscard]] int steps() const { return steps_; }
  [[nodiscard]] bool has_stopped() const { return has_stopped_; }

 private:
  static constexpr double kRisen = 1.6;
  static constexpr double kCutShort = 0.3;
  static constexpr double kStep = 1.35;
  static constexpr double kSlope = 0.5;

  Typical mark_;  // at the last step
  int steps_ = 0;
  bool has_stopped_ = false;
};

}  // namespace brigade::adapt
