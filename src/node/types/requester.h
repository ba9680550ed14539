// Whom a reply goes to.
#pragma once

#include <memory>

#include "node/types/messages.h"

namespace brigade::node {

struct HeldRequest;

// The node that sent a request, and the ticket that its reply must carry.
struct Requester {
  NodeId node;
  Ticket ticket = 0;
  // Of a strict limit: the request, if a ban or a queue must review its reply. Else null.
  std::shared_ptr<const HeldRequest> watched = {};
  // Of a joint request: what its owner has decided about the other parts. Else null.
  std::shared_ptr<const DecisionReply> others = {};
  friend bool operator==(const Requester&, const Requester&) = default;
};

}  // namespace brigade::node
