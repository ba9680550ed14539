// The requests of CL.THROTTLE, whose limits nobody declares.
#include <algorithm>
#include <utility>

#include "node/decide/decision_client.h"

namespace brigade::node {

bool DecisionClient::throttle(const ThrottleRequest& request, Ticket ticket, Instant now,
                              Decision& out) {
  if (request.block > Duration::zero() || request.ban.enabled()) [[unlikely]] {
    return throttle_with_ban(request, ticket, now, out);
  }
  const ThrottleLimit& implicit = implicit_.of(request);
  const bucket::LimitSpec& spec = *implicit.spec;
  const Tokens cost = Tokens::whole(request.quantity);
  ThrottleTraffic& traffic = limits_.throttled();
  if (!request.peek) {
    traffic.offer(cost, now.slow);
  }
  const bool never = !request.charge && cost > spec.burst;  // what is left is told all the same
  const AcquireRequest asked{.limit = spec.name,
                             .key = request.key,
                             .cost = never ? Tokens{} : cost,
                             .peek = never || request.peek || request.quantity == 0,
                             .charge = request.charge};
  const bool decided = resolve({.spec = spec,
                                .keys = implicit.keys,
                                .request = asked,
                                .implicit = &implicit,
                                .never = never},
                               ticket, now, out);
  if (decided && !asked.peek) {
    traffic.count(out, cost, request.key, now.slow);
  } else if (never && !request.peek) {
    traffic.count_refusal({.verdict = Verdict::kNever}, cost, request.key, now.slow);
  }
  return decided;
}

// A cost above the burst goes to the leader like any other, so that its refusal counts.
[[gnu::noinline]] bool DecisionClient::throttle_with_ban(const ThrottleRequest& request,
                                                         Ticket ticket, Instant now,
                                                         Decision& out) {
  const ThrottleLimit& implicit = implicit_.of(request);
  const AcquireRequest asked{.limit = implicit.spec->name,
                             .key = request.key,
                             .cost = Tokens::whole(request.quantity),
                             .peek = request.peek || request.quantity == 0};
  Question question{
      .spec = *implicit.spec, .keys = implicit.keys, .request = asked, .implicit = &implicit};
  ThrottleTraffic& traffic = limits_.throttled();
  traffic.offer(asked.peek ? Tokens{} : asked.cost, now.slow);
  bool decided = false;
  if (request.block > Duration::zero()) {
    const BanAsk block{.block = request.block};
    question.ban = &block;
    PendingDecision pending = pending_for(question, now);
    pending.client = ticket;
    const auto refusal = begin(std::move(pending), now);
    decided = refusal.has_value();
    out.verdict = refusal ? refusal->verdict : out.verdict;
  } else {
    decided = resolve(question, ticket, now, out);
  }
  if (decided && !asked.peek) {
    traffic.count(out, asked.cost, request.key, now.slow);
  }
  return decided;
}

}  // namespace brigade::node
