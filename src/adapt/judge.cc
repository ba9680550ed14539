#include "adapt/judge.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace brigade::adapt {
namespace {

using Start = std::optional<Bound::Start>;

// A queue that grows slowly looks like a database that gets slower. So it is left alone unless its
// wait will be this long within so many seconds.
constexpr double kLongWait = 2;
constexpr double kForeseen = 5;
constexpr double kForeseenInProcess = 2;  // each process is one more chance of a false alarm
constexpr double kSteepRise = 1.5;        // seconds per second
constexpr double kLeftAnyway = 1.2;       // within this time, some visitors leave any page
// During a flood: the requests in flight over those ahead, and the pace over the earlier demand.
constexpr double kGrowthInFlood = 1.33;
constexpr double kPaceInFlood = 1.25;
// From these on, a rising latency may be that of a delay that has just jumped.
constexpr double kGrowthOfJump = 3;
constexpr double kScatterOfJump = 0.2;

// ---- whether a symptom is confirmed ----

// A delay makes visitors leave too. The spacing tells little by then, so its earlier finding holds.
bool blames_delay(const Evidence& seen) {
  return (seen.is_delayed || seen.around.is_delayed) &&
         !(seen.is_flooded && seen.rise.steps() > 0) && !seen.around.is_cpu_full &&
         seen.cut_short != CutShort::kMost;
}

// A queue that only a flood has caused moves faster than the requests came before. If it seems not
// to, the work has got slower too, and that alone may explain the latency.
bool blames_flood(const Evidence& seen) {
  const bool is_slower = seen.newest.pace() < kPaceInFlood * seen.calm_pace;
  const int steps_needed = is_slower ? 2 : seen.spacing.is_delay ? 1 : 0;
  return seen.is_flooded && !seen.rise.has_stopped() && seen.rise.steps() >= steps_needed &&
         !seen.may_be_one_visitor;
}

// An overloaded processor or database looks like a delay. In the shared queue, a changing mix of
// routes could pass for that.
bool flood_overrules_delay(const Evidence& seen) {
  const bool may_overrule =
      !seen.around.is_shared &&
      !(seen.spacing.is_delay && (seen.around.is_process || seen.is_bypassed));
  return may_overrule && blames_flood(seen) && seen.in_flight > kGrowthInFlood * seen.newest.ahead;
}

// A dependency that keeps getting slower has all symptoms of a queue, so something else must speak
// for one. `is_older`: the trouble began before the ceiling, so no flood can have been seen.
bool is_confirmed(const Evidence& seen, bool is_older) {
  if (seen.was_proven) {
    return true;
  }
  if (seen.is_overtaken || seen.around.others_pass) {
    return false;
  }
  // Steady routes beside one that gets slower keep the overtaking from growing.
  if (seen.overtaking == Overtaking::Finding::kQueue && !seen.spacing.is_delay &&
      (!seen.around.is_shared || seen.around.routes_wait())) {
    return true;
  }
  if (seen.spacing.is_delay || seen.spacing.is_uneven) {
    return flood_overrules_delay(seen);
  }
  const bool has_losses = seen.newest.loses_some() && seen.newest.latency > kLeftAnyway;
  return is_older || (!blames_delay(seen) && (seen.spacing.is_queue || seen.around.is_cpu_full ||
                                              blames_flood(seen) || has_losses));
}

// ---- the rules ----

// Neither the usual latency nor the requests ahead are known of a queue that is older than the
// node. Without this rule, a node that restarts would take that queue's latency as the usual one.
Start older_queue(const Evidence& seen) {
  if (!seen.first_rise || seen.in_flight <= seen.newest.ahead ||
      !is_confirmed(seen, /*is_older=*/true)) {
    return std::nullopt;
  }
  return Bound::Start{.is_older = true,
                      .pace = seen.in_flight / (seen.newest.latency * (1 + *seen.first_rise)),
                      .usual_at_most = Bound::kUnknownWork};
}

// The timeouts hide how long the queue is, so these rules go by the last requests that were served.
Start behind_timeouts(const Evidence& seen, bool applies) {
  if (!applies || seen.around.is_shared || seen.around.is_process) {
    return std::nullopt;
  }
  return Bound::Start{.pace = seen.last_served.ahead / seen.last_served.latency,
                      .work = seen.last_served.latency / 2,
                      .patience = seen.newest.quickest_cut};
}

// Answers kept their order and got slower, until all were cut short. A short timeout would
// otherwise hide the queue.
Start outgrown_timeout(const Evidence& seen) {
  const Answer& served = seen.last_served;
  const Typical& newest = seen.newest;
  const bool has_more_ahead = newest.ahead > 1.3 * served.ahead + 2;
  const bool has_lasted = newest.began > served.began + 2 * newest.latency;
  // A partner that fails goes from the usual latency straight to the timeout.
  const bool was_slow =
      served.latency > std::max(0.4 * newest.quickest_cut, 1.5 * seen.usual_latency);
  const bool has_grown = newest.ahead > 2 * seen.usual_ahead + 2;
  const bool was_in_order = served.overtook < 0.2;
  return behind_timeouts(seen, seen.are_all_cut_short && was_slow && has_grown && was_in_order &&
                                   (has_more_ahead || has_lasted));
}

// A route with few answers may show no more than the timeout of another route's queue. Unbounded,
// such routes would keep that queue full.
Start same_timeout(const Evidence& seen) {
  const double timeout = seen.around.timeout;
  return behind_timeouts(seen, seen.newest.times_out() && seen.cut_short != CutShort::kFew &&
                                   seen.last_served.latency > 1.5 * seen.usual_latency &&
                                   std::abs(seen.newest.quickest_cut - timeout) < timeout / 4);
}

// An overloaded database looks like a delay, and keeps no order. Without a pool in front of it, no
// other rule would relieve it.
Start overloaded_database(const Evidence& seen) {
  const bool was_slow =
      seen.last_served.latency > std::max(seen.newest.quickest_cut / 2, 2 * seen.usual_latency);
  return behind_timeouts(seen, seen.is_delayed && seen.newest.times_out() && was_slow &&
                                   seen.cut_short == CutShort::kMost && !seen.is_passed);
}

// Each route's own rounds would find no queue, because the other routes keep it full.
Start bounded_routes(const Evidence& seen) {
  if (!seen.around.is_shared || seen.around.bounded_routes < 2 ||
      !(seen.is_flooded || (seen.newest.times_out() && !blames_delay(seen)))) {
    return std::nullopt;
  }
  return Bound::Start{.pace = seen.newest.pace(), .usual_at_most = seen.around.bounded_work};
}

// The latency follows the requests ahead.
Start growing_queue(const Evidence& seen) {
  const Typical& newest = seen.newest;
  if (!seen.half_queue || seen.in_flight <= newest.ahead) {
    return std::nullopt;
  }
  // Right after a delay has jumped, the quickest answers come first. So the latency seems to rise,
  // and far more requests are in flight than were ahead of those.
  if (!seen.is_flooded && !seen.was_proven && seen.in_flight > kGrowthOfJump * newest.ahead &&
      newest.scatter > kScatterOfJump) {
    return std::nullopt;
  }
  const Typical& half = *seen.half_queue;
  const double rise = (newest.latency - half.latency) / std::max(newest.began - half.began, 0.01);
  const double foreseen = seen.around.is_process ? kForeseenInProcess : kForeseen;
  const bool is_urgent = (seen.is_flooded && seen.around.has_lower) || seen.was_proven ||
                         newest.latency + foreseen * rise > seen.work + kLongWait;
  // Without chance gaps, only this tells a queue from a dependency that gets slower.
  const bool runs_away =
      seen.is_paced && rise > kSteepRise && newest.latency > kLongWait && !seen.is_overtaken;
  const bool is_long = is_urgent && seen.in_flight > newest.pace() * seen.allowed_latency &&
                       (runs_away || is_confirmed(seen, /*is_older=*/false));
  if (!is_long && (seen.cut_short == CutShort::kFew || blames_delay(seen))) {
    return std::nullopt;
  }
  return Bound::Start{.pace = newest.pace(),
                      .work = half.latency / (seen.around.has_lower ? 2 : 1)};
}

// The first rule that applies begins the bound.
struct Rule {
  std::string_view name;
  Start (*find)(const Evidence&);
};

constexpr std::array kRules{
    Rule{.name = "older queue", .find = older_queue},
    Rule{.name = "outgrown timeout", .find = outgrown_timeout},
    Rule{.name = "same timeout", .find = same_timeout},
    Rule{.name = "overloaded database", .find = overloaded_database},
    Rule{.name = "bounded routes", .find = bounded_routes},
    Rule{.name = "growing queue", .find = growing_queue},
};

}  // namespace

std::optional<Verdict> judge(const Evidence& seen) {
  for (const Rule& rule : kRules) {
    if (const Start start = rule.find(seen)) {
      return Verdict{.rule = rule.name, .start = *start};
    }
  }
  return std::nullopt;
}

}  // namespace brigade::adapt
