#include "node/decide/priced_requests.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/types/capped_totals.h"

namespace brigade::node {
namespace {

// The most that a markup may raise a price to: half of the bucket, so that it has room to refill
// while no request is there. For a spread limit that is an equal share. If every request had to
// collect its price from other nodes, they would all take each other's tokens and admit nothing.
Tokens price_cap(const ServedLimit& served, std::string_view priority, std::size_t peers) {
  const bucket::LimitSpec& spec = served.config.spec;
  Tokens size = spec.burst;
  if (!served.has_owner) {
    size = size.scaled(1, static_cast<std::int64_t>(peers) + 1);
    if (!spec.lend.enabled || spec.lend.reserve > Tokens{} ||
        served.shared->borrowing_forbidden()) {
      size = std::min(size, served.shared->share().bucket().size());
    }
  }
  return (size - spec.kept_from(priority, size)).scaled(1, 2);
}

// A request may be early, or the time between a turn and the next arrival would be lost. The nodes
// of a spread limit each see only a part of the requests, which is more uneven.
Tokens allowed_early(const ServedLimit& served, Tokens cost) {
  return cost.scaled(served.has_owner ? 1 : 3, 1);
}

// A cost that can never fit, and a shadow limit, get the bucket's own answer.
bool needs_turn(const bucket::LimitSpec& spec, const AcquireRequest& request, const Price& price) {
  return price.capped && !spec.shadow && request.cost <= spec.largest_cost(request.priority);
}

Decision not_its_turn(const bucket::LimitSpec& spec, Duration wait, base::Drift drift) {
  return {.verdict = Verdict::kRefused,
          .retry_after = wait_to_tell(wait, drift),
          .burst = spec.burst,
          .rate = spec.rate};
}

}  // namespace

PricedRequests::PricedRequests(const NodeContext& node, Parts parts)
    : node_(node), parts_(std::move(parts)) {
  parts_.reservations.on_priced(
      {.ended = [this](std::string_view limit, const Completion& ended,
                       Instant now) { parts_.report(limit, {&ended, 1}, now); },
       .factor_of =
           [this](std::string_view limit) {
             const LimitReporter::Local* const local = parts_.reporter.find(limit);
             return local != nullptr ? local->factor : 1;
           }});
}

Price PricedRequests::price(const ServedLimit& served, const AcquireRequest& request,
                            double factor) const {
  return price_of(request.cost, factor,
                  price_cap(served, request.priority, parts_.limits.peers().size()));
}

Price PricedRequests::price(const AcquireRequest& request) const {
  const LimitReporter::Local* const local = parts_.reporter.find(request.limit);
  return local == nullptr || request.cost < Tokens{}
             ? Price{.tokens = request.cost}
             : price(*parts_.limits.find(request.limit), request, local->factor);
}

// ---- one limit ----

[[gnu::noinline]] bool PricedRequests::acquire(ServedLimit& served, const AcquireRequest& request,
                                               Ticket ticket, Instant now, Decision& out) {
  LimitReporter::Local* const local = parts_.reporter.find(request.limit);
  if (local == nullptr) {
    return parts_.take(served, request, ticket, now, out);  // it is blocked
  }
  const bucket::LimitSpec& spec = served.config.spec;
  Quote quote{.cost = request.cost, .factor = local->factor, .peek = request.peek};
  if (!needs_turn(spec, request, price(served, request, local->factor))) {
    return start(served, request, quote, ticket, now, out);
  }
  const Duration wait = local->pacer.wait_for(allowed_early(served, request.cost), now.slow);
  const Duration patience =
      request.peek ? Duration::zero() : std::min(request.wait, spec.queue.max_wait);
  const bool too_long = wait > std::max(patience, Duration::zero());
  if (too_long ||
      (wait > Duration::zero() && local->paced >= std::max(1U, spec.queue.max_waiting))) {
    out = not_its_turn(spec, wait, node_.config.rules.drift);
    out.reason = too_long ? Reason::kNone : Reason::kQueueFull;
    conclude(request.limit, quote, out, true, now);
    return true;
  }
  quote.paced = !request.peek;
  local->pacer.take(quote.paced ? request.cost : Tokens{});
  if (wait == Duration::zero()) {
    return start(served, request, quote, ticket, now, out);
  }
  COVERED("a request whose price is capped waits for its turn");
  ++local->paced;
  held_[ticket] = {.limit = spec.name,
                   .priority = std::string(request.priority),
                   .cost = request.cost,
                   .wait_until = now.slow + patience,
                   .reserve = request.reserve};
  turns_.set(ticket, now.slow + wait);
  return false;
}

bool PricedRequests::start(ServedLimit& served, const AcquireRequest& request, Quote quote,
                           Ticket ticket, Instant now, Decision& out) {
  AcquireRequest priced = request;
  priced.cost = price(served, request, quote.factor).tokens;
  if (!parts_.take(served, priced, ticket, now, out)) {
    pending_[ticket] = {{.limit = std::string(request.limit), .quote = quote}};
    return false;
  }
  conclude(request.limit, quote, out, true, now);
  return true;
}

std::optional<PricedRequests::Held> PricedRequests::release(Ticket ticket) {
  auto held = held_.extract(ticket);
  if (!held) {
    return std::nullopt;
  }
  turns_.erase(ticket);
  if (LimitReporter::Local* const local = parts_.reporter.find(held.mapped().limit)) {
    local->paced -= std::min(local->paced, 1U);
  }
  return std::move(held.mapped());
}

void PricedRequests::start_held(Ticket ticket, Instant now) {
  const Held held = *release(ticket);
  const AcquireRequest request{.limit = held.limit,
                               .cost = held.cost,
                               .wait = std::max(Duration::zero(), held.wait_until - now.slow),
                               .priority = held.priority,
                               .reserve = held.reserve};
  ServedLimit* const served = parts_.limits.find(held.limit);
  const LimitReporter::Local* const local = parts_.reporter.find(held.limit);
  const Quote quote{
      .cost = held.cost, .factor = local != nullptr ? local->factor : 1, .paced = true};
  Decision decision;
  if (const auto refusal = parts_.limits.refusal(served, request)) {
    decision.verdict = *refusal;
  } else if (!start(*served, request, quote, ticket, now, decision)) {
    return;
  }
  node_.outbox.answer(Answer{.ticket = ticket, .decision = std::move(decision)});
}

void PricedRequests::run(Instant now) {
  while (const auto ticket =
             turns_.pop(parts_.limits.draining() ? base::kNever - Duration(1) : now.slow)) {
    start_held(*ticket, now);
  }
}

void PricedRequests::abandon(Ticket ticket) {
  pending_.erase(ticket);
  if (const auto held = release(ticket)) {
    if (LimitReporter::Local* const local = parts_.reporter.find(held->limit)) {
      local->pacer.give_back(held->cost);
    }
  }
}

// ---- several limits ----

std::optional<Decision> PricedRequests::acquire_all(std::span<const AcquireRequest> requests,
                                                    Ticket ticket, Instant now) {
  std::vector<AcquireRequest> priced;
  std::vector<Part> parts;
  std::optional<Decision> decision;
  for (std::size_t i = 0; i < requests.size() && !parts_.reporter.empty(); ++i) {
    const AcquireRequest& request = requests[i];
    LimitReporter::Local* const local = parts_.reporter.find(request.limit);
    const ServedLimit* const served = parts_.limits.find(request.limit);
    if (local == nullptr || !served->config.spec.adapts_rate() ||
        parts_.limits.refusal(served, request)) {
      continue;
    }
    if (priced.empty()) {
      priced.assign(requests.begin(), requests.end());
    }
    const Price asked = price(*served, request, local->factor);
    priced[i].cost = asked.tokens;
    Quote quote{.index = i, .cost = request.cost, .factor = local->factor, .peek = request.peek};
    if (needs_turn(served->config.spec, request, asked)) {
      const Duration wait = local->pacer.wait_for(allowed_early(*served, request.cost), now.slow);
      quote.paced = wait == Duration::zero() && !request.peek;
      local->pacer.take(quote.paced ? request.cost : Tokens{});
      if (wait > (decision ? decision->retry_after : Duration::zero())) {
        decision = not_its_turn(served->config.spec, wait, node_.config.rules.drift);
        decision->refused_by = static_cast<std::uint32_t>(i);
      }
    }
    parts.push_back({.limit = std::string(request.limit), .quote = quote});
  }
  if (parts.empty()) {
    return parts_.waiters.acquire_all(requests, ticket, now);
  }
  if (decision) {
    std::vector<Decision> each(requests.size());
    each[decision->refused_by] = *decision;
    decision->each = std::move(each);
  } else {
    decision = parts_.waiters.acquire_all(priced, ticket, now);
  }
  if (decision) {
    conclude(parts, *decision, now);
  } else {
    pending_[ticket] = std::move(parts);
  }
  return decision;
}

// ---- answers ----

void PricedRequests::finish(std::vector<Answer>& answers, Instant now) {
  for (std::size_t i = 0; i < answers.size() && !pending_.empty(); ++i) {
    if (const auto parts = pending_.extract(answers[i].ticket)) {
      conclude(parts.mapped(), answers[i].decision, now);
    }
  }
}

void PricedRequests::conclude(const std::vector<Part>& parts, Decision& decision, Instant now) {
  if (decision.each.empty()) {
    for (const Part& part : parts) {
      conclude(part.limit, part.quote, decision, part.quote.index == decision.refused_by, now);
    }
    return;
  }
  for (const Part& part : parts) {
    Decision& own = decision.each[part.quote.index];
    conclude(part.limit, part.quote, own, own.retry_after > Duration::zero(), now);
    decision.wants_report = decision.wants_report || own.wants_report;
  }
  // The summary repeats the figures of the first limit, or of the one that refused.
  const Decision& shown = decision.each[decision.admitted() ? 0 : decision.refused_by];
  decision.burst = shown.burst;
  decision.own_burst = shown.own_burst;
  decision.rate = shown.rate;
  decision.remaining = shown.remaining;
  for (std::size_t i = 0; i < decision.each.size() && decision.admitted(); ++i) {
    decision.remaining = std::min(decision.remaining, decision.each[i].remaining);
  }
}

// `refusing`: if the request is refused, then by this limit.
void PricedRequests::conclude(std::string_view limit, const Quote& quote, Decision& decision,
                              bool refusing, Instant now) {
  const bool admitted = decision.admitted();
  show_in_costs(decision, quote.factor);
  if (decision.reservation.sequence != 0) {
    parts_.reservations.set_cost(decision.reservation, limit, quote.cost);
  }
  LimitReporter::Local* const local = parts_.reporter.find(limit);
  if (local == nullptr || quote.peek) {
    return;
  }
  decision.wants_report = admitted;
  if (quote.paced && !admitted) {
    local->pacer.give_back(quote.cost);
  }
  const bool lacked = decision.refused() || decision.verdict == Verdict::kTooManyWaiting;
  if (admitted || (refusing && lacked)) {
    parts_.reporter.count(*local, admitted, quote.cost, now);
    if (auto& costs = parts_.limits.find(limit)->costs) {
      count_capped(*costs, decision, quote.cost, now);
    }
  }
}

}  // namespace brigade::node
