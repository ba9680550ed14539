#include "gossip/probe_order.h"

namespace brigade::gossip {

void ProbeOrder::add(NodeId id, base::Prng& rng) {
  if (!contains(id)) {
    const std::size_t place = next_ + rng.below(order_.size() - next_ + 1);
    order_.insert(order_.begin() + static_cast<std::ptrdiff_t>(place), id);
  }
}

NodeId ProbeOrder::next(const MemberTable& members, base::Prng& rng) {
  // Each pass drops who is not live any more; a second one starts with the survivors.
  for (int pass = 0; pass < 2; ++pass) {
    while (next_ < order_.size()) {
      const NodeId id = order_[next_++];
      const Peer* const peer = members.find(id);
      if (peer != nullptr && is_live(peer->member.state)) {
        return id;
      }
    }
    order_ = members.live();
    rng.shuffle(order_);
    next_ = 0;
  }
  return {};
}

}  // namespace brigade::gossip
