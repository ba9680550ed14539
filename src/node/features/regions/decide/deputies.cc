#include "node/features/regions/decide/deputies.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/coverage.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

constexpr Duration kDeputyAskedAgain = base::milliseconds(100);
constexpr Duration kDeputySilent = base::milliseconds(300);
// A deputy gives its key's owner up after a second, or after two if the owner changes.
constexpr Duration kDeputyAwaited = base::milliseconds(1300);
// Longer than a request is repeated, and than a copy of it is under way.
constexpr Duration kJustStarted = base::seconds(10);
constexpr Duration kSenderKept = std::chrono::minutes(10);
// Replies whose tokens end within one such step share a message.
constexpr Duration kExpiryStep = base::milliseconds(10);

DeputyReply reply_of(std::uint64_t ticket, const Decision& decision) {
  return {.ticket = ticket,
          .state = decision.verdict == Verdict::kDraining ? DeputyReply::State::kDeclined
                                                          : DeputyReply::State::kDecided,
          .verdict = decision.verdict,
          .source = decision.source,
          .reason = decision.reason,
          .exempt = decision.exempt,
          .remaining = decision.remaining,
          .retry_after = decision.retry_after,
          .burst = decision.burst,
          .rate = decision.rate,
          .window_left = decision.window_left};
}

Decision decision_of(const DeputyReply& reply, NodeId deputy) {
  return {.verdict = reply.verdict,
          .source = reply.source,
          .reason = reply.reason,
          .exempt = reply.exempt,
          .remaining = reply.remaining,
          .retry_after = reply.retry_after,
          .burst = reply.burst,
          .rate = reply.rate,
          .window_left = reply.window_left,
          .decided_by = deputy};
}

AcquireRequest acquire_of(const DeputyRequest& request) {
  return {.limit = request.limit,
          .key = request.key,
          .cost = request.cost,
          .priority = request.priority,
          .peek = request.peek};
}

}  // namespace

// ---- asking ----

// A request that waits must be cancelled when its client leaves, so it stays here.
bool Deputies::pass_on(const bucket::LimitSpec& spec, const AcquireRequest& request, Ticket ticket,
                       Instant now) {
  if (!regions_.is_regional(spec, false) || request.reserve || request.wait > Duration::zero() ||
      spec.reserved(request.priority) != 0) {
    return false;
  }
  const NodeId deputy = regions_.deputy_of(request.key);
  return deputy != node_.config.id && pass_on({.limit = spec.name,
                                               .key = std::string(request.key),
                                               .cost = request.cost,
                                               .priority = std::string(request.priority),
                                               .peek = request.peek},
                                              deputy, ticket, now);
}

bool Deputies::pass_on(const ThrottleRequest& request, Ticket ticket, Instant now) {
  if (!regions_.is_active() || request.charge || request.ban.enabled() ||
      request.block > Duration::zero()) {
    return false;
  }
  const NodeId deputy = regions_.deputy_of(request.key);
  return deputy != node_.config.id && pass_on({.key = std::string(request.key),
                                               .cost = Tokens::whole(request.quantity),
                                               .peek = request.peek,
                                               .max_burst = request.max_burst,
                                               .count = request.count,
                                               .period_s = request.period_s},
                                              deputy, ticket, now);
}

bool Deputies::pass_on(DeputyRequest request, NodeId deputy, Ticket client, Instant now) {
  if (passed_.size() >= kMost) {
    return false;
  }
  const std::uint64_t ticket = request.ticket = node_.outbox.new_ticket();
  request.sender = node_.config.boot.low;
  node_.outbox.backpressure().enter(now.slow);
  send(passed_[ticket] = {.request = std::move(request),
                          .client = client,
                          .deputy = deputy,
                          .since = now.slow},
       now);
  return true;
}

void Deputies::send(Passed& passed, Instant now) {
  passed.request.oldest = passed_.begin()->first;
  due_.set(passed.request.ticket, now.slow + kDeputyAskedAgain * (passed.request.repeated ? 2 : 1));
  node_.outbox.send(passed.deputy, passed.request);
  passed.request.repeated = true;
}

void Deputies::on(NodeId from, const DeputyReply& reply, Instant now) {
  const auto found = passed_.find(reply.ticket);
  if (found == passed_.end() || found->second.deputy != from) {
    return;
  }
  if (!std::exchange(found->second.is_heard, true)) {
    node_.outbox.backpressure().leave(found->second.since, now.slow);
    const bool from_advance =
        reply.state == DeputyReply::State::kDecided && reply.source == Source::kBorrowed;
    const Duration far = from_advance ? Duration::zero() : limits_.peers().farthest();
    node_.outbox.backpressure().note_delay(now.slow - found->second.since - 3 * far, false);
  }
  if (reply.state == DeputyReply::State::kWaiting) {
    return;
  }
  const Passed passed = std::move(passed_.extract(found).mapped());
  due_.erase(reply.ticket);
  Decision decision =
      reply.state == DeputyReply::State::kDecided ? decision_of(reply, from) : Decision();
  if (reply.state == DeputyReply::State::kDecided ||
      decide(passed.request, passed.client, now, decision)) {
    node_.outbox.answer(Answer{.ticket = passed.client, .decision = std::move(decision)});
  }
}

void Deputies::run(Instant now) {
  started_ = std::min(started_, now.slow);
  while (const auto ticket = due_.pop(now.slow)) {
    Passed& passed = passed_.at(*ticket);
    if (!passed.is_heard && now.slow >= passed.since + kDeputySilent) {
      regions_.fell_silent(passed.deputy, now.slow);
    }
    if (now.slow <
        passed.since + kDeputyAwaited + (passed.is_heard ? kPendingPatience : Duration(0))) {
      send(passed, now);
      continue;
    }
    COVERED("a deputy does not answer");
    const Verdict verdict = passed.request.peek ? Verdict::kNoRights : Verdict::kUncertain;
    node_.outbox.answer(
        Answer{.ticket = passed.client, .decision = {.verdict = verdict, .source = Source::kHome}});
    passed_.erase(*ticket);
  }
}

// ---- deciding ----

bool Deputies::decide(const DeputyRequest& request, Ticket ticket, Instant now, Decision& out) {
  if (request.limit.empty()) {
    const ThrottleRequest throttle{.key = request.key,
                                   .max_burst = request.max_burst,
                                   .count = request.count,
                                   .period_s = request.period_s,
                                   .quantity = request.cost.floor(),
                                   .peek = request.peek};
    if (limits_.draining() || !throttle.is_valid()) {
      out.verdict = limits_.draining() ? Verdict::kDraining : Verdict::kBadRequest;
      return true;
    }
    return decisions_.throttle(throttle, ticket, now, out);
  }
  const AcquireRequest acquire = acquire_of(request);
  ServedLimit* const served = limits_.find(acquire.limit);
  if (const auto refusal = limits_.refusal(served, acquire); refusal || !served->has_owner) {
    out.verdict = refusal.value_or(Verdict::kNoRights);
    return true;
  }
  return decisions_.acquire(*served, acquire, ticket, now, out);
}

void Deputies::on(NodeId from, const DeputyRequest& request, Instant now) {
  if (!senders_.contains(request.sender)) {
    std::erase_if(senders_,
                  [&](const auto& one) { return one.second.heard + kSenderKept < now.slow; });
  }
  Sender& sender = senders_[request.sender];
  sender.heard = now.slow;
  sender.oldest = std::max(sender.oldest, request.oldest);
  sender.told.erase(sender.told.begin(), sender.told.lower_bound(sender.oldest));
  const bool repeats = node_.config.rules.bug == Bug::kDeputyChargesTwice;
  if (request.ticket < sender.oldest && !repeats) {
    return;
  }
  const auto [found, is_new] = sender.told.try_emplace(request.ticket);
  Told& told = found->second;
  if (!is_new && !repeats) {
    COVERED("a request to a deputy is repeated");
    // The clock now shows that the tokens were taken before they expired, so the answer holds for
    // good.
    if (now.fast > told.taken && now.fast < told.valid_until) {
      told.valid_until = base::kNever;
    }
    return tell(from, told);
  }
  if (request.repeated && !request.peek && now.slow - kJustStarted < started_ && !repeats) {
    COVERED("a deputy's earlier process may have decided a request");
    told.reply = {.ticket = request.ticket, .verdict = Verdict::kUncertain};
    return tell(from, told);
  }
  // The two nodes may disagree about the limit, if only one of them has heard of a change.
  const ServedLimit* const served = limits_.find(request.limit);
  if (!request.limit.empty() &&
      (limits_.refusal(served, acquire_of(request)) || !served->config.spec.regional)) {
    told.reply = {.ticket = request.ticket, .state = DeputyReply::State::kDeclined};
    return tell(from, told);
  }
  const Ticket ticket = node_.outbox.new_ticket();
  if (Decision decision; decide(request, ticket, now, decision)) {
    told = {
        .reply = reply_of(request.ticket, decision),
        .taken = now.fast,
        .valid_until = decision.admitted() && !request.peek ? decision.valid_until : base::kNever};
    return tell(from, told);
  }
  told.reply = {.ticket = request.ticket, .state = DeputyReply::State::kWaiting};
  deciding_[ticket] = {.from = from, .sender = request.sender, .ticket = request.ticket};
}

void Deputies::tell(NodeId to, const Told& told) {
  const bool is_rounded =
      told.valid_until != base::kNever && told.valid_until > told.taken + 4 * kExpiryStep;
  node_.outbox.send(
      to, told.reply,
      is_rounded ? base::grid_before(told.valid_until, kExpiryStep) : told.valid_until);
}

void Deputies::collect(std::vector<Answer>& answers, Instant now) {
  if (deciding_.empty()) {
    return;
  }
  std::erase_if(answers, [&](const Answer& answer) {
    const auto deciding = deciding_.extract(answer.ticket);
    if (!deciding) {
      return false;
    }
    const auto& [from, sender, ticket] = deciding.mapped();
    const Decision& decision = answer.decision;
    const bool is_leased = decision.admitted() && decision.source == Source::kBorrowed;
    const Told told{.reply = reply_of(ticket, decision),
                    .taken = now.fast,
                    .valid_until = is_leased ? decision.valid_until : base::kNever};
    senders_[sender].told[ticket] = told;
    tell(from, told);
    return true;
  });
}

}  // namespace brigade::node
