// Requests that a shard's leader sends back without a decision (protocol 4.11, 4.13 and 6.1).
#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/leader/shard_leader.h"
#include "node/types/replica_id.h"

namespace brigade::node {

bool ShardLeader::sends_back(NodeId from, const ProposeRequest& submit) {
  const std::uint64_t term = context_.core.term().value();
  if (submit.term == 0 || context_.store.meta().version < kLateCopiesVersion ||
      context_.rules.bug == Bug::kLateCommandApplied ||
      (submit.term >= term && accepted_.is_new(submit))) {
    return false;
  }
  if (const ProposeReply* before = accepted_.answer_to(submit.ticket)) {
    send(from, *before);
  } else if (!accepted_.is_under_way(submit.ticket)) {
    const NodeId self = node_of(context_.core.self());
    send(from, ProposeReply{.ticket = submit.ticket, .elsewhere = true, .leader = self});
    send(from, LeaderHint{.shard = context_.shard, .leader = self, .term = term});
  }
  return true;
}

// Only a copy that arrives is compared with the closed rounds. Refusals of other requests must not
// send back one that is held here, nor its next copy: its node would ignore the held one's refusal.
void ShardLeader::on(NodeId from, const DecisionRequest& request, Instant now) {
  if (closed_.awaits_log(request.ticket)) {
    return;  // the answer to the earlier copy will do
  }
  if (request.advance && !advances_.is_new(request)) {
    return;
  }
  if (closed_.is_closed(request) && !holds_round_of(from, request)) {
    return send_round_back(from, request);
  }
  decide_or_hold(from, {.request = request, .since = now.slow}, now);
}

bool ShardLeader::holds_round_of(NodeId from, const DecisionRequest& request) const {
  const auto holds = [&](const HeldRequests& all) {
    const auto held = all.find({from, request.ticket});
    return held != all.end() && held->second.request.round.number == request.round.number;
  };
  // The queue for slots can refuse a request while a copy of it is held.
  return !request.slot.wanted && (holds(held_) || holds(held_for_change_) ||
                                  holds(held_for_recall_) || holds(held_for_counters_));
}

void ShardLeader::send_round_back(NodeId from, const DecisionRequest& request) {
  send(from, DecisionReply{
                 .ticket = request.ticket,
                 .elsewhere = true,
                 .leader = node_of(context_.core.self()),
                 .round = {.number = request.round.number, .term = context_.core.term().value()}});
}

bool ShardLeader::sends_back(NodeId from, const DecisionRequest& request,
                             const ConfigRecord* policy, Instant now) {
  if (closed_.is_for_earlier_term(request)) {
    send_round_back(from, request);
    return true;
  }
  if (lacks_text(policy, request.key_text) && context_.rules.bug != Bug::kMatchedWithoutText) {
    COVERED("a node is asked for the text of a key");
    send(from,
         DecisionReply{
             .ticket = request.ticket, .elsewhere = true, .leader = node_of(context_.core.self())});
    return true;
  }
  // Unknown limits and exempt keys are charged by neither the log nor an owner.
  const bool strict = policy == nullptr || (policy->spec.exempt && !request.only_counts)
                          ? request.strict
                          : bucket::kind_of(policy->spec) == bucket::LimitKind::kStrict;
  if (!owned_.is_in_doubt(request, strict) && !(strict && outlasts_its_id(request, now))) {
    return false;
  }
  send(from, DecisionReply{.ticket = request.ticket,
                           .verdict = Verdict::kNoRights,
                           .declined = true,
                           .strict = strict});
  return true;
}

bool ShardLeader::outlasts_its_id(const DecisionRequest& request, Instant now) const {
  const TokenStore& store = context_.store;
  if (request.attempt_age == Duration::zero() || request.peek ||
      store.meta().version < kHandedChargesVersion || owned_.has_charged(request.ticket)) {
    return false;
  }
  // The copy was sent after this term began. Twice its age allows for any drift.
  const ShardTime since =
      began_ - 2 * std::min<Duration>(request.attempt_age, Reservations::kLeastWindow);
  return since + Reservations::kLeastWindow < stamp(now) ||
         store.request_ids().is_crowded_since(since) ||
         store.reservations().is_crowded_since(since);
}

void ShardLeader::refuse_held() {
  for (const auto& [who, held] : std::exchange(held_, {})) {
    send(who.first, not_here<DecisionReply>(who.second, false));
  }
}

void ShardLeader::answer_not_here(const Proposal& proposal, bool unknown) {
  if (const auto& requester = proposal.submitted) {
    accepted_.dropped(requester->ticket);
    send(requester->node, not_here<ProposeReply>(requester->ticket, unknown));
  }
  for (const Requester& one : proposal.takes) {
    send(one.node, not_here<DecisionReply>(one.ticket, unknown));
  }
  for (const Requester& one : proposal.settles) {
    send(one.node, not_here<SettlementReply>(one.ticket, unknown));
  }
}

}  // namespace brigade::node
