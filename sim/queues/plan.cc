#include "sim/queues/plan.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "adapt/round.h"
#include "bucket/limit_kind.h"
#include "sim/adaptive/dice.h"

namespace brigade::sim::queues {
namespace {

using adaptive::Dice;
using base::Tokens;

void drop_rate(bucket::LimitSpec& spec) {
  spec.rate = {};
  spec.declared = {};
  spec.burst = {};
}

bucket::LimitSpec draw_limit(Dice& dice, std::string name) {
  enum Kind : std::uint8_t { kSpread, kInMemory, kSlow, kStrict, kQuota, kSlots, kRatedSlots };
  const auto kind = static_cast<Kind>(dice.index(kRatedSlots + 2) % (kRatedSlots + 1));
  const double rate = dice.log_uniform(kind == kSpread ? 50 : 3, 1000);
  const double burst = rate * (kind == kSlow ? 12 : dice.uniform(0.2, 2));
  bucket::LimitSpec spec = limit_of(std::move(name), std::llround(rate),
                                    std::llround(std::max(burst, kind == kSpread ? 100.0 : 4.0)));
  spec.queue.max_waiting = dice.chance(0.2) ? 3 : spec.queue.max_waiting;
  if (kind == kSpread) {
    return spec;
  }
  spec.per_key = dice.chance(0.4);
  spec.max_pause = base::seconds(dice.chance(0.4) ? 60 : 0);
  if ((kind == kSlow || kind == kInMemory) && bucket::has_shares(bucket::kind_of(spec))) {
    spec.spread = bucket::Spread::kNo;
  }
  if (kind == kStrict || (kind == kQuota && dice.chance(0.3))) {
    spec.mode = bucket::Mode::kStrict;
  }
  if (kind == kQuota) {
    spec.window = bucket::Window::kHour;
    spec.set_quota(Tokens::whole(std::llround(dice.log_uniform(50, 2000))));
  }
  if (kind == kSlots || kind == kRatedSlots) {
    spec.in_flight = static_cast<std::uint32_t>(1 + dice.index(6));
    spec.hold = adapt::to_duration(kHold);
  }
  if (kind == kSlots) {
    drop_rate(spec);
  }
  return spec;
}

Worker draw_worker(Dice& dice, const Plan& plan, double several) {
  Worker worker{.node = dice.index(plan.nodes),
                .parts = {},
                .wait = dice.chance(0.15) ? 0 : dice.log_uniform(0.3, 8),
                .rest = dice.log_uniform(0.02, 1),
                .work = dice.log_uniform(0.02, kWorkMost),
                .refunds = dice.chance(0.1)};
  const std::size_t own = dice.index(plan.limits.size());
  for (std::size_t i = 0; i < plan.limits.size(); ++i) {
    const bucket::LimitSpec& spec = plan.limits[i];
    const double burst = spec.burst.as_double();
    const double most =
        spec.has_windows() ? burst / 10 : 0.7 * std::min(burst, spec.declared.amount.as_double());
    if (i == own || dice.chance(several)) {
      const auto cost = static_cast<std::int64_t>(most * dice.log_uniform(0.02, 1));
      worker.parts.push_back({.limit = i,
                              .cost = std::max<std::int64_t>(cost, 1),
                              .key = spec.per_key && dice.chance(0.3) ? 1U : 0U});
    }
  }
  return worker;
}

// Unequal tenants, each with a rate or slots of its own, share the first limit.
void draw_tenants(Dice& dice, Plan& plan) {
  const double rate = dice.log_uniform(8, 40);
  const std::int64_t cost = dice.chance(0.3) ? 20 : 1;  // the larger one makes it spread
  bucket::LimitSpec shared =
      limit_of("limit0", cost * std::llround(rate), cost * std::llround(rate));
  shared.max_pause = base::seconds(cost == 1 ? 60 : 0);
  const std::int64_t at_once = std::llround(dice.uniform(1, 5));
  bucket::LimitSpec own = limit_of("limit1", std::llround(rate * dice.uniform(0.2, 0.9)), at_once);
  own.per_key = true;
  own.max_pause = base::seconds(60);
  if (dice.chance(0.5)) {
    own.in_flight = static_cast<std::uint32_t>(at_once);
    own.hold = adapt::to_duration(kHold);
    drop_rate(own);
  }
  plan.limits = {shared, own};
  const std::size_t busy = 1 + dice.index(3);
  for (std::size_t key = 0; key < kKeyCount; ++key) {
    const double work = dice.log_uniform(0.02, kWorkMost);
    for (std::size_t left = key < busy ? 8 + dice.index(16) : 1; left > 0; --left) {
      plan.workers.push_back({.node = dice.index(plan.nodes),
                              .parts = {{.cost = cost}, {.limit = 1, .key = key}},
                              .wait = key < busy ? 50 : dice.log_uniform(0.5, 4),
                              .rest = key < busy ? 0.3 : 1,
                              .work = work});
    }
  }
  for (const Part& alone : {Part{.cost = cost}, Part{.limit = 1}}) {
    plan.workers.push_back(
        {.parts = {alone}, .wait = dice.log_uniform(0.3, 4), .rest = 1, .work = 0.02});
  }
}

void draw_mixture(Dice& dice, Plan& plan) {
  for (std::size_t left = 1 + dice.index(3); left > 0; --left) {
    plan.limits.push_back(draw_limit(dice, "limit" + std::to_string(plan.limits.size())));
  }
  const double low = dice.chance(0.4) ? 0.4 : 0;
  const double several = dice.chance(0.6) ? dice.fraction() : 0;
  for (std::size_t left = 3 + dice.index(22); left > 0; --left) {
    plan.workers.push_back(draw_worker(dice, plan, several));
    plan.workers.back().is_low = dice.chance(low);
  }
}

Phase draw_phase(Dice& dice, const Plan& plan, double at) {
  for (;;) {
    const auto kind = static_cast<Phase::Kind>(dice.index(Phase::kLoss + 1));
    const std::size_t targets = kind <= Phase::kBlock         ? plan.limits.size()
                                : kind == Phase::kCrashLeader ? plan.shards
                                                              : plan.nodes;
    const Phase phase{
        .kind = kind, .at = at, .lasts = dice.uniform(0.5, 2), .target = dice.index(targets)};
    const bucket::LimitSpec& spec = plan.limits[phase.target % plan.limits.size()];
    if ((kind != Phase::kRaise || (spec.steady_rate() > base::Rate{} && !spec.adapts_rate())) &&
        (kind != Phase::kPause || spec.pauses()) && (kind != Phase::kBlock || spec.per_key) &&
        (kind != Phase::kDrain || plan.nodes > 1)) {
      return phase;
    }
  }
}

}  // namespace

bucket::LimitSpec limit_of(std::string name, std::int64_t rate, std::int64_t burst) {
  bucket::LimitSpec spec;
  spec.name = std::move(name);
  spec.set_rate({.amount = Tokens::whole(rate), .period = base::seconds(1)});
  spec.burst = Tokens::whole(burst);
  spec.priorities = {{.name = "low", .reserved = 250}};
  spec.queue.max_wait = base::seconds(60);
  return spec;
}

void make_adaptive(bucket::LimitSpec& spec, std::int64_t times) {
  spec.adapt.min_rate = spec.declared;
  spec.set_rate({.amount = spec.declared.amount.scaled(times, 1), .period = spec.declared.period});
}

Plan draw_plan(std::uint64_t seed) {
  Dice dice(seed);
  Plan plan{.seed = seed,
            .nodes = 1 + dice.index(5),
            .shards = static_cast<std::uint32_t>(1 + dice.index(3)),
            .rotates = dice.chance(0.3)};
  seed % 5 == 0 ? draw_tenants(dice, plan) : draw_mixture(dice, plan);
  if (bucket::LimitSpec& spec = plan.limits.front();
      seed % 4 == 2 && !spec.per_key && !spec.has_slots() && !spec.has_windows() &&
      bucket::kind_of(spec) != bucket::LimitKind::kStrict) {
    make_adaptive(spec, std::llround(dice.log_uniform(2, 20)));
  }
  for (const double at : {4, 12, 20}) {
    plan.phases.push_back(draw_phase(dice, plan, at));
  }
  if (plan.nodes > 1 && dice.chance(0.4)) {
    plan.guests = plan.nodes - (plan.nodes > 3 ? 3 : 1);
  }
  plan.outlives_crashes = seed % 3 == 1;
  plan.restarts = plan.nodes - plan.guests >= 3 && dice.chance(0.5);
  return plan;
}

}  // namespace brigade::sim::queues
