// Where a shard's leader settles and renews slots, and logs their marks (protocol 9.3 and 9.4).
#include <utility>

#include "node/leader/shard_leader.h"

namespace brigade::node {

void ShardLeader::on(NodeId from, const SlotSettleRequest& request, Instant now) {
  owned_.want(now);
  if (!rotating() && owned_.in_authority(now) && slots_.settle(from, request, now)) {
    return wake_waiters(now);
  }
  send(from, not_here<SlotSettleReply>(request.ticket, true));
}

void ShardLeader::on(NodeId from, const SlotRenewRequest& request, Instant now) {
  owned_.want(now);
  if (rotating() || !owned_.in_authority(now) || !slots_.renew(from, request, now)) {
    send(from, not_here<SlotSettleReply>(request.ticket, true));
  }
}

void ShardLeader::run_slots(Instant now) {
  slots_.run(now);
  wake_waiters(now);
  if (auto marks = slots_.next_marks(stamp(now), now)) {
    propose(*std::move(marks), {.marks = true}, now);
  }
}

}  // namespace brigade::node
