#include "node/types/actions.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <variant>

namespace brigade::node {

template <class One>
void send_in_batch(std::vector<Send>& sends, NodeId to, One one, base::TimePoint expires) {
  constexpr std::ptrdiff_t kLookedAt = 64;
  const auto end = sends.rbegin() + std::min(kLookedAt, std::ssize(sends));
  const auto moves_tokens = [](const Send& send) {
    return std::holds_alternative<LeaseReply>(send.message) ||
           std::holds_alternative<LeaseReturn>(send.message);
  };
  const auto last = std::find_if(sends.rbegin(), end, [&](const Send& send) {
    const auto* batch = std::get_if<Batch<One>>(&send.message);
    return send.to == to &&
           (batch != nullptr ? send.expires == expires && batch->all.size() < Batch<One>::kMost
                             : moves_tokens(send));
  });
  Send& send =
      last != end && !moves_tokens(*last)
          ? *last
          : sends.emplace_back(Send{.to = to, .message = Batch<One>(), .expires = expires});
  std::get<Batch<One>>(send.message).all.push_back(std::move(one));
}

template void send_in_batch(std::vector<Send>&, NodeId, DecisionRequest, base::TimePoint);
template void send_in_batch(std::vector<Send>&, NodeId, DecisionReply, base::TimePoint);
template void send_in_batch(std::vector<Send>&, NodeId, DeputyRequest, base::TimePoint);
template void send_in_batch(std::vector<Send>&, NodeId, DeputyReply, base::TimePoint);

void Actions::clear() {
  sends.clear();
  raft.clear();
  writes.clear();
  queued.clear();
  answers.clear();
  settled.clear();
  admin.clear();
  removed.clear();
  problems.clear();
  notes.clear();
}

}  // namespace brigade::node
