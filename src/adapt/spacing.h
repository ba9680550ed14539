// Tells a queue from a delay by the chance gaps between requests (protocol 10.4). In a queue, a
// request that comes a second later waits a second less. Behind a delay it takes just as long.
//
// Times are in seconds. Allocates nothing.
#pragma once

#include <array>
#include <cstddef>
#include <optional>

#include "adapt/answers.h"

namespace brigade::adapt {

class Spacing {
 public:
  void add(double began, double latency) { answers_[added_++ % kKept] = {began, latency}; }
  // If the slow answers seem to have met a delay: by how many seconds it rises in a second.
  // `usual`: the latency without a queue.
  [[nodiscard]] std::optional<double> rise_of_delay(const Typical& newest, double usual) const;

 private:
  static constexpr std::size_t kKept = 128;
  struct Sample {
    double began = 0;
    double latency = 0;
  };

  std::array<Sample, kKept> answers_{};
  std::size_t added_ = 0;
};

}  // namespace brigade::adapt
