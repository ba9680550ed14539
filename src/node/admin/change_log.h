// The cluster's latest audit events, as far as this node has heard of them. They are kept in memory
// only: a restarted node learns them again from survey replies.
#pragma once

#include <cstddef>
#include <set>
#include <vector>

#include "node/types/messages.h"

namespace brigade::node {

class ChangeLog {
 public:
  // So many commands. One about a customer has an event for each limit, since users may see only
  // some.
  static constexpr std::size_t kKept = 50;
  static constexpr std::size_t kEventsMax = 400;

  // Ignores events that it has already, and drops the oldest beyond kKept. An event that forgets a
  // key erases it from all earlier ones, also from those that come later from another member.
  void add(const std::vector<ChangeEvent>& events);
  // Oldest first.
  [[nodiscard]] std::vector<ChangeEvent> events() const { return {events_.begin(), events_.end()}; }

 private:
  std::set<ChangeEvent> events_;
};

}  // namespace brigade::node
