// Chooses which admissions of a limit are counted for their keys: all while the limit is quiet, and
// about kSampledPerSecond while it is busy.
//
// Sampling is by cost. Points fall on the running total of costs at exponentially distributed
// distances with the mean `step`. A request that covers a point is counted, with its cost divided
// by the probability of that. So a key's count is unbiased, and its variance is at most
// `step` x its true total, however uneven the costs are.
//
// Threads: single-threaded.
#pragma once

#include <cstdint>

#include "base/prng.h"
#include "base/time.h"
#include "base/tokens.h"

namespace brigade::bucket {

class CostSampler {
 public:
  static constexpr std::uint32_t kExactPerSecond = 1000;
  static constexpr std::uint32_t kSampledPerSecond = 500;

  struct Sample {
    double weight = 0;  // in tokens; 0: the request is not counted
    double step = 0;    // in force now; 0: all requests are counted
  };

  // True: the admission is not counted. Otherwise call sample() for it. Requires: cost >= 0.
  [[nodiscard]] bool skips(base::Tokens cost, base::TimePoint now) {
    if (cost.micro() >= to_next_ || now >= slice_ends_) [[unlikely]] {
      return false;
    }
    to_next_ -= cost.micro();
    ++admissions_;
    return true;
  }
  [[nodiscard]] Sample sample(base::Tokens cost, base::TimePoint now, base::Prng& rng);

  // How far a key's true total may be from its count, 99 times in 100.
  [[nodiscard]] static double error_of(double count, double step);

 private:
  void begin_slice(double step, base::TimePoint now, base::Prng& rng);
  void draw(base::Prng& rng);

  std::int64_t to_next_ = 0;  // micro-tokens until the next point
  // The step is fixed for a slice, which ends after a second or with more than kExactPerSecond
  // samples.
  base::TimePoint slice_ends_{};
  std::uint64_t admissions_ = 0;  // in this slice, like the next two
  std::uint32_t samples_ = 0;
  double total_ = 0;        // without what skips() has taken from `drawn_`
  std::int64_t drawn_ = 0;  // `to_next_` as it began
  double step_ = 0;
};

}  // namespace brigade::bucket
