// Tells a queue from a delay by how far answers overtake each other (protocol 10.4). Requests leave
// a queue in order, so only their work mixes them up, however long the queue gets. A delay varies
// more as it grows.
//
// Times are in seconds. Allocates nothing.
#pragma once

#include <array>
#include <cstdint>

namespace brigade::adapt {

class Overtaking {
 public:
  enum class Finding : std::uint8_t {
    kNone,
    kHint,  // of a queue, which chance could explain
    kQueue
  };

  // `newest`: the latency of the newest answers. `usual`: that without a queue.
  void answer(double began, double latency, double newest, double usual);
  // The work has got slower, and since then only the wait has grown.
  [[nodiscard]] Finding find(double newest, double usual, double now) const;

 private:
  // The answers that came while the latency was in one range.
  struct Level {
    double answers = 0;
    double lead = 0;  // sums; an answer's lead is how much earlier it began than the one before
    double latency = 0;
    double answered_at = 0;
  };

  std::array<Level, 18> levels_{};  // two for each doubling
  double previous_began_ = 0;
  double usual_lead_ = 0;
  double learned_ = 0;
};

}  // namespace brigade::adapt
