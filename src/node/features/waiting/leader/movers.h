// The requests of one queue that a draining node has just sent away. Until they can be back,
// nobody behind the first of them gets the tokens that they have saved up (protocol 15.3). Those
// that waited in a shared queue hold up only the later requests of their group (15.9).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "node/features/waiting/leader/turn_queue.h"

namespace brigade::node {

class Movers {
 public:
  void add(const QueuePlace& place, bucket::Permille reserved, base::Duration wait,
           base::TimePoint now) {
    if (!any(now)) {
      *this = {};
    }
    if (place.was_elsewhere) {
      std::int64_t& last = last_of_group_[place.group];
      last = std::max(last, place.id.arrival.micros);
    } else {
      const Rank rank(reserved, place.id.arrival);
      first_ = std::min(first_.value_or(rank), rank);
    }
    until_ = std::max(until_, now + wait);
  }
  [[nodiscard]] bool any(base::TimePoint now) const { return now < until_; }
  [[nodiscard]] base::TimePoint until() const { return until_; }
  [[nodiscard]] base::Duration hold_up(const TurnQueue::Entry& entry, base::TimePoint now) const {
    const auto last = last_of_group_.find(entry.group);
    const bool is_behind = (first_ && Rank(entry.reserved, entry.arrival) > *first_) ||
                           (last != last_of_group_.end() && entry.arrival.micros > last->second);
    return any(now) && is_behind ? until_ - now : base::Duration::zero();
  }

 private:
  using Rank = std::pair<bucket::Permille, QueueArrival>;

  std::optional<Rank> first_;
  std::map<std::uint64_t, std::int64_t> last_of_group_;  // arrivals
  base::TimePoint until_ = base::TimePoint::min();
};

}  // namespace brigade::node
