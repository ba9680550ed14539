// Whom a reply goes to.
#pragma once

#include <cstdint>
#include <memory>

#include "node/types/messages.h"

namespace brigade::node {

struct HeldRequest;

// The node that sent a request, and the ticket that its reply must carry.
struct Requester {
  NodeId node;
  Ticket ticket = 0;
  // Of a strict limit: the request, if a ban or a queue must review its reply, or the log decides
  // another part than the first. Else null.
  std::shared_ptr<const HeldRequest> watched = {};
  // Of a joint request: what its owner has decided about the other parts. Else null.
  std::shared_ptr<const DecisionReply> others = {};
  std::uint32_t logged = 1;  // a bit for each part that the log decides, which has a take
  // Of a settlement that its owner has made: its reply, which waits for the log's note. Else null.
  std::shared_ptr<const Settled> told = {};
  friend bool operator==(const Requester&, const Requester&) = default;
};

}  // namespace brigade::node
