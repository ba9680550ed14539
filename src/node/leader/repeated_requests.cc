#include "node/leader/repeated_requests.h"

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/types/replica_id.h"

namespace brigade::node {

bool RepeatedRequests::is_overdue(const DecisionRequest& request, base::TimePoint now) {
  constexpr base::Duration kOverdue = base::seconds(1);
  constexpr base::Duration kRemembered = base::seconds(30);  // clocks drift
  if (request.sent == base::Duration::zero() || !checks(request)) {
    return false;
  }
  const base::Duration offset = now.time_since_epoch() - request.sent;
  Quickest& quickest = quickest_[request.attempt.sender];
  if (now >= quickest.until || offset <= quickest.offset) {
    quickest = {.offset = offset, .until = now + kRemembered};
  }
  return offset > quickest.offset + kOverdue;
}

DecisionReply RepeatedRequests::round_sent_back(const DecisionRequest& request) const {
  return {.ticket = request.ticket,
          .elsewhere = true,
          .leader = node_of(context_.core.self()),
          .round = {.number = request.round.number, .term = context_.core.term().value()}};
}

std::optional<DecisionReply> RepeatedRequests::screen(const OwnerRequest& request,
                                                      ShardTime now) const {
  const DecisionRequest& asked = request.asked;
  const ConfigRecord* const policy = request.found.policy;
  if (checks(asked) && asked.round.term < context_.core.term().value()) {
    return round_sent_back(asked);
  }
  if (lacks_text(policy, asked.key_text) && context_.rules.bug != Bug::kMatchedWithoutText) {
    COVERED("a node is asked for the text of a key");
    return DecisionReply{
        .ticket = asked.ticket, .elsewhere = true, .leader = node_of(context_.core.self())};
  }
  // Unknown limits and exempt keys are charged by neither the log nor an owner.
  const bool strict = policy == nullptr || (policy->spec.exempt && !asked.only_counts)
                          ? asked.strict
                          : bucket::kind_of(policy->spec) == bucket::LimitKind::kStrict;
  if (!owned_.is_in_doubt(request, strict) && !(strict && outlasts_its_id(request, now))) {
    return std::nullopt;
  }
  return DecisionReply{
      .ticket = asked.ticket, .verdict = Verdict::kNoRights, .declined = true, .strict = strict};
}

bool RepeatedRequests::outlasts_its_id(const OwnerRequest& request, ShardTime now) const {
  const TokenStore& store = context_.store;
  if (request.asked.attempt_age == Duration::zero() || request.peeks() ||
      owned_.has_charged(request.asked.ticket)) {
    return false;
  }
  // The copy was sent after this term began. Twice its age allows for any drift.
  const ShardTime since =
      began_ - 2 * std::min<Duration>(request.asked.attempt_age, Reservations::kLeastWindow);
  return since + Reservations::kLeastWindow < now || store.request_ids().is_crowded_since(since) ||
         store.reservations().is_crowded_since(since);
}

}  // namespace brigade::node
