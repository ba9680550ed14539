// Requests that wait at a shard's leader.
#pragma once

#include <cstddef>
#include <map>
#include <utility>

#include "node/types/messages.h"
#include "node/types/requester.h"

namespace brigade::node {

struct HeldRequest {
  DecisionRequest request;
  base::TimePoint since;     // slow clock
  std::size_t waits_at = 0;  // of a joint request: the part that waits
};
using HeldRequests = std::map<std::pair<NodeId, Ticket>, HeldRequest>;

}  // namespace brigade::node
