// The messages that settle, renew and call off reservations (protocol 6.11).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "node/types/commands.h"
#include "node/types/decision.h"
#include "node/types/rights.h"

namespace brigade::node {

// Ends a reservation on a home key or a strict limit: with what was used, or with nothing when the
// acquire that it belongs to came to nothing. Repeated until it is answered.
struct SettlementRequest {
  // The ticket of one that is sent once and needs no reply: the whole reservation was used, and
  // its owner may forget it (protocol 6.10).
  static constexpr Ticket kClose = 0;

  ShardId shard;
  Ticket ticket = 0;
  LedgerId ledger;
  KeyHash id;
  Tokens actual;
  Ticket holder = 0;          // not 0: only what this request was charged, and the id is free again
  Tokens cost;                // of a strict acquire that was not reserved, and comes to nothing
  KeyHash former_id = {};     // as in its DecisionRequest
  std::string key_text = {};  // likewise; an overdraft is charged with it
  std::optional<Tokens> melted = {};  // set exactly if it is about an advance (D5)
  CallName call = {};
  // Not 0: a client settles the call, and only the owner knows its ledger. Its copies have the same
  // number, which is odd for the reservation of a repeat.
  std::uint64_t settler = 0;
  bool forgets = false;    // as kClose, but it is answered
  bool calls_off = false;  // no client was admitted, so a sliding window forgets the request
  CallStep step = {};
};
struct SettlementReply {
  Ticket ticket = 0;
  bool elsewhere = false;  // not the leader: nothing happened, ask `leader`
  bool unknown = false;    // may or may not have happened: ask again, perhaps the same leader
  NodeId leader;
  Settled settled;
};
// A client settles at another node than the one that keeps its reservation, which is asked.
// Repeated until it is answered.
struct ForwardedSettleRequest {
  Ticket ticket = 0;
  ReservationId reservation;
  Tokens actual;
  bucket::Outcome outcome = bucket::Outcome::kOk;
  CallStep step = {};
};
struct ForwardedSettleReply {
  Ticket ticket = 0;
  SettleReply reply;
};

}  // namespace brigade::node
