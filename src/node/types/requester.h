// Whom a reply goes to.
#pragma once

#include <memory>

#include "node/types/messages.h"

namespace brigade::node {

// The node that sent a request, and the ticket that its reply must carry.
struct Requester {
  NodeId node;
  Ticket ticket = 0;
  // Of a strict limit with `ban`: the request, for the review of its reply. Else null.
  std::shared_ptr<const DecisionRequest> watched = {};
  // Of a joint request: what its owner has decided about the other parts. Else null.
  std::shared_ptr<const DecisionReply> others = {};
  friend bool operator==(const Requester&, const Requester&) = default;
};

}  // namespace brigade::node
