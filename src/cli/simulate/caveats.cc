#include "cli/simulate/caveats.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "cli/simulate/trial_limit.h"

namespace brigade::simulate {
namespace {

// Requests with the same time arrive evenly within `spread`, in the order of the log.
std::size_t refused_if_spread(const bucket::LimitSpec& spec, const Traffic& traffic,
                              Duration spread) {
  const std::vector<Request>& all = traffic.requests();
  TrialLimit limit(traffic, spec);
  std::size_t refused = 0;
  for (auto next = all.begin(); next != all.end();) {
    const Duration at = next->at;
    const auto end =
        std::find_if(next, all.end(), [&](const Request& one) { return one.at != at; });
    const Duration gap = spread / (end - next);
    for (std::int64_t i = 0; next != end; ++next, ++i) {
      Request request = *next;
      request.at += gap * i;
      refused += limit.decide(request) == Reason::kNone ? 0U : 1U;
    }
  }
  return refused;
}

}  // namespace

std::vector<std::string> caveats_of(const bucket::LimitSpec& spec, const Traffic& traffic) {
  if (spec.has_only_slots()) {
    return {"not simulated: it has only `in_flight`, and a log does not say when requests end"};
  }
  if (spec.has_only_ceilings()) {
    return {"not simulated: it has only `adapt`, and a log does not say when a server is busy"};
  }
  std::vector<std::string> caveats;
  const auto add_if = [&](bool applies, const std::string& caveat) {
    if (applies) {
      caveats.push_back(caveat);
    }
  };
  const auto is_in_log = [&](const bucket::PrioritySpec& one) {
    return traffic.has_priority(one.name);
  };
  add_if(spec.has_slots(),
         "`in_flight` is not simulated, only the tokens: a log does not say when requests end");
  add_if(spec.overage > base::Tokens{} ||
             std::ranges::any_of(
                 spec.plans.list(),
                 [](const bucket::Plan& plan) { return plan.terms.overage > base::Tokens{}; }),
         "`overage` is not simulated: what it would serve counts as refused");
  add_if(std::ranges::any_of(spec.keys, [](const auto& one) { return bool(one.terms.start); }),
         "a key's own `starts_on` and `time_zone` are not simulated: all have the limit's windows");
  add_if(spec.adapts_rate(),
         "`adapt` is not simulated: the rate stays at its declared value, which is its highest");
  add_if(spec.has_ceilings(),
         "`adapt` is not simulated: no server is busy, so no node's ceiling refuses a request");
  add_if(spec.queue.max_wait > Duration::zero(),
         "`queue` is not simulated: a request that could wait counts as refused");
  add_if(spec.pauses(), "`max_pause` is not simulated: a log does not say when a client pauses");
  add_if(spec.charges,
         "`overdraft: charge`: each request is checked, and charged its cost at the same moment");
  add_if(spec.shadow, "`shadow`: a cluster would only count these refusals");
  add_if(
      !spec.priorities.empty() && std::ranges::none_of(spec.priorities, is_in_log),
      "`priorities` have no effect: no request has one of these priorities; --priority-field names "
      "the field with the class");
  add_if(spec.per_key && traffic.requests_without_key() > 0,
         "the requests without a key share one bucket: " +
             std::to_string(traffic.requests_without_key()) + " of " +
             std::to_string(traffic.requests().size()));
  add_if(spec.per_key && traffic.keys().size() > static_cast<std::size_t>(spec.max_keys),
         "`max_keys` is not simulated: the log has more keys, so a cluster might refuse new ones");
  return caveats;
}

std::optional<std::string> resolution_caveat(const bucket::LimitSpec& spec, const Traffic& traffic,
                                             bool is_searched) {
  const Duration step = traffic.report().resolution;
  const std::vector<Request>& all = traffic.requests();
  if (step == Duration::zero() || std::ranges::adjacent_find(all, {}, &Request::at) == all.end()) {
    return std::nullopt;
  }
  const std::size_t at_once = refused_if_spread(spec, traffic, Duration::zero());
  const std::size_t spread = at_once == 0 ? 0 : refused_if_spread(spec, traffic, step);
  // A twentieth is within what a cluster differs anyway.
  const bool differs = 20 * (std::max(at_once, spread) - std::min(at_once, spread)) > at_once;
  const bool may_be_smaller =
      is_searched && spec.steady_rate().over(step) > spec.burst.scaled(1, 20);
  if (!differs && !may_be_smaller) {
    return std::nullopt;
  }
  const std::string unit = step == base::seconds(1)    ? "second"
                           : step == base::seconds(60) ? "minute"
                                                       : "day";
  return "the log's times are whole " + unit + "s, so the requests of one " + unit +
         " arrive at once, which overstates bursts: " +
         (differs ? "if they are spread evenly, the limit refuses " + std::to_string(spread) +
                        ", not " + std::to_string(at_once)
                  : "a smaller burst may do");
}

}  // namespace brigade::simulate
