// Adaptive limits in a simulated cluster, in shorter versions of the rows of `brigade-sim
// adaptive`.
#include <algorithm>
#include <string_view>

#include <doctest/doctest.h>

#include "sim/adaptive/contenders.h"

namespace brigade::sim::adaptive::adaptive_test {

Scenario row(std::string_view name, double phase_length) {
  const std::vector<Scenario> all = all_scenarios();
  const auto found = std::ranges::find(all, name, &Scenario::name);
  REQUIRE(found != all.end());
  Scenario scenario = *found;
  scenario.phase_length = phase_length;
  return scenario;
}

Score with_slots(const Scenario& scenario, std::uint64_t seed = 1) {
  Score score = run_trial(scenario, Contender::kSlots, seed);
  CHECK(score.broken == "");
  return score;
}

bool ever(const Score& score, double after, adapt::Reason reason) {
  return std::ranges::any_of(score.moments, [&](const Moment& moment) {
    return moment.end > after && moment.status && moment.status->reason == reason;
  });
}

TEST_CASE("slots follow the workers where a fixed rate collapses, also through a handover") {
  const Scenario steps = row("steps, 0.8x", 24);
  const Score score = with_slots(steps);
  CHECK(score.goodput > 96);
  CHECK(score.p99 < 4.5);
  CHECK_FALSE(ever(score, 5, adapt::Reason::kStart));
  CHECK_FALSE(ever(score, 0, adapt::Reason::kRestored));
  CHECK(run_trial(steps, Contender::kFixed, 1).goodput < 60);
}

TEST_CASE("a rate follows the workers nearly as well as slots") {
  const Score score = run_trial(row("steps, 2.5x", 15), Contender::kRate, 1);
  CHECK(score.broken == "");
  CHECK(score.goodput > 92);
}

TEST_CASE("a rate follows a service whose probes last longer than a leader's term") {
  const Scenario slow = random_scenario(62);
  REQUIRE(slow.work > 3);
  const Score score = run_trial(slow, Contender::kRate, 62);
  CHECK(score.broken == "");
  CHECK(score.goodput > 65);
}

TEST_CASE("without a cluster, the controllers keep most of the oracle's goodput in random worlds") {
  constexpr int kWorlds = 12;
  double slots = 0;
  double rate = 0;
  for (std::uint64_t number = 1; number <= kWorlds; ++number) {
    const Scenario world = random_scenario(number);
    const double oracle = run_trial(world, Contender::kOracle, number).goodput;
    slots += run_trial(world, Contender::kQuickSlots, number).goodput / oracle / kWorlds;
    rate += run_trial(world, Contender::kQuickRate, number).goodput / oracle / kWorlds;
  }
  CHECK(slots > 0.94);
  CHECK(rate > 0.88);
}

TEST_CASE("slots find a quota from its 429s") {
  Scenario quota = row("429 near 320/s", 15);
  quota.workers = 16;
  constexpr std::uint64_t kSeeds = 4;  // the part that fails varies threefold from seed to seed
  double failed = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const Score score = with_slots(quota, seed);
    CHECK(score.goodput > 92);
    failed += score.failed;
  }
  CHECK(failed / kSeeds < 8);
}

TEST_CASE("a slow server lowers only its own key") {
  CHECK(with_slots(row("1 of 5 servers slow, per key", 12)).goodput > 95);
}

TEST_CASE("a slow server does not take the slots of the four beside it") {
  const Scenario slow = row("1 of 5 servers slow, one limit", 15);
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    CHECK(run_trial(slow, Contender::kQuickSlots, seed).goodput > 75);
  }
}

TEST_CASE("a rate does not grow while half of the requests hang and nobody reports them") {
  const Scenario stall{.name = "stall",
                       .targets = {},
                       .phases = {{.demand = 2.5}, {.demand = 2.5, .hanging = 0.5}},
                       .phase_length = 12};
  const Score score = run_trial(stall, Contender::kRate, 1);
  CHECK(score.broken == "");
  double before = 0;
  double during = 0;
  for (const Moment& moment : score.moments) {
    double& highest = moment.end <= stall.phase_length ? before : during;
    highest = std::max(highest, moment.status ? moment.status->limit : 0);
  }
  CHECK(before > 0.8 * stall.capacity());
  CHECK(during <= 1.05 * before);
}

TEST_CASE("after a crash the new leader starts from what the old one had learned") {
  const Score score = with_slots(row("leader crashes every 30 s", 15));
  CHECK(score.goodput > 85);
  CHECK_FALSE(ever(score, 5, adapt::Reason::kStart));
}

}  // namespace brigade::sim::adaptive::adaptive_test
