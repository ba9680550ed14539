// Finds a queue that is older than the ceiling, as after a node's restart (protocol 10.4). Neither
// the usual latency nor the requests ahead are known then. Times are in seconds.
#pragma once

#include <optional>

#include "adapt/answers.h"

namespace brigade::adapt {

class FirstAnswers {
 public:
  void add(double began, double latency);
  // By how many seconds a second the latency has risen, if it was high from `start` on, and rose as
  // in a queue.
  [[nodiscard]] std::optional<double> rise(const Typical& newest, double start) const;
  void dismiss() { is_dismissed_ = true; }

 private:
  // The first slow requests: their means, their last start and their longest latency.
  double count_ = 0;
  double began_ = 0;
  double latency_ = 0;
  double until_ = 0;
  double longest_ = 0;
  double answers_ = 0;
  double front_ = 0;     // the last start of any that is answered
  double disorder_ = 0;  // by how much answers lag behind that, on average
  bool is_dismissed_ = false;
};

}  // namespace brigade::adapt
