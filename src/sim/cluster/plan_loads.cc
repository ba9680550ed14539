#include "sim/cluster/plan_loads.h"

#include <array>
#include <cstdint>
#include <optional>

#include "bucket/limit_kind.h"

namespace brigade::sim {
namespace {

constexpr const char* kPlanKey = "carol";

// Plans that fill within 10 s are held in memory and the others are slow, so changes cross kinds.
bucket::Plans plans_of_round(const bucket::LimitSpec& limit, std::size_t round) {
  const auto terms = [&](std::int64_t rate, std::int64_t burst) {
    // What strict decisions cost is known late, and all of that is judged by one rate.
    const bool keeps_rate = bucket::kind_of(limit) == bucket::LimitKind::kStrict && rate > 0;
    const Tokens amount = keeps_rate ? limit.rate.over(base::seconds(1)) : Tokens::whole(rate);
    return bucket::KeyTerms{.rate = {.amount = amount, .period = base::seconds(1)},
                            .burst = Tokens::whole(burst)};
  };
  const std::array gold{terms(30, 150), terms(30, 80), terms(8, 160), terms(35, 120), terms(0, 0)};
  const std::array trial{terms(2, 40), terms(3, 60), terms(10, 20)};
  return bucket::Plans({{.name = "gold", .terms = gold.at(round % gold.size())},
                        {.name = "trial", .terms = trial.at(round % trial.size())}});
}

}  // namespace

void load_plan_key(World& world, const bucket::LimitSpec& limit, TimePoint begin, Duration lasts) {
  world.load({.limit = limit.name,
              .key = kPlanKey,
              .per_second = 50,
              .around = true,
              .from = begin,
              .until = begin + lasts});
}

void change_plans(World& world, bucket::LimitSpec limit, const char* other_key, std::size_t turn) {
  constexpr std::size_t kTurnsPerRound = 3;
  const std::size_t round = turn / kTurnsPerRound;
  const auto plan = [](const char* name) { return bucket::KeyTerms{.plan = name}; };
  if (turn % kTurnsPerRound == 0) {
    limit.plans = plans_of_round(limit, round);
    limit.keys = {{.key = kPlanKey, .terms = plan(round % 4 < 2 ? "gold" : "trial")}};
    world.change(limit);
  } else if (turn % kTurnsPerRound == 1) {
    world.change_key({.limit = limit.name, .key = other_key},
                     plan(round % 3 == 1 ? "trial" : "gold"));
  } else if (round % 2 == 1) {
    const bool clears = round % 4 == 3;
    world.change_key({.limit = limit.name, .key = kPlanKey},
                     clears ? std::nullopt : std::optional(plan("trial")));
  }
}

}  // namespace brigade::sim
