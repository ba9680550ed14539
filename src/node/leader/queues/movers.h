// The requests of one queue that a draining node has just sent away. Until they can be back,
// nobody behind the first of them gets the tokens that they have saved up (protocol 15.3).
#pragma once

#include <algorithm>
#include <utility>

#include "node/types/queues.h"

namespace brigade::node {

class Movers {
 public:
  using Rank = std::pair<bucket::Permille, QueueArrival>;

  void add(const Rank& rank, base::Duration wait, base::TimePoint now) {
    first_ = any(now) ? std::min(first_, rank) : rank;
    until_ = std::max(until_, now + wait);
  }
  [[nodiscard]] bool any(base::TimePoint now) const { return now < until_; }
  [[nodiscard]] base::TimePoint until() const { return until_; }
  [[nodiscard]] base::Duration hold_up(const Rank& rank, base::TimePoint now) const {
    return any(now) && rank > first_ ? until_ - now : base::Duration::zero();
  }

 private:
  Rank first_;
  base::TimePoint until_ = base::TimePoint::min();
};

}  // namespace brigade::node
