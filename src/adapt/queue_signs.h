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
  // Answers got slower until all were cut short. Those hide how long the queue is.
  [[nodiscard]] bool has_outgrown_timeouts(const Answers& answers, const Typical& newest) const;
  [[nodiscard]] bool any() const { return suspicion_ > 0; }
  void dismiss() { suspicion_ = 0; }

  // These answers stood in no queue.
  void learn(const Typical& newest);
  [[nodiscard]] double usual_latency() const { return usual_latency_; }
  void lower_usual_latency(double latency);

 private:
  double suspicion_ = 0;  // about the seconds by which the queue grew while all signs were there
  double usual_latency_ = 0;
  double usual_ahead_ = 0;
  double learned_ = 0;
};

}  // namespace brigade::adapt
