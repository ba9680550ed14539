// One visitor's slow requests can show all signs of a queue. But other requests then pass them, and
// take the usual time (protocol 10.4). Times are in seconds.
#pragma once

#include "adapt/answers.h"

namespace brigade::adapt {

class Passing {
 public:
  // Whether a request with this latency did the usual work, and did not wait.
  [[nodiscard]] static bool is_unhindered(double latency, double usual);

  // Such a request was answered.
  void note_unhindered(double began);
  // It has also overtaken many requests. `slowdown`: their mean latency over the usual one.
  void note_overtaking(double ended, double slowdown);
  // `before`: the newest answers of the last call.
  void follow(const Typical& before, const Typical& newest, double usual);

  [[nodiscard]] bool has_overtaken(double now) const { return now < overtaken_until_; }
  // An unhindered request began beside the newest slow ones.
  [[nodiscard]] bool has_passed(const Typical& newest, double usual) const;
  // Requests at the usual `demand` have not yet had the time to pass.
  [[nodiscard]] bool is_awaited(double demand, double usual, double now) const;

 private:
  double unhindered_at_ = kLongAgo;  // when the last such request began
  double overtaken_until_ = kLongAgo;
  double slow_since_ = 0;  // from when unhindered answers would have been seen
};

}  // namespace brigade::adapt
