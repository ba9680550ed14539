#include "node/decide/priced_requests.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/decide/open_request.h"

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

Flow PricedRequests::enter(OpenRequest& open, Decision& out, Instant now) {
  if (parts_.reporter.empty()) {
    return Flow::kGoOn;
  }
  Duration longest{0};
  for (RequestPart& part : open.parts) {
    AcquireRequest& request = part.request;
    LimitReporter::Local* const local = parts_.reporter.find(request.limit);
    const ServedLimit* const served = parts_.limits.find(request.limit);
    if (local == nullptr || !served->config.spec.adapts_rate() ||
        parts_.limits.refusal(served, request)) {
      continue;
    }
    const Price asked = price(*served, request, local->factor);
    part.quote = {.factor = local->factor};
    if (needs_turn(served->config.spec, request, asked)) {
      const Duration wait = local->pacer.wait_for(allowed_early(*served, part.cost), now.slow);
      part.quote->is_paced = wait == Duration::zero() && !request.peek;
      local->pacer.take(part.quote->is_paced ? part.cost : Tokens{});
      if (wait > out.retry_after) {
        longest = wait;
        Decision own = not_its_turn(served->config.spec, wait, node_.config.rules.drift);
        own.refused_by = open.index_of(part);
        out = open.refusal_by(part, own);
      }
    }
    request.cost = asked.tokens;
  }
  return longest == Duration::zero() ? Flow::kGoOn : hold(open, longest, out, now);
}

Flow PricedRequests::hold(OpenRequest& open, Duration wait, Decision& refusal, Instant now) {
  RequestPart& part = open.parts.front();
  if (open.form == OpenRequest::Form::kSeveral || part.request.peek) {
    return Flow::kDecided;
  }
  const auto& queue = parts_.limits.find(part.request.limit)->config.spec.queue;
  LimitReporter::Local& local = *parts_.reporter.find(part.request.limit);
  const Duration patience = std::min(part.wait, queue.max_wait);
  if (wait > patience || local.paced >= std::max(1U, queue.max_waiting)) {
    refusal.reason = wait > patience ? Reason::kNone : Reason::kQueueFull;
    return Flow::kDecided;
  }
  COVERED("a request whose price is capped waits for its turn");
  local.pacer.take(part.cost);
  ++local.paced;
  part.quote->waits_until = now.slow + patience;
  turns_.set(open.ticket, now.slow + wait);
  return Flow::kLater;
}

OpenRequest* PricedRequests::next_due(const OpenRequests& requests, Instant now) {
  const auto ticket = turns_.pop(parts_.limits.draining() ? base::kNever - Duration(1) : now.slow);
  if (!ticket) {
    return nullptr;
  }
  OpenRequest* const open = requests.find(*ticket);
  RequestPart& part = open->parts.front();
  AcquireRequest& request = part.request;
  LimitReporter::Local* const local = parts_.reporter.find(request.limit);
  if (local != nullptr) {
    local->paced -= std::min(local->paced, 1U);
  }
  request.cost = part.cost;
  request.wait = part.wait = std::max(Duration::zero(), *part.quote->waits_until - now.slow);
  part.quote = {.factor = local != nullptr ? local->factor : 1, .is_paced = true};
  const ServedLimit* const served = parts_.limits.find(request.limit);
  if (parts_.limits.refusal(served, request)) {
    request.wait = part.wait = {};
    part.quote.reset();
  } else {
    request.cost = price(*served, request, part.quote->factor).tokens;
  }
  return open;
}

void PricedRequests::leave(OpenRequest& open, Decision& decision, Instant now) {
  bool is_priced = false;
  for (RequestPart& part : open.parts) {
    if (part.quote && part.quote->waits_until) {
      turns_.erase(open.ticket);
      if (LimitReporter::Local* const local = parts_.reporter.find(part.request.limit)) {
        local->paced -= std::min(local->paced, 1U);
        local->pacer.give_back(part.cost);
      }
    } else if (part.quote && !open.is_abandoned) {
      is_priced = true;
      Decision& own = open.of_part(decision, part);
      conclude(part, own,
               decision.each.empty() ? open.index_of(part) == decision.refused_by
                                     : own.retry_after > Duration::zero(),
               now);
      decision.wants_report = decision.wants_report || own.wants_report;
    }
    part.quote.reset();
  }
  if (!is_priced || decision.each.empty()) {
    return;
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
void PricedRequests::conclude(const RequestPart& part, Decision& decision, bool refusing,
                              Instant now) {
  const std::string_view limit = part.request.limit;
  const Quote& quote = *part.quote;
  const bool admitted = decision.admitted();
  show_in_costs(decision, quote.factor);
  if (decision.reservation.sequence != 0) {
    parts_.reservations.set_cost(decision.reservation, limit, part.cost);
  }
  LimitReporter::Local* const local = parts_.reporter.find(limit);
  if (local == nullptr || part.request.peek) {
    return;
  }
  decision.wants_report = admitted;
  if (quote.is_paced && !admitted) {
    local->pacer.give_back(part.cost);
  }
  const bool lacked = decision.refused() || decision.verdict == Verdict::kTooManyWaiting;
  if (admitted || (refusing && lacked)) {
    parts_.reporter.count(*local, admitted, part.cost, now);
    if (auto& costs = parts_.limits.find(limit)->costs) {
      costs->count(decision, part.cost, now);
    }
  }
}

}  // namespace brigade::node
