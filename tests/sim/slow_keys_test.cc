// Keys that are logged ahead, in whole clusters: what a leader's death costs them, and that their
// limit may change meanwhile.
#include <cstdint>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/world.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::slow_keys_test {

bucket::LimitSpec hourly() {
  bucket::LimitSpec spec;
  spec.name = "hourly";
  spec.per_key = true;
  spec.rate = base::Rate::of(Tokens::whole(1000), base::seconds(3600));
  spec.burst = Tokens::whole(1000);
  return spec;
}

// What a machine says that is left of the key.
std::optional<Tokens> remaining(World& world, std::size_t machine) {
  world.look({.limit = "hourly", .key = "alice"}, machine);
  CHECK_MESSAGE(world.run(world.now() + base::seconds(2)), world.broken());
  return world.looked();
}

TEST_CASE("when a slow key's leader dies, the next one goes on from what was logged") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    CAPTURE(seed);
    const wire::StoreCodec codec;
    World world({.machines = 3, .founders = 3, .shards = 1, .seed = seed}, codec);
    world.declare(hourly());
    const TimePoint begin = world.now() + base::seconds(4);
    world.load({.machine = 1,
                .limit = "hourly",
                .key = "alice",
                .per_second = 60,
                .from = begin,
                .until = begin + base::seconds(5)});
    REQUIRE(world.run(begin + base::seconds(6)));
    const Tokens spent = world.totals().admitted;
    CHECK(spent > Tokens::whole(200));
    const auto before = remaining(world, 0);
    REQUIRE(before);
    CHECK(*before >= Tokens::whole(1000) - spent);
    const auto leader = world.leader(node::ShardId(0));
    REQUIRE(leader);
    world.crash(*leader);
    CHECK_MESSAGE(world.run(world.now() + base::seconds(6)), world.broken());
    const auto after = remaining(world, (*leader + 1) % 3);
    REQUIRE(after);
    // A chunk is 50; a few seconds mint 0.3 a second.
    CHECK(*after >= *before - Tokens::whole(50));
    CHECK(*after <= *before + Tokens::whole(4));
  }
}

TEST_CASE(
    "slow keys stay within their burst through faults, rotations and changes of their limit") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    const auto verdict =
        try_cluster({.seed = seed, .faults = true, .slow = true, .lasts = base::seconds(20)});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
  }
}

TEST_CASE("planned changes of leaders take no more of a slow key with them than one request") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    CAPTURE(seed);
    const auto verdict = try_cluster(
        {.seed = seed, .slow = true, .lasts = base::seconds(20), .bms_term = base::seconds(2)});
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK(verdict.totals.elections >= 16);
    // A request that is under way while its leader hands over may stay charged.
    CHECK(verdict.totals.worst_loss <= Tokens::whole(1));
  }
}

TEST_CASE("injected bugs of slow keys are caught") {
  CHECK(caught({.faults = true, .slow = true, .bug = node::Bug::kSpendBeforeLogged}));
  CHECK(caught({.faults = true, .slow = true, .bug = node::Bug::kCreditUncut}));
  CHECK(caught({.faults = true, .slow = true, .bug = node::Bug::kSlowFromFull}));
  CHECK(caught({.faults = true, .slow = true, .bug = node::Bug::kSlowForgotten}));
}

}  // namespace brigade::sim::slow_keys_test
