// Who is probed next: every live member once in each pass, in a random order (SWIM 4.3).
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/prng.h"
#include "gossip/member_table.h"

namespace brigade::gossip {

class ProbeOrder {
 public:
  // At a random place among those still to come in this pass, unless it has one.
  void add(NodeId id, base::Prng& rng);
  // Zero: no member lives.
  [[nodiscard]] NodeId next(const MemberTable& members, base::Prng& rng);
  [[nodiscard]] bool contains(NodeId id) const { return std::ranges::contains(order_, id); }

 private:
  std::vector<NodeId> order_;
  std::size_t next_ = 0;
};

}  // namespace brigade::gossip
