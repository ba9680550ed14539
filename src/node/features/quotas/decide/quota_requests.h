// What the asking node does differently for a quota: it names calls, keeps some requests with the
// owner, and follows up on calls (protocol 6.23, 6.27, 6.29, 15.8). No other header of this folder
// is included outside it.
#pragma once

#include <optional>
#include <vector>

#include "base/prng.h"
#include "node/decide/local_limits.h"
#include "node/decide/owner_decision.h"

namespace brigade::node {

struct OpenRequest;
struct PendingDecision;

// ---- names ----

// `seed` is that of the key's names. Sets the request's id if it follows from its call, or its
// client will see it, and returns whether it has. Requires: the client gave none.
bool name_quota_request(PendingDecision& pending, const bucket::LimitSpec& spec,
                        const AcquireRequest& request, std::uint64_t seed, base::Prng& rng);
// The call of a request that goes to its owner as a message.
void name_call(PendingDecision& pending, const bucket::LimitSpec& spec,
               const AcquireRequest& request, std::uint64_t seed, base::Prng& rng);

struct LocalNames {
  KeyHash id = {};
  CallName call = {};
  bool repeatable = false;
};
// The same for a request that this node decides as the owner. Nullopt: it is no call that is kept.
[[nodiscard]] std::optional<LocalNames> name_local_call(const bucket::LimitSpec& spec,
                                                        const AcquireRequest& request,
                                                        std::uint64_t seed, base::Prng& rng);

// ---- the way of a request ----

// A peek at what the request would be told. It finds the call that the request repeats.
[[nodiscard]] AcquireRequest look_for(const bucket::LimitSpec& spec, const AcquireRequest& request);
// Only the owner can bill a call once although its answer is lost.
[[nodiscard]] inline bool needs_owner(const bucket::LimitSpec& spec,
                                      const AcquireRequest& request) {
  return (may_queue(request) || request.repeatable) && !request.call.empty() && spec.has_windows();
}
// Whether a request that may wait must be sent as a reservation, since the owner remembers no other
// calls.
[[nodiscard]] bool needs_reservation(const bucket::LimitSpec& spec, const AcquireRequest& request);
// Among several limits, the log can cancel its part by the id, without a reservation.
[[nodiscard]] bool can_be_asked_last(const bucket::LimitSpec& spec);

// Whether the request is served without tokens, and the limit counts such use. `decision` is the
// owner's, before shadow mode changes it.
[[nodiscard]] inline bool is_free_use(const DecisionTerms& terms, const Decision& decision) {
  if (!terms.count_all || terms.cost == Tokens{}) [[likely]] {
    return false;
  }
  const bool refused = decision.refused() || decision.verdict == Verdict::kNever ||
                       decision.verdict == Verdict::kTooManyWaiting;
  return decision.exempt || (terms.shadow && refused && !decision.overdraft);
}

// ---- after a call ----

// The answer to a report that no owner needs to hear of.
[[nodiscard]] std::optional<SettleVerdict> answer_without_owner(const bucket::LimitSpec& spec,
                                                                const SettleRequest::Report& report,
                                                                Tokens used);
// What the owner's decision about a report means to its client.
[[nodiscard]] SettleVerdict verdict_of_report(const PendingDecision& pending,
                                              const Decision& decision);

// What the quotas of a proxy's check say of its earlier tries.
struct EarlierTries {
  bool are_billed = false;  // so one passed the other limits too, and this try needs no slot
  std::vector<const AcquireRequest*> may_be_billed =
      {};  // they say so, have admitted, or are silent
};
[[nodiscard]] EarlierTries earlier_tries(LocalLimits& limits, const OpenRequest& open);

}  // namespace brigade::node
