// Tells a queue from a delay by the chance gaps between requests (protocol 10.4). In a queue, each
// request adds to the wait of those behind it, and each gap shortens that wait. A delay only
// follows the clock.
//
// Times are in seconds. Allocates nothing.
#pragma once

#include <array>
#include <cstddef>
#include <limits>
#include <span>

#include "adapt/answers.h"

namespace brigade::adapt {

class Spacing {
 public:
  static constexpr std::size_t kKept = 96;

  // None is true while there is too little to tell.
  struct Finding {
    bool is_queue = false;
    bool is_delay = false;
    bool is_uneven = false;  // neighbours differ more than they do in most queues
    bool is_steep = false;   // the rise of the latency
  };
  // The means of some requests that were admitted one after the other.
  struct Point {
    double began = 0;
    double place = 0;  // in the order of admission
    double latency = 0;
    double quickest = 0;  // of the latencies
    double answers = 0;
  };

  // `latency`: that of the newest answers.
  void enter(double now, double latency);
  // The request stood in no queue.
  void drop(double began);
  void answer(double began, double latency);
  // The requests come at equal distances, as from a load test, so their gaps tell nothing.
  [[nodiscard]] bool is_paced() const { return 3 * gap_deviation_ < gap_; }
  // Judges the slow answers. `usual`: the latency without a queue.
  [[nodiscard]] Finding find(const Typical& newest, double usual) const;

 private:
  // Requests that were admitted at about the same time.
  struct Group {
    double first = 0;
    double admitted = 0;
    double answered = 0;
    double began = 0;  // sums
    double latency = 0;
    double quickest = std::numeric_limits<double>::infinity();
  };

  // Null: it is no longer kept.
  [[nodiscard]] Group* group_of(double began);
  // One point for each `scale` groups whose answers were slow, the newest first.
  [[nodiscard]] std::span<const Point> slow_points(const Typical& newest, double usual,
                                                   std::size_t scale, std::span<Point> room) const;

  std::array<Group, kKept> groups_{};
  std::size_t added_ = 0;
  double entered_at_ = 0;
  // Moving means of the time between two requests.
  double gap_ = 0;
  double gap_deviation_ = 0;
};

}  // namespace brigade::adapt
