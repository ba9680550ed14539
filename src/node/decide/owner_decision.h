// Turns the reply of a bucket's owner into the decision that the client is told.
#pragma once

#include <optional>

#include "base/prng.h"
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
  bool count_all = false;
  bucket::Calendar calendar;

  [[nodiscard]] static DecisionTerms of(const bucket::LimitSpec& spec,
                                        const AcquireRequest& request, bool never);
};

// Whether it is a try of a request that may wait.
[[nodiscard]] inline bool may_queue(const AcquireRequest& request) {
  return request.queueing != nullptr && request.queueing->arrival;
}
// The seed of the hashes of a client's ids and names. One has an effect on each bucket.
[[nodiscard]] std::uint64_t seed_of_names(std::uint64_t key_seed, const KeyHash& key);
// A random number that does not tell the generator's next ones to whoever has seen a few.
[[nodiscard]] std::uint64_t new_secret(base::Prng& rng);

// No time helps. A key may have terms of its own, and a quota credit, which only its leader knows.
// A blocked quota still admits the repeat of an id.
[[nodiscard]] inline bool never_fits(const bucket::LimitSpec& spec, const AcquireRequest& request) {
  return !spec.per_key && !(spec.count_all && spec.shadow) &&
         ((spec.blocked() && (request.id.empty() || !spec.has_windows())) ||
          (!request.charge && request.cost > spec.largest_cost(request.priority) &&
           spec.has_tokens() && !spec.has_windows()));
}
// The refusal of a cost that this limit can never admit; nullopt: it can.
[[nodiscard]] std::optional<Decision> refusal_for_good(const bucket::LimitSpec& spec,
                                                       const AcquireRequest& request);

// Who decides the limit, if it is not spread.
[[nodiscard]] Source source_of(const bucket::LimitSpec& spec);

// Requires: `out` is new.
void fill_decision(Decision& out, const DecisionTerms& terms, const DecisionReply& reply,
                   const WallClock& clock, base::Drift drift, base::Instant now);

}  // namespace brigade::node
