// Whether this node's disk or event loop lags far behind those of the other voters (protocol 8.8).
//
// Threads: single-threaded (owner: node).
#pragma once

#include <cstddef>
#include <span>

#include "base/time.h"
#include "node/types/published.h"

namespace brigade::node {

class LagDetector {
 public:
  // Call once a second. Sets `slow_disk` and `slow_loop` in `own`. `others`: of the nodes that vote
  // with this one.
  void observe(LoadReport& own, std::span<const LoadReport> others, base::TimePoint now);
  // What a sync takes at most voters.
  [[nodiscard]] base::Duration usual_sync() const { return usual_sync_; }

 private:
  struct Sign {
    bool on = false;
    int against = 0;          // samples in a row that say otherwise
    double stalls = 0;        // the weight of samples far above the least threshold; it fades
    double usual_stalls = 0;  // the same of the other voters' median
    int since_stall = 0;      // samples
    int gap = 0;              // samples between the last two stalls
    void observe(double value, double least, double others, int begins_after);
  };

  Sign disk_;
  Sign loop_;
  int loop_moves_ = 0;  // of any voter, lately
  std::ptrdiff_t slow_loops_ = 0;
  base::TimePoint moves_forgotten_at_{};
  base::Duration usual_sync_{0};
};

}  // namespace brigade::node
