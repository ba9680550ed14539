// Tells from a server's answers, without refusing anything, whether a queue is building behind the
// middleware (protocol 10.4). Times are in seconds. Allocates nothing.
#pragma once

#include <optional>

#include "adapt/answers.h"

namespace brigade::adapt {

class QueueSigns {
 public:
  // Weighs the answers of the last `seconds`. `work`: the latency without a queue. If a queue is
  // likely, it returns the answers from when that was half as long.
  std::optional<Typical> weigh(const Answers& answers, const Typical& newest, double in_flight,
                               double work, double seconds);
  [[nodiscard]] bool any() const { return suspicion_ > 0; }
  void dismiss() { suspicion_ = 0; }

 private:
  double suspicion_ = 0;  // about the seconds by which the queue grew while all signs were there
};

}  // namespace brigade::adapt
