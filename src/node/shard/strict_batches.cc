#include "node/shard/strict_batches.h"

#include <algorithm>

namespace brigade::node {
namespace {

template <class One>
void take_first(std::deque<std::pair<Requester, One>>& waiting, std::size_t most,
                std::vector<Requester>& requesters, std::vector<One>& commands) {
  for (most = std::min(most, waiting.size()); most > 0; --most) {
    requesters.push_back(waiting.front().first);
    commands.push_back(std::move(waiting.front().second));
    waiting.pop_front();
  }
}

}  // namespace

void StrictBatches::add(NodeId from, const DecisionRequest& request, Tokens floor) {
  if (takes_.size() >= kTakesMax) {
    return;  // it is asked again
  }
  takes_.emplace_back(Requester{.node = from, .ticket = request.ticket},
                      StrictTake{.ledger = request.ledger,
                                 .id = request.id,
                                 .cost = request.cost,
                                 .floor = floor,
                                 .peek = request.peek,
                                 .reserve = request.reserve,
                                 .holder = request.ticket,
                                 .charge = request.charge});
}

void StrictBatches::add(NodeId from, const SettlementRequest& request) {
  settles_.emplace_back(Requester{.node = from, .ticket = request.ticket},
                        StrictSettle{.ledger = request.ledger,
                                     .id = request.id,
                                     .actual = request.actual,
                                     .holder = request.holder,
                                     .cost = request.cost});
}

std::optional<StrictBatches::Batch> StrictBatches::next(ShardTime now) {
  if (under_way_ || (takes_.empty() && settles_.empty())) {
    return std::nullopt;
  }
  under_way_ = true;
  Batch batch{.command = {.stamp = now}};
  take_first(takes_, kBatchMax, batch.takes, batch.command.takes);
  take_first(settles_, kBatchMax, batch.settles, batch.command.settles);
  return batch;
}

StrictBatches::Batch StrictBatches::clear() {
  Batch all;
  take_first(takes_, SIZE_MAX, all.takes, all.command.takes);
  take_first(settles_, SIZE_MAX, all.settles, all.command.settles);
  under_way_ = false;
  return all;
}

}  // namespace brigade::node
