// How DecisionClient names a request at its owner, and the requests that come after a call:
// the charge of an excess, and the report of an undecided call (protocol 6.12, 6.27).
#include <utility>

#include "base/coverage.h"
#include "node/decide/decision_client.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {

void DecisionClient::name(PendingDecision& pending, const Question& question) {
  const AcquireRequest& request = question.request;
  DecisionRequest& ask = pending.request;
  const KeyHash& key = ask.ledger.key;
  const std::uint64_t seed = seed_of_names(node_.config.key_seed.value, key);
  const bool is_strict = pending.terms.source == Source::kStrict;
  pending.clients_id = !request.id.empty();
  if (pending.clients_id) {
    ask.id = clients_id(base::hash_key(request.id, seed));
    if (is_strict && KeySpace::is_whole(key)) {
      ask.former_id = clients_id(base::hash_key(request.id, seed ^ key.low));
    }
  } else if (!name_quota_request(pending, question.spec, request, seed, node_.rng) &&
             (ask.reserve || is_strict || node_.config.rules.bug != Bug::kSameRequestId)) {
    // Its leader may know already that the limit is strict, where one id has one effect.
    // A client may see the id of its reservation.
    ask.id = ask.reserve ? nodes_id({new_secret(node_.rng), new_secret(node_.rng)})
                         : nodes_id({node_.rng.next(), node_.rng.next()});
  }
  name_call(pending, question.spec, request, seed, node_.rng);
}

void DecisionClient::withdraw(const ServedLimit& served, AcquireRequest request, Instant now) {
  request.peek = true;
  SettlementRequest refund =
      pending_for({.spec = served.config.spec, .keys = served.keys, .request = request}, now)
          .settlement();
  refund.call.number = every_try_of(refund.call.number);
  refund.holder = 0;
  refund.cost = Tokens{};
  if (reservations_.settling(refund.shard) < ShardCounts::kOwn / 2 &&
      node_.config.rules.bug != Bug::kRefusedCheckBilled) {
    COVERED("a refused check withdraws the call of an earlier try");
    reservations_.call_off(std::move(refund), false, now);
  }
}

void DecisionClient::charge(const ReservationClient::Overdraft& used, Instant now) {
  COVERED("more was used than reserved, and is charged");
  const ServedLimit& served = *limits_.find(used.request.ledger.limit);
  PendingDecision pending = pending_for({.spec = served.config.spec,
                                         .keys = served.keys,
                                         .request = {.cost = used.reply.overdraft, .charge = true}},
                                        now);
  pending.request.shard = used.request.shard;
  pending.request.ledger = used.request.ledger;
  pending.request.key_text = used.request.key_text;
  // A client that has repeated its id can settle twice, and the excess is still charged once.
  if (const KeyHash& id = used.request.id; is_clients(id)) {
    pending.request.id = {.high = ~id.high, .low = id.low};
  }
  pending.client = node_.outbox.new_ticket();
  pending.settles = used;
  if (begin(std::move(pending), now).has_value()) {
    reservations_.charged(used, used.reply, now);
  }
}

std::optional<SettleReply> DecisionClient::report(const SettleRequest& request, Ticket ticket,
                                                  Instant now) {
  const auto answer = [](SettleVerdict verdict) { return SettleReply{.verdict = verdict}; };
  const SettleRequest::Report report = request.report.value_or(SettleRequest::Report());
  const Tokens used = request.actual.value_or(Tokens{});
  AcquireRequest call{.limit = request.limit,
                      .key = request.key,
                      .cost = report.cost,
                      .id = report.id,
                      .user = request.id.user,
                      .call = report.call};
  const ServedLimit* const served = limits_.find(call.limit);
  if (const auto refusal = limits_.refusal(served, call)) {
    // A new cluster gets its limits one shard after another, so this one may yet come.
    const bool is_early = *refusal == Verdict::kUnknownLimit &&
                          report.age <= Reservations::kWindow &&
                          now.slow - report.age < limits_.first_limit_at();
    const bool passes =
        is_early || *refusal == Verdict::kNoRights || *refusal == Verdict::kDraining;
    return answer(passes                               ? SettleVerdict::kUnavailable
                  : *refusal == Verdict::kUnknownLimit ? SettleVerdict::kUnknown
                                                       : SettleVerdict::kBadRequest);
  }
  const bucket::LimitSpec& spec = served->config.spec;
  if (const auto verdict = answer_without_owner(spec, report, used)) {
    return answer(*verdict);
  }
  call.charge = true;  // so it passes no ban, takes no slot, and is never called off
  PendingDecision pending = pending_for({.spec = spec, .keys = served->keys, .request = call}, now);
  pending.request.report.set(
      UseReport{.used = used, .age = report.age, .uncharged = report.uncharged});
  pending.aged_at = now.slow;
  pending.terms.shadow = false;
  pending.client = node_.outbox.new_ticket();
  pending.settles = {.client = {.node = node_.config.id, .ticket = ticket}};
  return begin(std::move(pending), now) ? std::optional(answer(SettleVerdict::kUnavailable))
                                        : std::nullopt;
}

void DecisionClient::finish_settlement(const PendingDecision& pending, const Decision& decision,
                                       Instant now) {
  const auto used = pending.settles.value_or(ReservationClient::Overdraft());
  SettleReply reply = used.reply;
  if (pending.request.report) {
    reply.verdict = verdict_of_report(pending, decision);
  } else {
    reply.overdraft = decision.overdraft.value_or(reply.overdraft);
  }
  reservations_.charged(used, reply, now);
}

}  // namespace brigade::node
