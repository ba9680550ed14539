#include "node/features/adaptive/decide/priced_requests.h"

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
  Duration longest{0};
  for (RequestPart& part : open.parts) {
    AcquireRequest& request = part.request;
    if (part.quote) {
      part.quote.reset();
      request.cost = part.cost;
    }
    LimitReporter::Local* const local = parts_.reporter.find(request.limit);
    const ServedLimit* const served =
        local != nullptr ? parts_.limits.find(request.limit) : nullptr;
    if (served == nullptr || !served->config.spec.adapts_rate() ||
        parts_.limits.refusal(served, request)) {
      continue;
    }
    const bucket::LimitSpec& spec = served->config.spec;
    const Price asked = price(*served, request, local->factor);
    part.quote = {.factor = local->factor, .is_capped = needs_turn(spec, request, asked)};
    request.cost = asked.tokens;
    if (const Duration wait = pace(part, *served, local->pacer, now); wait > longest) {
      longest = wait;
      out = open.refusal_by(part, not_its_turn(spec, wait, node_.config.rules.drift));
    }
  }
  return longest == Duration::zero() ? Flow::kGoOn : Flow::kDecided;
}

Duration PricedRequests::pace(RequestPart& part, const ServedLimit& served, Pacer& pacer,
                              Instant now) {
  if (!part.quote->is_capped) {
    return {};
  }
  const Duration wait = pacer.wait_for(allowed_early(served, part.cost), now.slow);
  part.quote->is_paced = wait == Duration::zero() && !part.request.peek;
  pacer.take(part.quote->is_paced ? part.cost : Tokens{});
  if (part.queue.queueing.turn_is_paced) {
    COVERED("a request whose price is capped waits for its turn");
    return {};
  }
  // The queue has the whole rate, and the pacer only this node's portion.
  const Duration in_queue = served.config.spec.rate.time_for(
      price_of(part.cost, part.quote->factor, Tokens::micro(Tokens::kMaxMicro)).tokens);
  return in_queue < part.request.wait ? std::min(wait, in_queue) : wait;
}

void PricedRequests::leave(const OpenRequest& open, Decision& decision) {
  bool is_priced = false;
  for (const RequestPart& part : open.parts) {
    if (!part.quote) {
      continue;
    }
    is_priced = true;
    Decision& own = open.of_part(decision, part);
    show_in_costs(own, part.quote->factor);
    if (own.reservation.sequence != 0) {
      parts_.reservations.set_cost(own.reservation, part.request.limit, part.cost);
    }
    LimitReporter::Local* const local = parts_.reporter.find(part.request.limit);
    if (local != nullptr && own.admitted() && !part.request.peek) {
      own.wants_report = decision.wants_report = true;
    } else if (local != nullptr && part.quote->is_paced) {
      local->pacer.give_back(part.cost);
    }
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

void PricedRequests::count(const OpenRequest& open, const Decision& answer, Instant now) {
  for (const RequestPart& part : open.parts) {
    LimitReporter::Local* const local =
        part.quote && !part.request.peek ? parts_.reporter.find(part.request.limit) : nullptr;
    if (local == nullptr) {
      continue;
    }
    const Decision& own = open.of_part(answer, part);
    const bool is_cause = answer.each.empty() ? open.index_of(part) == answer.refused_by
                                              : own.retry_after > Duration::zero();
    const bool lacked = own.refused() || own.verdict == Verdict::kTooManyWaiting;
    if (own.admitted() || (is_cause && lacked)) {
      parts_.reporter.count(*local, own.admitted(), part.cost, now);
      if (auto& costs = parts_.limits.find(part.request.limit)->costs) {
        costs->count(own, part.cost, now);
      }
    }
  }
}

}  // namespace brigade::node
