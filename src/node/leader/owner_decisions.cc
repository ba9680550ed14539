#include "node/leader/owner_decisions.h"

#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/features/slots/leader/slot_server.h"

namespace brigade::node {

std::optional<Wait> OwnerDecisions::screen(NodeId from, DecisionRequest& request,
                                           const ConfigRecord* policy, Instant now) {
  if (parts_.owned.changing(request.ledger.limit, request.ledger.key)) {
    return Wait::kChange;
  }
  if (!request.advance && parts_.advances.holds_back(request, policy, now)) {
    return Wait::kRecall;
  }
  if (first_refill_.is_open(now.slow) && awaits_refill(request, policy, now)) {
    COVERED("a request waits for the refill of a bucket that a crash has emptied");
    return Wait::kRefill;
  }
  if (!request.advance && !parts_.queues.screen(from, request, policy, now)) {
    return Wait::kQueue;
  }
  return std::nullopt;
}

bool OwnerDecisions::awaits_refill(const DecisionRequest& request, const ConfigRecord* policy,
                                   Instant now) {
  const bucket::LimitSpec* const spec = policy != nullptr ? &policy->spec : request.implicit.get();
  if (spec == nullptr || bucket::kind_of(*spec) != bucket::LimitKind::kInMemory || spec->shadow ||
      request.peek || request.charge || request.advance ||
      (request.queue && request.ban.wait > Duration::zero())) {
    return false;
  }
  const auto trial = parts_.owned.decide(request, now, Pass::kTrial);
  return trial && trial->verdict == Verdict::kRefused &&
         first_refill_.holds(request.ledger.key, trial->retry_after,
                             spec->rate.time_for(request.cost), now.slow);
}

std::optional<DecisionReply> OwnerDecisions::decide(NodeId from, DecisionRequest& request,
                                                    const ConfigRecord* policy, Instant now) {
  auto reply = request.advance ? parts_.advances.give(from, request, policy, now)
                               : parts_.owned.decide(request, now);
  if (reply) {
    review(from, request, policy, *reply, now);
  }
  return reply;
}

void OwnerDecisions::review(NodeId from, const DecisionRequest& request, const ConfigRecord* policy,
                            DecisionReply& reply, Instant now) {
  parts_.queues.review(request, reply);
  if (reply.retry_after == Duration::max()) [[unlikely]] {
    parts_.queues.tell_block(request.ledger.limit, request.ledger.key, request.charge, reply, now);
  }
  // A ban that began after another copy was charged does not take that admission back.
  if (!request.advance && (!reply.again || reply.verdict != Verdict::kAdmitted)) {
    parts_.bans.review(request, reply, now);
  }
  parts_.advances.review(request, policy, reply, now);
  parts_.advances.add_to_level(from, request, policy, reply, now);
  // Of a client's id, it says that another request has paid.
  reply.again =
      is_clients(request.id) ? reply.call != 0 && reply.call != request.call.number : reply.again;
  parts_.repeated.note(request, reply);
  context_.totals.decided += request.advance ? 0 : 1;
}

// ---- joint requests ----

std::optional<DecisionReply> OwnerDecisions::screen_others(DecisionRequest& request,
                                                           const ConfigRecord* policy,
                                                           bool is_strict, ShardTime stamp) const {
  bool has_changed = SlotServer::decides(request, policy) || (is_strict && !request.strict);
  for (DecisionRequest& other : request.others) {
    other.attempt = request.attempt;
    other.attempt_age = request.attempt_age;
    other.round = request.round;
    const ConfigRecord* const its_policy = engine_of(other).policy;
    if (auto reply = parts_.repeated.screen(other, its_policy, stamp)) {
      reply->ticket = request.ticket;
      return reply;
    }
    has_changed = has_changed || SlotServer::decides(other, its_policy);
  }
  if (!has_changed) {
    return std::nullopt;
  }
  return DecisionReply{.ticket = request.ticket,
                       .verdict = Verdict::kNoRights,
                       .declined = true,
                       .strict = is_strict || request.strict};
}

// A ban or a queue turns a request into a peek, and its reply into a refusal.
bool OwnerDecisions::passes(const DecisionRequest& part, const DecisionReply& trial) const {
  return trial.verdict == Verdict::kAdmitted &&
         (!part.peek || parts_.owned.has_charged(part.ticket));
}

std::optional<Wait> OwnerDecisions::try_part(NodeId from, DecisionRequest& part, Instant now,
                                             DecisionReply& out) {
  const KeyEngine found = engine_of(part);
  parts_.bans.screen(part, found.policy, now);
  if (const auto wait = screen(from, part, found.policy, now)) {
    return wait;
  }
  auto trial = parts_.owned.decide(part, now, Pass::kTrial);
  if (!trial) {
    return found.table != nullptr ? Wait::kCounters : Wait::kLog;
  }
  out = *std::move(trial);
  return std::nullopt;
}

std::variant<Wait, DecisionReply> OwnerDecisions::decide_jointly(NodeId from, HeldRequest& held,
                                                                 First first, Instant now) {
  DecisionRequest& request = held.request;
  const std::size_t from_part = first == First::kOwner ? 0 : 1;
  std::vector<DecisionReply> replies(request.others.size() + 1);
  bool is_refused = false;
  for (std::size_t i = from_part; i < replies.size(); ++i) {
    DecisionRequest& part = part_at(request, i);
    if (const auto wait = try_part(from, part, now, replies[i])) {
      COVERED("a joint request waits for one of its parts");
      held.waits_at = i;
      return *wait;
    }
    is_refused = is_refused || !(passes(part, replies[i]) || part.is_excused(replies[i].verdict));
  }
  const bool spares =
      is_refused || (first == First::kLogInDoubt && context_.rules.bug != Bug::kHeldForRefusal);
  for (std::size_t i = from_part; i < replies.size(); ++i) {
    DecisionRequest& part = part_at(request, i);
    DecisionReply& reply = replies[i];
    const bool has_passed = passes(part, reply);
    const bool is_charged = parts_.owned.has_charged(part.ticket);
    if (spares && (has_passed || part.is_excused(reply.verdict)) && !is_charged) {
      COVERED("a part of a joint request is spared");
      reply.spared = part.peek = true;
    } else if (has_passed && !is_charged) {
      reply = parts_.owned.decide(part, now, Pass::kAfterTrial)
                  .value_or(DecisionReply{.ticket = part.ticket, .verdict = Verdict::kNoRights});
    }
    review(from, part, engine_of(part).policy, reply, now);
  }
  DecisionReply reply = std::move(replies.front());
  replies.erase(replies.begin());
  reply.others = std::move(replies);
  reply.spared = first == First::kOwner ? reply.spared : is_refused;
  reply.round.number = is_refused ? request.round.number : reply.round.number;
  return reply;
}

}  // namespace brigade::node
