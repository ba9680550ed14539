// Logs when a circuit breaker has opened, and when it is closed again.
#pragma once

#include <cstdint>
#include <map>

#include "base/ids.h"
#include "base/time.h"

namespace brigade::node {
class Node;
}

namespace brigade::app {

class BreakerWarnings {
 public:
  // A breaker that opens more often is logged only so often.
  static constexpr base::Duration kEvery = base::seconds(10);

  // Call with each sample of the load. It also tells of a breaker that was open only in between.
  void follow(const node::Node& node, base::TimePoint now);

 private:
  struct Told {
    std::uint64_t opened = 0;
    bool open = false;
    base::TimePoint again = base::TimePoint::min();
  };

  std::map<base::NodeId, Told> told_;
};

}  // namespace brigade::app
