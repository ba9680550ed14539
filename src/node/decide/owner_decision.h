// Turns the reply of a bucket's owner into the decision that the client is told.
#pragma once

#include "bucket/limit_spec.h"
#include "node/types/decision.h"
#include "node/types/messages.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

// What the asking node knows of a request and its limit.
struct DecisionTerms {
  Source source = Source::kHome;
  bool shadow = false;
  bool never = false;  // whatever is left, it is refused
  Tokens burst;
  base::Rate rate;
  Tokens cost;
  bucket::Permille reserved = 0;  // of the bucket, kept from this class
  bool charge = false;
  bucket::Calendar calendar;
};

// Who decides the limit, if it is not spread.
[[nodiscard]] Source source_of(const bucket::LimitSpec& spec);

// Requires: `out` is new.
void fill_decision(Decision& out, const DecisionTerms& terms, const DecisionReply& reply,
                   const WallClock& clock, base::Drift drift, base::Instant now);

}  // namespace brigade::node
