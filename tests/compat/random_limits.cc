#include "tests/compat/random_limits.h"

#include <cstdint>
#include <utility>

#include "node/types/key_space.h"
#include "tests/compat/recorded_log.h"
#include "tests/node/patterns.h"

namespace brigade::compat {
namespace {

using bucket::LimitSpec;
using bucket::Window;

void set_amounts(LimitSpec& spec, std::int64_t burst, std::int64_t fill_seconds) {
  spec.burst = base::Tokens::whole(burst);
  spec.set_rate({.amount = spec.burst, .period = base::seconds(fill_seconds)});
  if (spec.has_windows()) {
    spec.set_quota(spec.burst);
  }
}

std::int64_t some_burst(base::Prng& rng) {
  return one_of(rng, {7, 20, 100, 400});
}

std::int64_t some_fill_seconds(base::Prng& rng) {
  return one_of(rng, {3, 9, 30, 110, 700, 86'400});
}

bucket::KeyTerms terms_without_plan(base::Prng& rng) {
  if (rng.chance(1, 8)) {
    return {.rate = {}, .burst = {}, .exempt = true};
  }
  const std::int64_t burst = rng.chance(1, 6) ? 0 : some_burst(rng);
  return node::filling(burst, base::seconds(some_fill_seconds(rng)));
}

void vary_plans(LimitSpec& spec, base::Prng& rng) {
  std::vector<bucket::Plan> plans;
  for (const char* name : {"free", "gold"}) {
    const bucket::KeyTerms* const known = spec.plans.find(name);
    if (rng.chance(5, 6)) {
      const bool stays = known != nullptr && rng.chance(1, 2);
      plans.push_back({.name = name, .terms = stays ? *known : terms_without_plan(rng)});
    }
  }
  spec.plans = bucket::Plans(std::move(plans));
}

void vary_patterns(LimitSpec& spec, base::Prng& rng) {
  node::PatternEntries entries;
  for (const char* text : {"trial-", "trial-x", "10.0.0.0/8", "10.1.0.0/16"}) {
    if (rng.chance(1, 2)) {
      entries.emplace_back(text, some_terms(rng));
    }
  }
  spec = node::matching(spec, entries);
}

void vary_window(LimitSpec& spec, base::Prng& rng) {
  if (spec.has_windows() && rng.chance(1, 2)) {
    spec.window_start = {.zone = one_of<std::string>(rng, {"", "Asia/Tokyo"}),
                         .day = one_of<std::uint8_t>(rng, {1, 1, 5})};
    return;
  }
  spec.window = one_of(rng, {Window::kNone, Window::kNone, Window::kDay, Window::kWeek,
                             Window::kMonth, Window::kHour, Window::kQuarter});
  if (!spec.has_windows()) {
    spec.overage = {};
    spec.notify_at = {};
    spec.count_all = false;
  }
  spec.window_start = {};
  set_amounts(spec, spec.burst.floor(), some_fill_seconds(rng));
}

}  // namespace

std::vector<LimitSpec> usual_limits() {
  std::vector<LimitSpec> limits;
  const auto add = [&](LimitSpec spec, std::int64_t fill_seconds, bool at_home = true) {
    while ((node::ShardMap::home_of(spec.name, kShards) == kShard) != at_home) {
      spec.name += static_cast<char>('0' + spec.name.size() % 10);
    }
    set_amounts(spec, 100, fill_seconds);
    limits.push_back(std::move(spec));
  };
  constexpr auto kStrict = bucket::Mode::kStrict;
  add({.name = "spread"}, 20);
  add({.name = "classes", .priorities = {{.name = "low", .reserved = 300}}}, 100);
  add({.name = "single"}, 700);
  add({.name = "quick", .per_key = true}, 9);
  add({.name = "slow", .per_key = true}, 300);
  add({.name = "copy", .per_key = true, .charges = true}, 86'400, false);
  add({.name = "capped", .per_key = true, .max_keys = 3}, 60);
  add({.name = "strict", .mode = kStrict, .charges = true}, 60);
  add({.name = "ids", .per_key = true, .mode = kStrict}, 700);
  add({.name = "daily", .per_key = true, .window = Window::kDay}, 1);
  add({.name = "monthly", .per_key = true, .mode = kStrict, .window = Window::kMonth}, 1, false);
  add({.name = "yearly",
       .mode = kStrict,
       .priorities = {{.name = "low", .reserved = 300}},
       .window = Window::kYear,
       .charges = true},
      1);
  add({.name = "slots", .in_flight = 20, .adapt = {.min_slots = 2}}, 5);
  return limits;
}

LimitSpec varied(LimitSpec spec, base::Prng& rng) {
  switch (rng.below(18)) {
    case 0:
      spec.set_rate({.amount = {}, .period = base::seconds(1)});
      break;
    case 1:
      spec.per_key = !spec.per_key;
      break;
    case 2:
      spec.mode =
          spec.mode == bucket::Mode::kStrict ? bucket::Mode::kShared : bucket::Mode::kStrict;
      break;
    case 3:
      spec.charges = !spec.charges;
      break;
    case 4:
      spec.max_keys = one_of<std::int64_t>(rng, {2, 5, LimitSpec().max_keys});
      break;
    case 5:
      spec.spread = one_of(rng, {bucket::Spread::kYes, bucket::Spread::kNo});
      break;
    case 6:
      spec.keep_keys = !spec.keep_keys;
      break;
    case 7:  // only slots
      spec = {.name = spec.name, .per_key = spec.per_key, .in_flight = 5};
      break;
    case 8:
    case 9:
      vary_window(spec, rng);
      break;
    case 10:
    case 11:
      vary_plans(spec, rng);
      break;
    case 12:
    case 13:
      vary_patterns(spec, rng);
      break;
    default:
      set_amounts(spec, some_burst(rng), some_fill_seconds(rng));
  }
  return spec;
}

LimitSpec with_groups(LimitSpec spec, base::Prng& rng) {
  vary_plans(spec, rng);
  vary_patterns(spec, rng);
  if (rng.chance(2, 3)) {
    spec.ban = {.after = 3, .within = base::seconds(10), .lasts = base::seconds(600)};
  }
  return spec;
}

LimitSpec with_billing(LimitSpec spec, base::Prng& rng) {
  spec.regional = rng.chance(1, 6);
  if (spec.ban.enabled()) {
    spec.ban.grow = one_of<std::uint32_t>(rng, {0, 2});
    spec.ban.longest = spec.ban.lasts * spec.ban.grow;
  }
  if (!spec.has_windows()) {
    return spec;
  }
  spec.overage = base::Tokens::whole(one_of(rng, {0, 30}));
  spec.notify_at = {one_of<std::uint16_t>(rng, {20, 50}), 100};
  spec.count_all = rng.chance(1, 2);
  std::vector<bucket::Plan> plans(spec.plans.list().begin(), spec.plans.list().end());
  for (bucket::Plan& plan : plans) {
    if (plan.terms.sets_rate() && !plan.terms.blocked() && rng.chance(1, 3)) {
      plan.terms.overage = base::Tokens::whole(one_of(rng, {0, 50}));
    }
  }
  spec.plans = bucket::Plans(std::move(plans));
  return spec;
}

LimitSpec with_support(LimitSpec spec, base::Prng& rng) {
  spec.protect = rng.chance(1, 3);
  spec.sizing.predict = !spec.per_key && rng.chance(1, 3);
  if (spec.has_windows() && !bucket::notifies_of_credit(spec)) {
    spec.notify_at.insert(spec.notify_at.begin(), bucket::kCreditThreshold);
  }
  return spec;
}

LimitSpec with_ceilings_or_pauses(LimitSpec spec, base::Prng& rng) {
  spec.adapt.per_node = rng.chance(1, 2);
  spec.max_pause = base::seconds(spec.ban.enabled() ? 0 : one_of(rng, {0, 600}));
  return spec;
}

bucket::KeyTerms some_terms(base::Prng& rng) {
  if (rng.chance(1, 2)) {
    return {.rate = {}, .burst = {}, .plan = one_of<std::string>(rng, {"free", "gold"})};
  }
  return terms_without_plan(rng);
}

std::string some_key(base::Prng& rng) {
  return one_of<std::string>(rng, {"a", "b", "c", "trial-1", "trial-x1", "10.0.0.1", "10.1.0.1"});
}

}  // namespace brigade::compat
