// Requests that wait at a shard's leader.
#pragma once

#include <map>
#include <memory>
#include <utility>

#include "node/types/messages.h"

namespace brigade::node {

// The node that sent a request, and the ticket that its reply must carry.
struct Requester {
  NodeId node;
  Ticket ticket = 0;
  // Of a strict limit with `ban`: the request, for the review of its reply. Else null.
  std::shared_ptr<const DecisionRequest> watched = {};
  friend bool operator==(const Requester&, const Requester&) = default;
};

struct HeldRequest {
  DecisionRequest request;
  base::TimePoint since;  // slow clock
};
using HeldRequests = std::map<std::pair<NodeId, Ticket>, HeldRequest>;

}  // namespace brigade::node
