// What is known of one queue's workers, and outlasts its bounds (protocol 10.4).
// Times are in seconds.
#pragma once

#include <algorithm>

#include "adapt/answers.h"

namespace brigade::adapt {

class Workers {
 public:
  // These answers stood in no queue.
  void learn(const Typical& newest);
  void lower_usual_latency(double latency) { usual_latency_ = std::min(usual_latency_, latency); }
  [[nodiscard]] double usual_latency() const { return usual_latency_; }
  [[nodiscard]] double usual_ahead() const { return usual_ahead_; }
  // The latency without a queue.
  [[nodiscard]] double work() const { return std::max(found_work, usual_latency_); }

  double found_work = 0;        // by a bound; it counts while it is above the usual latency
  double patience = 0;          // after which requests in the queue are cut short; 0: not known
  double proven_at = kLongAgo;  // when fewer requests were last quicker

 private:
  double usual_latency_ = 0;
  double usual_ahead_ = 0;
  double learned_ = 0;
};

}  // namespace brigade::adapt
