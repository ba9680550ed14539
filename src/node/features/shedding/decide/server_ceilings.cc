#include "node/features/shedding/decide/server_ceilings.h"

#include <algorithm>

#include "adapt/round.h"
#include "base/coverage.h"
#include "node/decide/open_request.h"
#include "node/decide/owner_decision.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

constexpr Duration kInUseFor = base::seconds(10);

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
          .route = arrival.route.number,
          .visitor = arrival.route.visitor,
          .queued = in_seconds(bug == Bug::kStampTrusted ? arrival.stamped : arrival.queued),
          .stamped = in_seconds(arrival.stamped),
          .busy = in_seconds(arrival.busy)};
}

// What the routes of all requests without room have in common.
RequestRoute shed_part(RequestRoute route, adapt::Shed shed) {
  return {.number = shed == adapt::Shed::kAll ? 0 : route.number,
          .visitor = shed == adapt::Shed::kVisitor ? route.visitor : 0};
}

double paced_cost(const RequestPart& part) {
  return part.ceiling == CeilingPass::kShadowed ? 0 : part.cost.as_double();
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
          .route = ended.route.number,
          .visitor = ended.route.visitor,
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

Flow ServerCeilings::enter(OpenRequest& open, Decision& out, Instant now) {
  const auto is_mistake = [&](const RequestPart& part) {
    return parts_.limits.refusal(parts_.limits.find(part.request.limit), part.request).has_value();
  };
  if (empty() || std::ranges::any_of(open.parts, is_mistake)) {
    return Flow::kGoOn;
  }
  for (RequestPart& part : open.parts) {
    const AcquireRequest& request = part.request;
    ServedLimit* const served = under_ceiling(request);
    if (served == nullptr) {
      continue;
    }
    in_use_until_ = now.slow + kInUseFor;
    const bucket::LimitSpec& spec = served->config.spec;
    const Duration wait =
        served->ceiling->rule.wait_for(visit_of(spec, request, node_.config.rules.bug), now.slow);
    const bool is_full = wait > Duration::zero();
    if (is_full) {
      count_refusal(*served, request);
    }
    if (is_full && !spec.shadow) {
      COVERED("a node's ceiling refuses a request");
      for (RequestPart& other : open.parts) {
        other.ceiling = CeilingPass::kNone;
      }
      out = open.refusal_by(part, busy(spec, wait));
      return Flow::kDecided;
    }
    part.ceiling = is_full ? CeilingPass::kShadowed : CeilingPass::kPassed;
    if (is_full || node_.config.rules.bug == Bug::kCeilingAdmits) {
      part.request.cost = Tokens{};
    }
  }
  for (const RequestPart& part : open.parts) {
    if (part.ceiling != CeilingPass::kNone && !part.request.peek) {
      parts_.limits.find(part.request.limit)->ceiling->rule.enter(paced_cost(part));
    }
  }
  return Flow::kGoOn;
}

void ServerCeilings::count_refusal(ServedLimit& served, const AcquireRequest& request) {
  const bucket::LimitSpec& spec = served.config.spec;
  if (request.peek) {
    return;
  }
  const adapt::Shed shed = served.ceiling->rule.refuse(visit_of(spec, request, Bug::kNone));
  served.count_busy(request.cost);
  // Those who wait for tokens would get them at the limit's rate, far above the ceiling.
  const RequestRoute first = shed_part(request.arrival.route, shed);
  auto waiter = waiters_.lower_bound({spec.name, first, 0});
  while (!spec.shadow && waiter != waiters_.end()) {
    const auto [limit, route, ticket] = *waiter;
    if (limit != spec.name || shed_part(route, shed) != first) {
      break;
    }
    waiter = waiters_.erase(waiter);
    COVERED("a ceiling ends the wait of a request");
    displaced_.push_back(ticket);
  }
}

void ServerCeilings::track(const OpenRequest& open) {
  const auto waits = [&](const RequestPart& part) {
    const ServedLimit* const served =
        part.wait > Duration::zero() ? parts_.limits.find(part.request.limit) : nullptr;
    return served != nullptr && served->config.spec.queue.max_wait > Duration::zero();
  };
  for (const RequestPart& part : open.parts) {
    if (part.ceiling != CeilingPass::kNone && std::ranges::any_of(open.parts, waits)) {
      waiters_.emplace(part.request.limit, part.request.arrival.route, open.ticket);
    }
  }
}

void ServerCeilings::leave(const OpenRequest& open, Decision& decision, Instant now) {
  for (const RequestPart& part : open.parts) {
    if (part.ceiling != CeilingPass::kNone) {
      waiters_.erase({part.request.limit, part.request.arrival.route, open.ticket});
      conclude(open, part, decision, now);
    }
  }
}

void ServerCeilings::conclude(const OpenRequest& open, const RequestPart& part, Decision& decision,
                              Instant now) {
  const std::string_view limit = part.request.limit;
  const Arrival& arrival = part.request.arrival;
  ServedLimit* const served = parts_.limits.find(limit);
  if (served == nullptr || !served->ceiling) {
    return;
  }
  Decision& own = open.of_part(decision, part);
  adapt::Ceiling& rule = served->ceiling->rule;
  const bool is_shadowed = part.ceiling == CeilingPass::kShadowed;
  const double paced = paced_cost(part);
  if (decision.admitted() && is_shadowed) {
    own.source = decision.source = Source::kShadow;
    own.reason = Reason::kServerBusy;
  }
  if (part.request.peek) {
    return;
  }
  if (decision.admitted()) {
    rule.admitted(paced, arrival.route.number, now.slow);
    own.wants_report = decision.wants_report = true;
    own.wants_first_byte = arrival.route.is_named();
    if (own.reservation.sequence != 0 && !is_shadowed && !arrival.route.is_named()) {
      parts_.reservations.set_cost(own.reservation, limit, part.cost);  // its settlement reports
    }
    return;
  }
  rule.withdraw(paced);
  if (open.is_sent_away && !open.is_abandoned && !open.refusal_is_final &&
      decision.why() == Reason::kEmpty) {
    ++served->ceiling->refused;
    decision = open.refusal_by(part, busy(served->config.spec, kWaiterRetry));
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
  served->ceiling->reported_at = now.slow;
  return true;
}

void ServerCeilings::report(std::string_view limit, const adapt::GateReport& gate, Instant now) {
  if (const ServedLimit* const served = parts_.limits.find(limit);
      served != nullptr && served->ceiling) {
    served->ceiling->rule.report(gate, now.slow);
    served->ceiling->rule.advance(now.slow);
  }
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
      if (usage.admitted + usage.refused > Tokens{}) {
        in_use_until_ = now.slow + kInUseFor;
      }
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

Duration ServerCeilings::latency(Instant now) const {
  Duration longest{0};
  for (const std::string& name : names_) {
    longest = std::max(longest, parts_.limits.find(name)->ceiling->status(now.slow).latency);
  }
  return longest;
}

}  // namespace brigade::node
