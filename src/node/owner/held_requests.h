// Requests that wait at a shard's leader.
#pragma once

#include <map>
#include <utility>

#include "node/types/messages.h"

namespace brigade::node {

// The node that sent a request, and the ticket that its reply must carry.
struct Requester {
  NodeId node;
  Ticket ticket = 0;
  friend bool operator==(const Requester&, const Requester&) = default;
};

struct HeldRequest {
  DecisionRequest request;
  base::TimePoint since;  // slow clock
};
using HeldRequests = std::map<std::pair<NodeId, Ticket>, HeldRequest>;

}  // namespace brigade::node
