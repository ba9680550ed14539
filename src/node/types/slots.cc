#include "node/types/slots.h"

#include <algorithm>

namespace brigade::node {

void SlotsStatus::add(const SlotsStatus& other) {
  allowed += other.allowed;
  in_use += other.in_use;
  unknown += other.unknown;
  waiting += other.waiting;
  keys += other.keys;
  pinned = pinned || other.pinned;
  latency = std::max(latency, other.latency);
  totals.taken += other.totals.taken;
  totals.settled += other.totals.settled;
  totals.overloaded += other.totals.overloaded;
  totals.expired += other.totals.expired;
}

}  // namespace brigade::node
