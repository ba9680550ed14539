// Finds the few visitors whose requests are the only slow ones in a queue (protocol 10.4). Such
// requests may wait for their visitor's own lock or upload, which shows every sign of a queue at a
// server with room.
//
// Times are in seconds. Allocates nothing.
#pragma once

#include <array>
#include <cstdint>

namespace brigade::adapt {

class SlowVisitors {
 public:
  // `usual`: the route's latency without a queue.
  void answer(std::uint32_t visitor, double latency, double usual, double now);

  [[nodiscard]] bool any(double now) const { return now < any_slow_until_; }
  // Some visitors are slow, and nothing shows that the others wait.
  [[nodiscard]] bool explain_wait(double now) const;
  [[nodiscard]] bool crowd_surely_waits(double now) const;
  [[nodiscard]] bool is_slow(std::uint32_t visitor, double now) const;
  // It is slow, while another visitor was last answered quickly.
  [[nodiscard]] bool waits_alone(std::uint32_t visitor, double now) const {
    return explain_wait(now) && last_was_quick_ && quick_ != visitor && is_slow(visitor, now);
  }
  // Some are slow, while the others have lately been quick. So the server has room.
  [[nodiscard]] bool others_pass(double now) const;

 private:
  struct Suspect {
    std::uint32_t visitor = 0;
    int score = 0;            // its late answers less its quick ones, as in a CUSUM test
    bool has_waited = false;  // so it has counted for the crowd
    double late_at = 0;
    double slow_until = 0;
  };

  void count_other(std::uint32_t visitor, bool has_waited, double latency, double now);

  std::array<Suspect, 8> suspects_{};  // those with the latest late answers
  double any_slow_until_ = 0;
  double crowd_score_ = 0;
  double crowd_waits_until_ = 0;
  // The last quick answer to a visitor that was not slow.
  std::uint32_t quick_ = 0;
  double quick_until_ = 0;
  bool last_was_quick_ = false;
};

}  // namespace brigade::adapt
