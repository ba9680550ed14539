// The dates of the tenants' requests that draining nodes have just sent away. A client tells only
// how long it has waited, and not when its request joined the shared queues (protocol 15.9).
//
// Threads: single-threaded (owner: Waiters). Limits: what waited at those nodes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "node/types/queues.h"

namespace brigade::node {

class MovedWaiters {
 public:
  static constexpr base::Duration kKept = base::seconds(2);

  void add(const WaitersMoved& moved, base::TimePoint now);
  // The arrival times that a draining node has sent for the request of this group that arrived
  // nearest to `arrival`, at most `within` away. The results keep the order of the callers'
  // arrivals. All times are in microseconds.
  std::optional<WaitersMoved::One> take(std::uint64_t group, std::int64_t arrival,
                                        std::int64_t within);
  void expire(base::TimePoint now) {
    if (now >= until_) {
      dates_.clear();
    }
  }

 private:
  struct Kept {
    WaitersMoved::One told;
    base::TimePoint until;
    std::optional<std::int64_t> taken_by = {};  // the arrival that its request told
  };

  std::map<std::pair<std::uint64_t, std::int64_t>, Kept> dates_;  // by group and arrival
  base::TimePoint until_;                                         // of the latest
};

}  // namespace brigade::node
