// What nodes say to each other about regional limits (protocol 6.24 and 6.25).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/types/decision.h"
#include "node/types/rights.h"

namespace brigade::node {

// Makes a DecisionRequest one for an advance. Its cost is then the most that is wanted.
struct AdvanceAsk {
  Tokens unit;         // the cost of a request; an advance has whole ones
  std::string holder;  // as operators are told of it: "ap1 in ap"
  friend bool operator==(const AdvanceAsk&, const AdvanceAsk&) = default;
};
struct AdvanceGrant {
  Tokens amount;  // 0: none
  Tokens cover;
  Duration lasts{0};  // from the send of the request
};
// An advance that is not settled yet, as its owner lists it.
struct OpenAdvance {
  LedgerId ledger;
  KeyHash id;
  base::NodeId node;  // zero: it stands for all that a crashed leader may have given of the limit
  std::string holder;
  Tokens amount;
  Duration lasts{0};         // from now
  bool is_recalled = false;  // set only in a Handover: the next leader goes on recalling it
};
// Asks a node to settle its advances of these keys. It is repeated until the node has.
struct AdvanceRecall {
  std::vector<KeyHash> keys;
};

// A request that a node passes on to its key's deputy. Repeated until it is answered.
struct DeputyRequest {
  std::uint64_t ticket = 0;  // ascends in the asking process
  std::uint64_t sender = 0;  // that process
  std::uint64_t oldest = 0;  // it awaits no earlier ticket
  std::string limit;         // empty: CL.THROTTLE, with the numbers below
  std::string key;
  Tokens cost;
  std::string priority;
  bool peek = false;
  std::int64_t max_burst = 0;
  std::int64_t count = 1;
  std::int64_t period_s = 1;
  bool repeated = false;  // this is not its first copy
};
// The fields of the deputy's Decision.
struct DeputyReply {
  enum class State : std::uint8_t {
    kDecided,
    kWaiting,  // for the key's owner
    kDeclined  // it takes nothing for this ticket: the asking node must decide
  };
  std::uint64_t ticket = 0;
  State state = State::kDecided;
  Verdict verdict = Verdict::kRefused;
  Source source = Source::kHome;
  Reason reason = Reason::kNone;
  bool exempt = false;
  Tokens remaining = {};
  Duration retry_after{0};
  Tokens burst = {};
  base::Rate rate = {};
  Duration window_left{0};
};

}  // namespace brigade::node
