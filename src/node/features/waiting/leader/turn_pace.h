// Spaces out one queue's turns at the present rate of an adaptive limit, for the requests whose
// price its bucket cannot hold (protocol 10.1). Costs are the clients', and rates are per second.
#pragma once

#include <algorithm>

#include "adapt/round.h"
#include "base/time.h"

namespace brigade::node {

class TurnPace {
 public:
  // Saves up for the next turn, beginning with the first call. Returns the rest of its wait.
  base::Duration save_for(double cost, double rate, base::TimePoint now) {
    constexpr double kLateSeconds = 0.01;  // a look that is this late loses nothing
    const double passed = adapt::to_seconds(now - std::min(now, saved_at_));
    saved_ = std::min(saved_ + (rate * passed), cost + (rate * kLateSeconds));
    saved_at_ = now;
    return wait_for(cost, rate);
  }
  [[nodiscard]] base::Duration wait_for(double cost, double rate) const {
    return adapt::to_duration((cost - saved_) / rate);
  }
  void take(double cost) { saved_ -= cost; }
  void give_back(double cost) { saved_ += cost; }

 private:
  double saved_ = 0;
  base::TimePoint saved_at_ = base::kNever;
};

}  // namespace brigade::node
