// Quotas of calendar windows, under wall clocks that jump (protocol 6.13).
#include <array>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/world.h"
#include "sim/cluster/zone_loads.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::windows_test {

TEST_CASE("each window admits its quota once, whatever the clocks of the leaders show") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    const auto verdict =
        try_cluster({.seed = seed,
                     .faults = seed > 1,
                     .windows = true,
                     .lasts = base::seconds(20),
                     .version = seed % 4 == 0 ? node::kOldestVersion : node::kNewestVersion});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    CHECK(verdict.totals.windows >= 4);
  }
}

TEST_CASE("a window that begins twice is caught") {
  CHECK(caught({.windows = true, .bug = node::Bug::kWindowAgain}));
}

TEST_CASE("a change of zone that refills is caught") {
  CHECK(caught({.windows = true, .bug = node::Bug::kZoneChangeRefills, .lasts = base::seconds(10)},
               "zoned "));
}

// The day's quota is spent under one leader. The others' tz database lets that day begin three
// hours later. Returns why the bound broke; empty if it held.
std::string same_day_by_two_databases(node::Bug bug) {
  constexpr std::int64_t kNoonMs = 20'000 * bucket::kMsPerDay + bucket::kMsPerDay / 2;
  const wire::StoreCodec codec;
  const OtherZonesCodec later(OtherZonesCodec::Database::kDaysBeginLater);
  World world(
      {.machines = 3, .founders = 3, .shards = 1, .bug = bug, .codecs = {&codec, &later, &later}},
      codec);
  const auto run = [&](std::int64_t seconds) {
    return world.run(world.now() + base::seconds(seconds));
  };
  bucket::LimitSpec daily;
  daily.name = "daily";
  daily.window = bucket::Window::kDay;
  daily.set_quota(Tokens::whole(20));
  world.declare(daily);
  world.set_wall_clocks(kNoonMs);
  REQUIRE(run(4));
  daily.window_start = {.zone = "Europe/Berlin"};
  world.change(daily);
  for (int tries = 0; run(5) && world.leader(node::ShardId(0)) != 0U; ++tries) {
    REQUIRE(tries < 20);
    world.crash_leader(node::ShardId(0));
  }
  world.set_wall_clocks(kNoonMs + bucket::kMsPerDay);
  world.load({.limit = daily.name,
              .per_second = 30,
              .around = true,
              .from = world.now(),
              .until = world.now() + base::seconds(10)});
  REQUIRE(run(3));
  world.crash(0);
  if (run(7)) {
    CHECK(world.leader(node::ShardId(0)).has_value());
    CHECK(world.totals().admitted.floor() == daily.burst.floor());
  }
  return world.broken();
}

TEST_CASE("leaders with different tz databases begin a day once, and a second time is caught") {
  CHECK(same_day_by_two_databases(node::Bug::kNone) == "");
  CHECK(same_day_by_two_databases(node::Bug::kWindowByTime).find("exceeds") != std::string::npos);
}

enum class Outage : std::uint8_t { kCrash, kStop, kLeaderCrash };

// 360 of a daily 1000 are spent, and the day ends while nobody leads. Then clients ask for far more
// than the quota. Returns why the bound broke; empty if it held.
std::string new_day_after(Outage outage, std::uint64_t seed, node::Bug bug) {
  constexpr std::int64_t kDayMs = 86'400'000;
  constexpr std::int64_t kMidnightMs = 20'000 * kDayMs;
  const wire::StoreCodec codec;
  World world({.machines = 3, .founders = 3, .shards = 1, .seed = seed, .bug = bug}, codec);
  bucket::LimitSpec daily;
  daily.name = "daily";
  daily.window = bucket::Window::kDay;
  daily.set_quota(Tokens::whole(1000));
  world.declare(daily);
  const auto run = [&](std::int64_t ms) { return world.run(world.now() + base::milliseconds(ms)); };
  const auto load = [&](double per_second, std::int64_t seconds) {
    for (std::size_t machine = 0; machine < 3; ++machine) {
      world.load({.machine = machine,
                  .limit = daily.name,
                  .per_second = per_second,
                  .from = world.now(),
                  .until = world.now() + base::seconds(seconds)});
    }
  };
  REQUIRE(run(4000));
  world.set_wall_clocks(kMidnightMs - kDayMs / 2);
  load(60, 2);
  REQUIRE(run(3000));
  const Tokens yesterday = world.totals().admitted;
  REQUIRE(yesterday > Tokens{});

  const auto leader = world.leader(node::ShardId(0));
  world.set_wall_clocks(kMidnightMs - 200);
  for (std::size_t machine = 0; machine < 3; ++machine) {
    if (outage == Outage::kStop) {
      world.stop(machine);
    } else if (outage == Outage::kCrash || machine == leader) {
      world.crash(machine);
    }
  }
  REQUIRE(run(outage == Outage::kStop ? 8000 : 300));
  load(300, 8);
  for (std::size_t machine = 0; machine < 3; ++machine) {
    world.restart(machine);
  }
  REQUIRE_MESSAGE((run(4000) || bug != node::Bug::kNone), world.broken());
  world.set_wall_clocks(kMidnightMs + 20'000);
  if (run(5000)) {
    CHECK(world.totals().admitted - yesterday <= daily.burst);
    CHECK(world.totals().admitted - yesterday >= daily.burst.scaled(95, 100));
  }
  return world.broken();
}

constexpr std::array kOutages{Outage::kCrash, Outage::kStop, Outage::kLeaderCrash};

TEST_CASE("a day that begins during a start or an election admits its quota and no more") {
  for (const Outage outage : kOutages) {
    for (const std::uint64_t seed : seeds(1, 3)) {
      CAPTURE(outage);
      CAPTURE(seed);
      CHECK(new_day_after(outage, seed, node::Bug::kNone) == "");
    }
  }
}

TEST_CASE("a new leader that decides before it has logged the window is caught") {
  for (const Outage outage : kOutages) {
    CAPTURE(outage);
    CHECK(some_seed([&](std::uint64_t seed) {
      return !new_day_after(outage, seed, node::Bug::kWindowUnlogged).empty();
    }));
  }
}

}  // namespace brigade::sim::windows_test
