#include "node/decide/server_ceilings.h"

#include <algorithm>
#include <array>

#include "adapt/round.h"
#include "base/coverage.h"
#include "node/decide/owner_decision.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

constexpr double kDefaultFloor = 1;  // tokens per second
// What a request is told whose wait was ended.
constexpr Duration kWaiterRetry = base::milliseconds(100);

double floor_of(const bucket::AdaptSpec& adapt) {
  const bucket::DeclaredRate& min = adapt.min_rate;
  return min.amount > Tokens{} ? min.amount.as_double() / adapt::to_seconds(min.period)
                               : kDefaultFloor;
}

std::optional<double> in_seconds(std::optional<Duration> time) {
  return time ? std::optional(adapt::to_seconds(*time)) : std::nullopt;
}

// A lower class leaves the same part of a ceiling to higher ones as it does of a bucket.
adapt::Visit visit_of(const bucket::LimitSpec& spec, const AcquireRequest& request, Bug bug) {
  const Arrival& arrival = request.arrival;
  return {.cost = request.cost.as_double(),
          .part = 1 - static_cast<double>(spec.reserved(request.priority)) / bucket::kOne,
          .route = arrival.route,
          .queued = in_seconds(bug == Bug::kStampTrusted ? arrival.stamped : arrival.queued),
          .stamped = in_seconds(arrival.stamped),
          .busy = in_seconds(arrival.busy)};
}

// A peer without traffic has no server behind it, or none that the balancer uses.
bool are_all_troubled(const Members& members, bool (*is_troubled)(const LoadReport&)) {
  bool any = false;
  for (const auto& [id, peer] : members.peers()) {
    if (const NodeDigest* const digest = peer.live ? members.digest(id) : nullptr) {
      if (!is_troubled(digest->load) && digest->load.offered_per_s > 0) {
        return false;
      }
      any = any || is_troubled(digest->load);
    }
  }
  return any;
}

adapt::VisitEnd end_of(const Completion& ended) {
  using Kind = adapt::VisitEnd::Kind;
  return {.kind = ended.outcome == bucket::Outcome::kOk       ? Kind::kServed
                  : ended.outcome == bucket::Outcome::kIgnore ? Kind::kIgnored
                                                              : Kind::kCutShort,
          .latency = adapt::to_seconds(ended.latency),
          .route = ended.route,
          .age = in_seconds(ended.age)};
}

}  // namespace

// ---- limits that come and go ----

void ServerCeilings::follow(std::span<const ConfigRecord> changed, Instant now) {
  const auto is_wanted = [](const ServedLimit* served) {
    return served != nullptr && !served->dropped && served->config.spec.has_ceilings();
  };
  std::erase_if(names_, [&](const std::string& name) {
    ServedLimit* const served = parts_.limits.find(name);
    if (served != nullptr && !served->dropped &&
        node_.config.rules.bug == Bug::kCeilingOutlivesField) {
      return false;
    }
    if (served != nullptr && !is_wanted(served)) {
      served->ceiling.reset();
    }
    return !is_wanted(served);
  });
  for (const ConfigRecord& told : changed) {
    ServedLimit* const served = parts_.limits.find(told.spec.name);
    if (!is_wanted(served)) {
      continue;
    }
    const bucket::AdaptSpec& adapt = served->config.spec.adapt;
    if (!served->ceiling) {
      served->ceiling = std::make_unique<LocalCeiling>(LocalCeiling{adapt::Ceiling(now.slow)});
    }
    served->ceiling->rule.configure(floor_of(adapt), adapt.latency);
    served->ceiling->problem = adapt.watch.empty() ? "" : "this node has no --watch " + adapt.watch;
    names_.insert(told.spec.name);
  }
}

// ---- requests ----

ServedLimit* ServerCeilings::under_ceiling(const AcquireRequest& request) const {
  const bool remote = request.remote && node_.config.rules.bug != Bug::kRemoteThrottled;
  ServedLimit* const served = remote ? nullptr : parts_.limits.find(request.limit);
  if (served == nullptr || !served->ceiling) {
    return nullptr;
  }
  // No other server would admit these either, so the limit gives its own answer.
  return never_fits(served->config.spec, request) ? nullptr : served;
}

Decision ServerCeilings::busy(const bucket::LimitSpec& spec, Duration wait) const {
  return {.verdict = Verdict::kRefused,
          .reason = Reason::kServerBusy,
          .retry_after = wait_to_tell(wait, node_.config.rules.drift),
          .burst = spec.burst,
          .rate = spec.rate};
}

std::optional<Decision> ServerCeilings::acquire(Requests requests, bool several, Ticket ticket,
                                                Instant now) {
  const auto is_mistake = [&](const AcquireRequest& one) {
    return parts_.limits.refusal(parts_.limits.find(one.limit), one).has_value();
  };
  if (requests.size() > kRequestLimitsMax ||
      (several && std::ranges::any_of(requests, is_mistake))) {
    return parts_.decide(requests, several, ticket, now);
  }
  std::array<Passed, kRequestLimitsMax> room;
  std::size_t count = 0;
  std::vector<AcquireRequest> in_shadow;  // the requests, if some are to take nothing
  for (std::size_t i = 0; i < requests.size(); ++i) {
    const AcquireRequest& request = requests[i];
    ServedLimit* const served = under_ceiling(request);
    if (served == nullptr) {
      continue;
    }
    const bucket::LimitSpec& spec = served->config.spec;
    const Duration wait =
        served->ceiling->rule.wait_for(visit_of(spec, request, node_.config.rules.bug), now.slow);
    const bool is_full = wait > Duration::zero();
    if (is_full) {
      count_refusal(*served, request, now);
    }
    if (is_full && !spec.shadow) {
      COVERED("a node's ceiling refuses a request");
      Decision refusal = busy(spec, wait);
      if (node_.config.rules.bug == Bug::kBusyTakesTokens) {
        parts_.decide(requests, several, ticket, now);
      }
      if (several) {
        std::vector<Decision> each(requests.size());
        each[i] = refusal;
        refusal.each = std::move(each);
        refusal.refused_by = static_cast<std::uint32_t>(i);
      }
      return refusal;
    }
    if (is_full || node_.config.rules.bug == Bug::kCeilingAdmits) {
      if (in_shadow.empty()) {
        in_shadow.assign(requests.begin(), requests.end());
      }
      in_shadow[i].cost = Tokens{};
    }
    room.at(count++) = {.index = i,
                        .cost = request.cost,
                        .shadowed = is_full,
                        .peek = request.peek,
                        .route = request.arrival.route};
  }
  const std::span passed = std::span(room).first(count);
  for (const Passed& part : passed) {
    if (!part.peek) {
      parts_.limits.find(requests[part.index].limit)
          ->ceiling->rule.enter(part.shadowed ? 0 : part.cost.as_double());
    }
  }
  std::optional<Decision> decision =
      parts_.decide(in_shadow.empty() ? requests : in_shadow, several, ticket, now);
  if (!decision) {
    await(ticket, requests, passed);
    return decision;
  }
  for (const Passed& part : passed) {
    conclude(requests[part.index].limit, part, *decision, false, now);
  }
  return decision;
}

void ServerCeilings::count_refusal(ServedLimit& served, const AcquireRequest& request,
                                   Instant now) {
  const bucket::LimitSpec& spec = served.config.spec;
  if (request.peek) {
    return;
  }
  const bool all_routes = served.ceiling->rule.refuse(visit_of(spec, request, Bug::kNone));
  served.count_busy(request.cost);
  // Those who wait for tokens would get them at the limit's rate, far above the ceiling.
  auto waiter = waiters_.lower_bound({spec.name, all_routes ? 0 : request.arrival.route, 0});
  while (!spec.shadow && waiter != waiters_.end()) {
    const auto [limit, route, ticket] = *waiter;
    if (limit != spec.name || !(all_routes || route == request.arrival.route)) {
      break;
    }
    waiter = waiters_.erase(waiter);
    if (!std::exchange(pending_.at(ticket).sent_away, true)) {
      COVERED("a ceiling ends the wait of a request");
      parts_.end_wait(ticket, now);
    }
  }
}

void ServerCeilings::await(Ticket ticket, Requests requests, std::span<const Passed> passed) {
  const auto waits = [&](const AcquireRequest& one) {
    const ServedLimit* const served =
        one.wait > Duration::zero() ? parts_.limits.find(one.limit) : nullptr;
    return served != nullptr && served->config.spec.queue.max_wait > Duration::zero();
  };
  for (const Passed& part : passed) {
    const std::string_view limit = requests[part.index].limit;
    pending_[ticket].parts.emplace_back(limit, part);
    if (std::ranges::any_of(requests, waits)) {
      waiters_.emplace(limit, part.route, ticket);
    }
  }
}

void ServerCeilings::forget_waiter(Ticket ticket, const Pending& pending) {
  for (const auto& [limit, part] : pending.parts) {
    waiters_.erase({limit, part.route, ticket});
  }
}

void ServerCeilings::abandon(Ticket ticket) {
  if (const auto pending = pending_.extract(ticket)) {
    forget_waiter(ticket, pending.mapped());
    Decision none;
    for (const auto& [limit, part] : pending.mapped().parts) {
      conclude(limit, part, none, false, {});
    }
  }
}

void ServerCeilings::finish(std::vector<Answer>& answers, Instant now) {
  for (std::size_t i = 0; i < answers.size() && !pending_.empty(); ++i) {
    if (const auto pending = pending_.extract(answers[i].ticket)) {
      forget_waiter(pending.key(), pending.mapped());
      for (const auto& [limit, part] : pending.mapped().parts) {
        conclude(limit, part, answers[i].decision, pending.mapped().sent_away, now);
      }
    }
  }
}

void ServerCeilings::conclude(std::string_view limit, const Passed& part, Decision& decision,
                              bool sent_away, Instant now) {
  ServedLimit* const served = parts_.limits.find(limit);
  if (served == nullptr || !served->ceiling) {
    return;
  }
  Decision& own = decision.each.empty() ? decision : decision.each[part.index];
  adapt::Ceiling& rule = served->ceiling->rule;
  const double paced = part.shadowed ? 0 : part.cost.as_double();
  if (decision.admitted() && part.shadowed) {
    own.source = decision.source = Source::kShadow;
    own.reason = Reason::kServerBusy;
  }
  if (part.peek) {
    return;
  }
  if (decision.admitted()) {
    rule.admitted(paced, part.route, now.slow);
    own.wants_report = decision.wants_report = true;
    own.wants_first_byte = part.route != 0;
    if (own.reservation.sequence != 0 && !part.shadowed && part.route == 0) {
      parts_.reservations.set_cost(own.reservation, limit, part.cost);  // its settlement reports
    }
    return;
  }
  rule.withdraw(paced);
  // Waiters states the reason of a refusal that stands.
  if (sent_away && decision.why() == Reason::kEmpty && decision.reason == Reason::kNone) {
    ++served->ceiling->refused;
    const Decision refusal = busy(served->config.spec, kWaiterRetry);
    std::vector<Decision> each(decision.each.size());
    if (!each.empty()) {
      each[part.index] = refusal;
    }
    decision = refusal;
    decision.each = std::move(each);
    decision.refused_by = static_cast<std::uint32_t>(part.index);
  }
}

// ---- the server ----

bool ServerCeilings::report(std::string_view limit, std::span<const Completion> ended,
                            Instant now) {
  const ServedLimit* const served = empty() ? nullptr : parts_.limits.find(limit);
  if (served == nullptr || !served->ceiling) {
    return false;
  }
  for (const Completion& one : ended) {
    served->ceiling->rule.report(end_of(one), now.slow);
  }
  served->ceiling->rule.advance(now.slow);
  return true;
}

void ServerCeilings::sampled(std::string_view service, const WatchSample& sample, Instant now) {
  const Duration span =
      service.empty() ? now.slow - std::exchange(machine_sampled_at_, now.slow) : Duration::zero();
  for (const std::string& name : names_) {
    const ServedLimit& served = *parts_.limits.find(name);
    LocalCeiling& ceiling = *served.ceiling;
    QuotaShare* const proxies = service.empty() ? parts_.quotas.find(name) : nullptr;
    if (proxies != nullptr) {
      const ProxyUsage usage = proxies->usage_over(std::min<Duration>(span, base::seconds(1)));
      ceiling.rule.count(usage.admitted.as_double(), usage.refused.as_double());
    }
    if (served.config.spec.adapt.watch == service) {
      ceiling.problem = sample.problem;
      const bool keeps = node_.config.rules.bug == Bug::kCeilingNeverLifted;
      ceiling.rule.sampled(
          keeps ? adapt::busier(sample.load, ceiling.rule.status().load) : sample.load, now.slow);
    }
    ceiling.rule.advance(now.slow);
  }
}

bool ServerCeilings::follow_peers() {
  const bool machines =
      are_all_troubled(node_.members, [](const LoadReport& load) { return load.pressed; });
  // A full machine says nothing about a watched service on it.
  const bool services =
      are_all_troubled(node_.members, [](const LoadReport& load) { return load.strained; });
  bool strained = false;
  for (const std::string& name : names_) {
    const ServedLimit& served = *parts_.limits.find(name);
    const bool watches = !served.config.spec.adapt.watch.empty();
    served.ceiling->rule.set_all_troubled(watches ? services : machines);
    strained = strained || (served.ceiling->rule.strained() && !served.config.spec.shadow);
  }
  return strained;
}

}  // namespace brigade::node
