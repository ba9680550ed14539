// Proxies that admit by themselves what nodes assign to them (protocol 5.7), through the deaths of
// their nodes, partitions and changes of leaders.
#include <cstdint>
#include <functional>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::quotas_test {

TEST_CASE("proxies and nodes together admit no more than the limit, whatever fails") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    const auto verdict =
        try_cluster({.seed = seed, .faults = seed > 1, .quotas = true, .lasts = base::seconds(45)});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    CHECK(verdict.totals.by_proxies > Tokens::whole(2000));
  }
}

TEST_CASE("a share that is reclaimed while proxies still use their parts is caught") {
  CHECK(caught({.faults = true,
                .quotas = true,
                .bug = node::Bug::kAssignmentsForgotten,
                .lasts = base::seconds(40)}));
}

// A quiet cluster, a limit without much slack, and proxies that hear of their assignments late.
struct Quiet {
  Quiet(node::Bug bug, std::uint64_t seed, std::int64_t rate = 1000)
      : world({.machines = 4,
               .founders = 3,
               .shards = 1,
               .seed = seed,
               .faults = {.slow_permille = 800, .slow_max = base::milliseconds(2)},
               .bug = bug},
              codec) {
    bucket::LimitSpec spec;
    spec.name = "api";
    spec.rate = base::Rate::per_second(rate);
    spec.burst = Tokens::whole(100);
    world.declare(spec);
  }
  void proxy(std::size_t machine, double per_second, Duration lasts,
             Duration reports_every = base::seconds(5)) {
    world.add_proxy({.machine = machine,
                     .limit = "api",
                     .per_second = per_second,
                     .from = world.now(),
                     .until = world.now() + lasts,
                     .reports_every = reports_every});
  }
  void load(std::size_t machine, double per_second, Duration lasts) {
    world.load({.machine = machine,
                .limit = "api",
                .per_second = per_second,
                .from = world.now(),
                .until = world.now() + lasts});
  }
  bool run(std::int64_t seconds) { return world.run(world.now() + base::seconds(seconds)); }

  wire::StoreCodec codec;
  World world;
};

// Whether some seed shows the bug, and none without it.
bool only_with(node::Bug bug, const std::function<bool(Quiet&)>& run, std::int64_t rate = 1000) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    Quiet right(node::Bug::kNone, seed, rate);
    CHECK_MESSAGE(run(right), right.world.broken());
  }
  return some_seed([&](std::uint64_t seed) {
    Quiet wrong(bug, seed, rate);
    return !run(wrong);
  });
}

TEST_CASE("two proxies use most of a limit that they share") {
  Quiet quiet(node::Bug::kNone, 1);
  REQUIRE(quiet.run(4));
  quiet.proxy(0, 900, base::seconds(60));
  quiet.proxy(1, 900, base::seconds(60));
  REQUIRE(quiet.run(30));
  const Tokens before = quiet.world.totals().by_proxies;
  REQUIRE_MESSAGE(quiet.run(20), quiet.world.broken());
  CHECK(quiet.world.totals().by_proxies - before > Tokens::whole(17'000));
}

TEST_CASE("a bucket that starts full of tokens that nobody gave up is caught") {
  CHECK(only_with(node::Bug::kAssignedUncharged, [](Quiet& quiet) {
    quiet.run(4);
    quiet.proxy(0, 1, base::seconds(10));
    return quiet.run(5);
  }));
}

TEST_CASE("a part that is taken from one proxy and given to another at once is caught") {
  CHECK(only_with(node::Bug::kAssignedTwice, [](Quiet& quiet) {
    quiet.run(4);
    quiet.proxy(0, 1200, base::seconds(60));
    quiet.run(12);
    quiet.proxy(0, 1200, base::seconds(40));
    return quiet.run(25);
  }));
}

TEST_CASE("a bucket that begins again for nothing when its proxy was silent is caught") {
  constexpr std::int64_t kSlow = 2;  // a second: what was spent is not forgotten so soon
  CHECK(only_with(
      node::Bug::kAssignedAgain,
      [](Quiet& quiet) {
        quiet.run(4);
        quiet.proxy(0, 50, base::seconds(60), base::seconds(17));
        return quiet.run(60);
      },
      kSlow));
}

TEST_CASE("a share that shrinks to less than proxies have of it is caught") {
  CHECK(only_with(node::Bug::kAssignmentsCutShort, [](Quiet& quiet) {
    quiet.run(4);
    quiet.proxy(0, 1200, base::seconds(60));
    quiet.run(12);
    quiet.load(1, 1500, base::seconds(20));
    return quiet.run(15);
  }));
}

}  // namespace brigade::sim::quotas_test
