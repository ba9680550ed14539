#include "node/leader/waiting_requests.h"

#include <algorithm>
#include <utility>

namespace brigade::node {
namespace {

// By reason. A request that was kept longer could be charged when nobody waits for it any more.
constexpr std::array<base::Duration, 6> kLongestWaits{
    base::seconds(1), base::milliseconds(100), base::milliseconds(250),
    base::seconds(1), base::seconds(1),        base::seconds(1)};

}  // namespace

WaitingRequests::WaitingRequests(HeldRequests for_log) {
  all_[index_of(Wait::kLog)] = std::move(for_log);
}

void WaitingRequests::add(Wait reason, NodeId from, HeldRequest held) {
  if (HeldRequests& waiting = all_[index_of(reason)]; waiting.size() < kMost) {
    const std::pair who(from, held.request.ticket);
    waiting.emplace(who, std::move(held));
  }
}

void WaitingRequests::remove(NodeId from, Ticket ticket) {
  for (HeldRequests& waiting : all_) {
    waiting.erase({from, ticket});
  }
}

HeldRequests WaitingRequests::take(Wait reason, base::TimePoint now, const KeyHash* key) {
  HeldRequests of_key;
  std::erase_if(all_[index_of(reason)], [&](const auto& one) {
    const HeldRequest& held = one.second;
    return now - held.since >= kLongestWaits[index_of(reason)] ||
           (key != nullptr && part_at(held.request, held.waits_at).ledger.key == *key &&
            of_key.insert(one).second);
  });
  return key != nullptr ? std::move(of_key) : take_all(reason);
}

HeldRequests WaitingRequests::take_all(Wait reason) {
  return std::exchange(all_[index_of(reason)], {});
}

bool WaitingRequests::has_round_of(NodeId from, const DecisionRequest& request) const {
  // The queue for slots can refuse a request while a copy of it waits here.
  return !request.slot.wanted && std::ranges::any_of(all_, [&](const HeldRequests& waiting) {
    const auto held = waiting.find({from, request.ticket});
    return held != waiting.end() && held->second.request.round.number == request.round.number;
  });
}

}  // namespace brigade::node
