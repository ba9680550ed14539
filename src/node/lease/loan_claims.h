// Who comes first for a lender's tokens while a limit is used up (protocol 5.4). Loans go to
// whoever asks, and a flood always asks first. So a lender keeps a few requests' cost from it for
// each node that ranks higher, itself included. What is refilled beyond that is still lent.
//
// Threads: single-threaded (owner: node). Memory: one entry for each peer that has borrowed.
#pragma once

#include <map>

#include "base/ids.h"
#include "base/time.h"
#include "base/tokens.h"
#include "bucket/limit_spec.h"

namespace brigade::node {

class LoanClaims {
 public:
  // A node that has requests.
  struct Claim {
    base::Rate served;             // what it admits, or what it is asked for if it lacks nothing
    base::Tokens unit;             // the usual cost of a request
    bucket::Permille reserve = 0;  // what is kept from its class
    bool pressed = false;
  };

  // Whose claims come before a borrower that is served more than they are.
  struct Precedence {
    bool own = false;
    bool peers = false;
  };

  void note(base::NodeId peer, const Claim& claim, base::TimePoint now) {
    claims_[peer] = {.claim = claim, .at = now};
  }
  void forget(base::NodeId peer) { claims_.erase(peer); }

  // What to keep from a borrower, whose claim was noted, for the lender's `own` requests and for
  // the other borrowers of the last seconds.
  [[nodiscard]] base::Tokens kept_from(base::NodeId borrower, const Claim& own, Precedence first,
                                       base::TimePoint now) const;

 private:
  struct Noted {
    Claim claim;
    base::TimePoint at;
  };

  std::map<base::NodeId, Noted> claims_;
};

}  // namespace brigade::node
