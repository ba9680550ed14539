#include "node/decide/takes.h"

#include <utility>

#include "node/decide/open_request.h"

namespace brigade::node {

Flow Takes::enter(OpenRequest& open, Decision& out, Instant now) {
  if (open.form == OpenRequest::Form::kSeveral ||
      (open.waiter && open.waiter->reserves_single_limit)) {
    std::optional<Decision> decision = multi_acquires_.acquire(open, now);
    if (!decision) {
      return Flow::kLater;
    }
    out = *std::move(decision);
    return Flow::kDecided;
  }
  const RequestPart& part = open.parts.front();
  ServedLimit* const served = limits_.find(part.request.limit);
  if (const auto refusal = limits_.refusal(served, part.request)) {
    out.verdict = *refusal;
    return Flow::kDecided;
  }
  const bool is_decided = part.wait == Duration::zero()
                              ? take(*served, part.request, open.ticket, now, out)
                              : take_here(*served, part.request, open.ticket, now, out);
  return is_decided ? Flow::kDecided : Flow::kLater;
}

void Takes::leave(const OpenRequest& open, Decision& decision, Instant now) {
  const auto parked = limits_.unpark(open.ticket);
  if (parked && parked->reserve && decision.admitted()) {
    decision.reservation = reservations_.reserve(parked->ledger, decision, parked->cost, now);
  }
}

bool Takes::take(ServedLimit& served, const AcquireRequest& request, Ticket ticket, Instant now,
                 Decision& out) {
  const bucket::LimitSpec& spec = served.config.spec;
  return !(served.has_owner && spec.regional && deputies_.pass_on(spec, request, ticket, now)) &&
         take_here(served, request, ticket, now, out);
}

bool Takes::take_here(ServedLimit& served, const AcquireRequest& request, Ticket ticket,
                      Instant now, Decision& out) {
  if (served.has_owner) {
    return decisions_.acquire(served, request, ticket, now, out);
  }
  if (!limits_.acquire(served, request, ticket, now, out)) {
    return false;
  }
  if (request.reserve && out.admitted() && !request.peek) {
    out.reservation = reservations_.reserve(served.shared->ledger(), out, request.cost, now);
  }
  return true;
}

bool Takes::throttle(const ThrottleRequest& request, bool is_regional, Ticket ticket, Instant now,
                     Decision& out) {
  return !(is_regional && deputies_.pass_on(request, ticket, now)) &&
         decisions_.throttle(request, ticket, now, out);
}

void Takes::cancel(Ticket ticket, Instant now) {
  limits_.abandon(ticket);
  decisions_.abandon(ticket, now);
  multi_acquires_.abandon(ticket, now);
}

bool Takes::end_wait(OpenRequest& open) {
  for (RequestPart& part : open.parts) {
    part.request.wait = Duration::zero();
  }
  return limits_.end_wait(open.ticket);
}

}  // namespace brigade::node
