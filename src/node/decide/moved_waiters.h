// The dates of the tenants' requests that draining nodes have just sent away. A client tells only
// how long it has waited, and not when its request joined the shared queues (protocol 15.9).
//
// Threads: single-threaded (owner: Waiters). Limits: what waited at those nodes.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "node/types/queues.h"

namespace brigade::node {

class MovedWaiters {
 public:
  static constexpr base::Duration kKept = base::seconds(2);

  void add(const WaitersMoved& moved, base::TimePoint now) {
    std::erase_if(dates_, [&](const auto& one) { return one.second.until <= now; });
    until_ = now + kKept;
    for (const WaitersMoved::One& one : moved.all) {
      dates_[{one.group, one.arrival}] = {.told = one, .until = until_};
    }
  }
  // Takes out the request of this group whose arrival is the nearest, if that is `within` so much.
  // All are in microseconds.
  std::optional<WaitersMoved::One> take(std::uint64_t group, std::int64_t arrival,
                                        std::int64_t within) {
    const auto distance = [&](auto one) { return std::abs(one->second.told.arrival - arrival); };
    const auto first = dates_.lower_bound({group, arrival - within});
    const auto end = dates_.upper_bound({group, arrival + within});
    if (first == end) {
      return std::nullopt;
    }
    auto nearest = dates_.lower_bound({group, arrival});
    if (nearest == end || (nearest != first && distance(std::prev(nearest)) <= distance(nearest))) {
      --nearest;
    }
    return dates_.extract(nearest).mapped().told;
  }
  void expire(base::TimePoint now) {
    if (now >= until_) {
      dates_.clear();
    }
  }

 private:
  struct Kept {
    WaitersMoved::One told;
    base::TimePoint until;
  };

  std::map<std::pair<std::uint64_t, std::int64_t>, Kept> dates_;  // by group and arrival
  base::TimePoint until_;                                         // of the latest
};

}  // namespace brigade::node
